// The part of the registration form for Lambda's role, or for a Google ID token.
import { Checkbox, TextInput } from "@mantine/core";
import type { CloudForm } from "../../model/serverless.ts";

interface Props {
  isLambda: boolean;
  form: CloudForm;
  onChange: (form: CloudForm) => void;
}

export function CloudOptions({ isLambda, form, onChange }: Props) {
  const input = (name: "role" | "audience" | "account", label: string, description: string) => (
    <TextInput
      label={label}
      description={description}
      value={form[name]}
      onChange={(event) => onChange({ ...form, [name]: event.currentTarget.value })}
    />
  );
  if (isLambda) return input("role", "Role to assume", "Without one, the server calls with its own credentials.");
  return (
    <>
      <Checkbox
        label="Send a Google ID token"
        description="For a private service on Cloud Run."
        checked={form.google}
        onChange={(event) => onChange({ ...form, google: event.currentTarget.checked })}
      />
      {form.google && input("audience", "Audience", "By default, the scheme, host and port above.")}
      {form.google && input("account", "Service account to impersonate", "By default, the server's own is used.")}
    </>
  );
}
