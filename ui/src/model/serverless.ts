// The settings of serverless deployments: Lambda functions, and services that need a Google ID token.

export interface CloudAccess {
  arn?: string;
  assume_role_arn?: string;
  compression?: string;
  auth?: { GoogleIdToken: { audience?: string; impersonate_service_account?: string } };
}

export const EMPTY_CLOUD_FORM = { role: "", google: false, audience: "", account: "" };
export type CloudForm = typeof EMPTY_CLOUD_FORM;

export const isArn = (typed: string) => typed.trim().startsWith("arn:");

/** The fields of a registration at the address that the user typed. */
export function cloudFields(typed: string, form: CloudForm): CloudAccess {
  const given = (text: string) => text.trim() || undefined;
  if (isArn(typed)) return { arn: typed.trim(), assume_role_arn: given(form.role) };
  if (!form.google) return {};
  const token = { audience: given(form.audience), impersonate_service_account: given(form.account) };
  return { auth: { GoogleIdToken: token } };
}

export function cloudFacts({ assume_role_arn, compression, auth }: CloudAccess) {
  return {
    "Assumed role": assume_role_arn,
    Compression: compression,
    "Google ID token for": auth?.GoogleIdToken.audience,
    Impersonates: auth?.GoogleIdToken.impersonate_service_account,
  };
}
