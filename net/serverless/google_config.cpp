#include "net/serverless/google_config.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <memory>
#include <nlohmann/json.hpp>

#include "engine/serverless/encoding.h"
#include "net/objects/off_the_loop.h"

namespace perdure::net {
namespace {

using GoogleSource = decltype(serverless::GoogleSetup::source);
using serverless::text_member;

std::string variable_or(const AwsVariables& variables, std::string_view name,
                        const std::string& otherwise) {
  const auto found = variables.find(name);
  return found == variables.end() || found->second.empty() ? otherwise : found->second;
}

// Null unless `pem` is an RSA key without a passphrase.
std::shared_ptr<EVP_PKEY> rsa_key_from(const std::string& pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const std::shared_ptr<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, no_passphrase, nullptr), &EVP_PKEY_free);
  ERR_clear_error();
  return key != nullptr && EVP_PKEY_get_base_id(key.get()) == EVP_PKEY_RSA ? key : nullptr;
}

Result<std::string> sign_rs256(EVP_PKEY& key, std::string_view content) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(&key));
  std::string signature(size, '\0');
  if (context == nullptr ||
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, &key) != 1 ||
      EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     reinterpret_cast<const unsigned char*>(content.data()), content.size()) != 1) {
    ERR_clear_error();
    return fail(Code::invalid, "cannot sign with the service account's key; create a new one");
  }
  signature.resize(size);
  return signature;
}

// An error continues the sentence "the Google credentials file …".
Result<GoogleSource> external_account(nlohmann::json file) {
  for (const char* name : {"token_url", "audience", "subject_token_type"}) {
    if (text_member(file, name).empty())
      return fail(Code::invalid, "has no '" + std::string(name) + "'");
  }
  const auto url_in = [](const nlohmann::json& object,
                         const char* name) -> Result<std::optional<s3::Endpoint>> {
    const std::string text = text_member(object, name);
    if (text.empty()) return std::nullopt;
    TRY(url, s3::parse_url(text, "is invalid: '" + std::string(name) + "'"));
    return url;
  };
  nlohmann::json& source = file["credential_source"];
  const std::string path = text_member(source, "file");
  TRY(subject_url, url_in(source, "url"));
  if (source.contains("environment_id") || (path.empty() && !subject_url)) {
    return fail(Code::invalid,
                "needs a 'credential_source' that reads a token from a 'file' or a 'url'; AWS, "
                "executables and certificates are not supported");
  }
  if (file.contains("client_secret")) {
    return fail(Code::invalid, "has a 'client_secret', which is not supported");
  }
  TRY(token_url, url_in(file, "token_url"));
  TRY(impersonation_url, url_in(file, "service_account_impersonation_url"));
  serverless::ExternalAccount account = {
      .token_url = *token_url,
      .audience = text_member(file, "audience"),
      .subject_token_type = text_member(file, "subject_token_type"),
      .user_project = text_member(file, "workforce_pool_user_project"),
      .impersonation_url = impersonation_url};
  if (text_member(source["format"], "type") == "json") {
    account.subject_field = text_member(source["format"], "subject_token_field_name");
    if (account.subject_field.empty())
      return fail(Code::invalid, "has no 'subject_token_field_name'");
  }
  if (const nlohmann::json& options = file["service_account_impersonation"];
      options.contains("token_lifetime_seconds")) {
    const nlohmann::json& seconds = options["token_lifetime_seconds"];
    if (!seconds.is_number_unsigned() || seconds < 600 || seconds > 43'200) {
      return fail(Code::invalid, "needs a 'token_lifetime_seconds' from 600 to 43200");
    }
    account.lifetime = std::chrono::seconds(seconds.get<int>());
  }
  if (path.empty()) {
    account.subject_url = subject_url;
    const nlohmann::json& headers = source["headers"];
    for (const auto& header : headers.items()) {
      account.subject_headers.push_back({header.key(), text_member(headers, header.key().c_str())});
    }
    return account;
  }
  Result<std::string> subject = read_credentials_file(path);
  if (!subject) return fail(Code::invalid, "names a token: " + subject.error().detail);
  account.subject = std::move(*subject);
  return account;
}

