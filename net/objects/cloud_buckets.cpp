#include "net/objects/cloud_buckets.h"

#include <algorithm>
#include <utility>

#include "engine/clouds/azure_bucket.h"
#include "engine/clouds/azure_credentials.h"
#include "engine/clouds/google_bucket.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/google_token.h"
#include "engine/wire/base64.h"
#include "net/config/environment.h"
#include "net/objects/off_the_loop.h"
#include "net/serverless/google_config.h"

namespace perdure::net {
namespace {

struct Variable {
  std::string name, value;
  explicit operator bool() const { return !value.empty(); }
};

// The first of `names` that is set and not empty. Tools differ in the names that they read.
Variable first_set(const AwsVariables& variables, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    const auto found = variables.find(name);
    if (found == variables.end() || trim_whitespace(found->second).empty()) continue;
    return {name, std::string(trim_whitespace(found->second))};
  }
  return {*names.begin(), ""};
}

Result<s3::Endpoint> endpoint_or(const Variable& variable, const std::string& otherwise) {
  return s3::parse_endpoint(variable ? variable.value : otherwise, variable.name);
}

Result<clouds::AzureSource> azure_signature(const Variable& token) {
  const std::string query = token.value.substr(token.value.starts_with('?') ? 1 : 0);
  const bool is_query = std::ranges::all_of(
      query, [](char c) { return c > ' ' && c <= '~' && c != '?' && c != '#'; });
  if (is_query && ("&" + query).contains("&sig=")) return clouds::SharedAccessSignature{query};
  return fail(Code::invalid, token.name +
                                 " is not a SAS token; set it to the query of a SAS URL, such as "
                                 "sv=...&sig=...");
}

Result<clouds::AzureSource> entra_application(const AwsVariables& variables,
                                              const Variable& proof) {
  const Variable tenant = first_set(variables, {"AZURE_TENANT_ID"});
  const Variable client = first_set(variables, {"AZURE_CLIENT_ID"});
  if (!tenant || !client) {
    return fail(Code::invalid,
                proof.name + " is set, but not " + (tenant ? client : tenant).name + "; set both");
  }
  TRY(url, endpoint_or(first_set(variables, {"AZURE_AUTHORITY_HOST"}),
                       "https://login.microsoftonline.com"));
  url.path += "/" + s3::uri_encode(tenant.value) + "/oauth2/v2.0/token";
  clouds::EntraApplication application = {.token_url = url,
                                          .client_id = client.value,
                                          .secret = proof.value,
                                          .is_federated = proof.name.ends_with("_FILE")};
  if (application.is_federated) {
    const Result<std::string> token = read_credentials_file(proof.value);
    if (!token) return fail(Code::invalid, token.error().detail + "; check " + proof.name);
    application.secret = trim_whitespace(*token);
  }
  return application;
}

Result<clouds::AzureSource> managed_identity(const AwsVariables& variables) {
  const std::string client_id = first_set(variables, {"AZURE_CLIENT_ID"}).value;
  if (const Variable agent = first_set(variables, {"IDENTITY_ENDPOINT"})) {
    const Variable header = first_set(variables, {"IDENTITY_HEADER"});
    if (!header) {
      return fail(Code::invalid,
                  "IDENTITY_ENDPOINT is set, but not IDENTITY_HEADER; the managed identities of "
                  "Azure Arc are not supported");
    }
    TRY(url, s3::parse_endpoint(agent.value, agent.name));
    return clouds::ManagedIdentity{.url = url, .client_id = client_id, .header = header.value};
  }
  TRY(url, endpoint_or(first_set(variables, {"AZURE_POD_IDENTITY_AUTHORITY_HOST"}),
                       "http://169.254.169.254"));
  url.path += "/metadata/identity/oauth2/token";
  return clouds::ManagedIdentity{.url = url, .client_id = client_id, .header = ""};
}

// Blocks. A source that is configured wrongly is an error, so that the server never acts under an
// identity that the operator did not intend.
Result<clouds::AzureSource> find_azure_source(const AwsVariables& variables) {
  if (const Variable key = first_set(variables, {"AZURE_STORAGE_ACCOUNT_KEY", "AZURE_STORAGE_KEY",
                                                 "AZURE_STORAGE_ACCESS_KEY"})) {
    Result<std::string> bytes = wire::decode_base64(key.value);
    if (bytes) return clouds::AccountKey{std::move(*bytes)};
    return fail(Code::invalid, key.name + " is not base64; set it to a key of the storage account");
  }
  if (const Variable token =
          first_set(variables, {"AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_SAS_KEY"})) {
    return azure_signature(token);
  }
  if (const Variable proof =
          first_set(variables, {"AZURE_FEDERATED_TOKEN_FILE", "AZURE_CLIENT_SECRET"})) {
    return entra_application(variables, proof);
  }
  if (const Variable other = first_set(
          variables, {"AZURE_STORAGE_CONNECTION_STRING", "AZURE_CLIENT_CERTIFICATE_PATH"})) {
    return fail(Code::invalid, other.name +
                                   " is not supported; set AZURE_STORAGE_ACCOUNT_KEY, "
                                   "AZURE_STORAGE_SAS_TOKEN or AZURE_FEDERATED_TOKEN_FILE");
  }
  return managed_identity(variables);
}

Result<std::unique_ptr<io::Objects>> open_azure(const CloudUrl& url, AwsVariables variables,
                                                const s3::Context& context, Offload& offload) {
  Variable account = first_set(variables, {"AZURE_STORAGE_ACCOUNT_NAME", "AZURE_STORAGE_ACCOUNT"});
  if (!url.account.empty()) account.value = url.account;
  if (!account) {
    return fail(Code::invalid, "az://" + url.bucket +
                                   " has no storage account; add ?account=name to the URL, or set "
                                   "AZURE_STORAGE_ACCOUNT_NAME");
  }
  if (!is_azure_account(account.value)) {
    return fail(Code::invalid, account.name + " must have 3 to 24 lower-case letters and digits");
  }
  TRY(endpoint, url.endpoint ? *url.endpoint
                             : endpoint_or(first_set(variables, {"AZURE_STORAGE_ENDPOINT"}),
                                           "https://" + account.value + ".blob.core.windows.net"));
  auto fetch = [context, &offload,
                all = std::move(variables)](Instant deadline) -> Result<s3::Lease> {
    TRY(source, off_the_loop(offload, [&] { return find_azure_source(all); }));
    return clouds::fetch_azure_credentials(context, source, deadline);
  };
  return clouds::make_azure_bucket(context, {endpoint, url.bucket, url.prefix, account.value},
                                   std::move(fetch));
}

Result<std::unique_ptr<io::Objects>> open_google(const CloudUrl& url, AwsVariables variables,
                                                 const s3::Context& context, Offload& offload) {
  // As in Google's libraries, an emulator gets no credentials.
  Variable emulator = first_set(variables, {"STORAGE_EMULATOR_HOST"});
  if (emulator && !emulator.value.contains("://")) emulator.value.insert(0, "http://");
  TRY(endpoint,
      url.endpoint ? *url.endpoint : endpoint_or(emulator, "https://storage.googleapis.com"));
  const bool is_anonymous = emulator && !url.endpoint;
  if (const Variable file = first_set(variables, {"GOOGLE_SERVICE_ACCOUNT"})) {
    variables["GOOGLE_APPLICATION_CREDENTIALS"] = file.value;
  }
  auto fetch = [context, &offload, is_anonymous,
                all = std::move(variables)](Instant deadline) -> Result<s3::Lease> {
    if (is_anonymous) return s3::Lease();
    TRY(setup, load_google_setup(offload, all));
    return serverless::fetch_access_token(context, setup, clouds::google_storage_scope, deadline);
  };
  return clouds::make_google_bucket(context, {endpoint, url.bucket, url.prefix, ""},
                                    std::move(fetch));
}

}  // namespace

AwsVariables cloud_bucket_variables() {
  AwsVariables variables;
  for (const std::string& entry : process_environment()) {
    for (const char* const start : {"AZURE_", "IDENTITY_", "GOOGLE_", "CLOUDSDK_", "GCE_",
                                    "STORAGE_EMULATOR_HOST=", "HOME="}) {
      if (!entry.starts_with(start)) continue;
      variables.emplace(entry.substr(0, entry.find('=')), entry.substr(entry.find('=') + 1));
    }
  }
  return variables;
}

Result<std::unique_ptr<io::Objects>> open_cloud_bucket(const CloudUrl& url, AwsVariables variables,
                                                       const BucketParts& parts) {
  const s3::Context context = {parts.clock, parts.fibers, parts.http, parts.random, parts.trace};
  const auto open = url.cloud == CloudUrl::Cloud::azure ? open_azure : open_google;
  return open(url, std::move(variables), context, parts.offload);
}

}  // namespace perdure::net
