#include "engine/clouds/azure_credentials.h"

#include <algorithm>

#include "engine/base/match.h"
#include "engine/http/headers.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/token_client.h"
#include "engine/wire/base64.h"

namespace perdure::clouds {
namespace {

// The `key_id` of the credentials says what their `secret` is. A token has none.
constexpr const char* account_key_id = "account key";
constexpr const char* signature_id = "shared access signature";
constexpr std::string_view storage_resource = "https://storage.azure.com/";

Result<s3::Lease> application_token(const s3::Context& context, const EntraApplication& application,
                                    Instant deadline) {
  s3::Query form = {{"grant_type", "client_credentials"},
                    {"client_id", application.client_id},
                    {"scope", std::string(storage_resource) + ".default"}};
  if (application.is_federated) {
    form["client_assertion_type"] = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";
  }
  form[application.is_federated ? "client_assertion" : "client_secret"] = application.secret;
  const serverless::TokenClient client(context, deadline);
  TRY(body, client.post_form(application.token_url, form, {application.secret},
                             std::string("check AZURE_TENANT_ID, AZURE_CLIENT_ID and ") +
                                 (application.is_federated ? "the identity's federated credential"
                                                           : "AZURE_CLIENT_SECRET")));
  return client.access_lease(body, application.token_url);
}

Result<s3::Lease> managed_token(const s3::Context& context, const ManagedIdentity& identity,
                                Instant deadline) {
  const bool is_metadata_service = identity.header.empty();
  s3::Query query = {{"api-version", is_metadata_service ? "2018-02-01" : "2019-08-01"},
                     {"resource", std::string(storage_resource)}};
  if (!identity.client_id.empty()) query["client_id"] = identity.client_id;
  io::Request request = {
      .method = "GET",
      .target =
          (identity.url.path.empty() ? "/" : identity.url.path) + "?" + s3::encode_query(query),
      .headers = {is_metadata_service ? io::Header{"metadata", "true"}
                                      : io::Header{"x-identity-header", identity.header}}};
  // The metadata service answers 404 and 410 while it is being updated.
  const serverless::TokenClient client(context, deadline, {404, 410});
  TRY(body, client.ask(identity.url, std::move(request), "", {identity.header},
                       "assign a managed identity to this machine, or set "
                       "AZURE_STORAGE_ACCOUNT_KEY or AZURE_STORAGE_SAS_TOKEN"));
  return client.access_lease(body, identity.url);
}

// As "Authorize with Shared Key" in the reference of Azure Storage specifies it. The target of
// `request` has no query yet.
std::string string_to_sign(const io::Request& request, const s3::Query& query,
                           std::size_t body_bytes, std::string_view account) {
  io::Headers headers = request.headers;
  if (body_bytes > 0) headers.push_back({"content-length", std::to_string(body_bytes)});
  std::string text = request.method + "\n";
  for (const char* name :
       {"content-encoding", "content-language", "content-length", "content-md5", "content-type",
        "date", "if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"}) {
    if (const std::string* const value = io::find_header(headers, name)) text += *value;
    text += '\n';
  }
  std::ranges::sort(headers, {}, &io::Header::name);
  for (const io::Header& header : headers) {
    if (!header.name.starts_with("x-ms-")) continue;
    text.append(header.name).append(":").append(header.value).append("\n");
  }
  text.append("/").append(account).append(request.target);
  for (const auto& [name, value] : query) text.append("\n").append(name).append(":").append(value);
  return text;
}

}  // namespace

Result<s3::Lease> fetch_azure_credentials(const s3::Context& context, const AzureSource& source,
                                          Instant deadline) {
  return match(
      source,
      [](const AccountKey& key) -> Result<s3::Lease> {
        return s3::Lease{.credentials = {.key_id = account_key_id, .secret = key.bytes}};
      },
      [](const SharedAccessSignature& signature) -> Result<s3::Lease> {
        return s3::Lease{.credentials = {.key_id = signature_id, .secret = signature.query}};
      },
      [&](const EntraApplication& application) {
        return application_token(context, application, deadline);
      },
      [&](const ManagedIdentity& identity) { return managed_token(context, identity, deadline); });
}

void authorize(io::Request& request, const s3::Query& query, std::size_t body_bytes,
               std::string_view account, const s3::Credentials& credentials, WallTime now) {
  request.headers.push_back({"x-ms-date", std::string(http::DateText().at(now))});
  std::string parameters = s3::encode_query(query);
  if (credentials.key_id == account_key_id) {
    std::string value = "SharedKey " + std::string(account) + ":";
    wire::append_base64(
        value,
        s3::hmac_sha256(credentials.secret, string_to_sign(request, query, body_bytes, account)));
    request.headers.push_back({"authorization", std::move(value)});
  } else if (credentials.key_id == signature_id) {
    parameters += (parameters.empty() ? "" : "&") + credentials.secret;
  } else {
    request.headers.push_back({"authorization", "Bearer " + credentials.secret});
  }
  if (!parameters.empty()) request.target += "?" + parameters;
}

std::string azure_advice(const s3::Credentials& credentials) {
  if (credentials.key_id == account_key_id) return "check the account's name and its key";
  if (credentials.key_id == signature_id) {
    return "check that the SAS token has not expired, and may read, write, delete and list in the "
           "container";
  }
  return "check that the identity has the role Storage Blob Data Contributor on the container";
}

}  // namespace perdure::clouds