Result<GoogleSource> source_in_file(const std::string& path) {
  const Result<std::string> text = read_credentials_file(path);
  if (!text) return fail(Code::invalid, text.error().detail);
  const nlohmann::json file = serverless::parse_object(*text);
  const auto unusable = [&](const std::string& why) {
    return fail(Code::invalid, "the Google credentials file '" + path + "' " + why);
  };
  const std::string type = text_member(file, "type");
  if (type == "impersonated_service_account") {
    return unusable(
        "impersonates a service account; use a file with its 'source_credentials', and register "
        "the deployment with 'impersonate_service_account'");
  }
  if (type == "external_account") {
    Result<GoogleSource> account = external_account(file);
    return account ? std::move(account) : unusable(account.error().detail);
  }
  if (type != "service_account" && type != "authorized_user") {
    return unusable(
        "must be JSON with the 'type' service_account, external_account or authorized_user");
  }
  std::string url = text_member(file, "token_uri");
  if (url.empty()) url = "https://oauth2.googleapis.com/token";
  TRY(token_url, s3::parse_url(url, "'token_uri' in '" + path + "'"));
  if (type == "authorized_user") {
    serverless::UserCredentials user = {.client_id = text_member(file, "client_id"),
                                        .client_secret = text_member(file, "client_secret"),
                                        .refresh_token = text_member(file, "refresh_token"),
                                        .token_url = token_url};
    if (user.refresh_token.empty()) return unusable("has no 'refresh_token'");
    return user;
  }
  const std::string email = text_member(file, "client_email");
  if (email.empty()) return unusable("has no 'client_email'");
  const std::shared_ptr<EVP_PKEY> key = rsa_key_from(text_member(file, "private_key"));
  if (key == nullptr) return unusable("has no RSA key in 'private_key'");
  return serverless::ServiceAccountKey{
      .email = email,
      .key_id = text_member(file, "private_key_id"),
      .token_url = token_url,
      .sign = [key](std::string_view content) { return sign_rs256(*key, content); }};
}

Result<GoogleSource> google_source(const AwsVariables& variables) {
  const std::string named = variable_or(variables, "GOOGLE_APPLICATION_CREDENTIALS", "");
  if (!named.empty()) return source_in_file(named);
  const std::string of_gcloud =
      variable_or(variables, "CLOUDSDK_CONFIG",
                  variable_or(variables, "HOME", "") + "/.config/gcloud") +
      "/application_default_credentials.json";
  if (::access(of_gcloud.c_str(), F_OK) == 0) return source_in_file(of_gcloud);
  constexpr const char* setting = "GCE_METADATA_HOST";
  const std::string host = variable_or(variables, setting, "metadata.google.internal");
  TRY(url, s3::parse_endpoint(host.contains("://") ? host : "http://" + host, setting));
  return serverless::MetadataServer{url};
}

}  // namespace

Result<serverless::GoogleSetup> find_google_setup(const AwsVariables& variables) {
  constexpr const char* setting = "CLOUDSDK_API_ENDPOINT_OVERRIDES_IAMCREDENTIALS";
  TRY(iam, s3::parse_endpoint(
               variable_or(variables, setting, "https://iamcredentials.googleapis.com"), setting));
  TRY(source, google_source(variables));
  return serverless::GoogleSetup{.source = std::move(source), .iam = iam};
}

Result<serverless::GoogleSetup> load_google_setup(Offload& offload, const AwsVariables& variables) {
  TRY(setup, off_the_loop(offload, [&] { return find_google_setup(variables); }));
  if (auto* const key = std::get_if<serverless::ServiceAccountKey>(&setup.source)) {
    key->sign = [&offload, sign = std::move(key->sign)](std::string_view content) {
      return off_the_loop(offload, [&] { return sign(content); });
    };
  }
  return std::move(setup);
}

}  // namespace perdure::net
