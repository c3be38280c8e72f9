#include "net/serverless/google_config.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <memory>
#include <nlohmann/json.hpp>

#include "engine/serverless/encoding.h"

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
  if (type != "service_account" && type != "authorized_user") {
    return unusable("must be JSON with the 'type' service_account or authorized_user");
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

}  // namespace perdure::net
