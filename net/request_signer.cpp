#include "net/request_signer.h"

#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/percent.h"
#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "net/tls/pem.h"

namespace perdure::net {
namespace {

constexpr std::chrono::seconds token_life{60};  // and as long before now, for clocks behind ours
constexpr std::size_t public_bytes = 32;

// As Bitcoin has it: the bytes as one number, in digits that nobody confuses.
std::string base58(std::span<const unsigned char> bytes) {
  constexpr std::string_view digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
  std::string text;  // the last digit first, as numbers
  for (const unsigned char byte : bytes) {
    unsigned carry = byte;
    for (char& digit : text) {
      carry += static_cast<unsigned>(digit) << 8;
      digit = static_cast<char>(carry % 58);
      carry /= 58;
    }
    for (; carry > 0; carry /= 58) text.push_back(static_cast<char>(carry % 58));
  }
  const auto zeros = std::ranges::find_if(bytes, [](unsigned char byte) { return byte != 0; });
  text.append(static_cast<std::size_t>(zeros - bytes.begin()), '\0');
  for (char& digit : text) digit = digits[static_cast<std::size_t>(digit)];
  std::ranges::reverse(text);
  return text;
}

std::string base64url(const nlohmann::json& json) {
  return wire::base64url(json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

// Returns "/invoke/Greeter/greet" or "/discover", without the prefix at which the service is
// mounted and without the query, because SDKs compare `aud` with that. Empty for other requests.
std::string_view audience_of(std::string_view target) {
  constexpr std::string_view invoke = "/invoke", discover = "/discover";
  const std::string_view path = target.substr(0, target.find('?'));
  const std::size_t handler = path.rfind('/');
  if (handler != std::string_view::npos && handler > 0) {
    const std::size_t service = path.rfind('/', handler - 1);
    if (service != std::string_view::npos && path.substr(0, service).ends_with(invoke)) {
      return path.substr(service - invoke.size());
    }
  }
  return path.ends_with(discover) ? discover : std::string_view();
}

}  // namespace

void RequestSigner::Free::operator()(evp_pkey_st* key) const { ::EVP_PKEY_free(key); }

RequestSigner::RequestSigner(Key key, std::string public_key)
    : key_(std::move(key)), public_key_(std::move(public_key)) {}

Result<std::shared_ptr<const RequestSigner>> RequestSigner::load(const std::string& file) {
  Result<PrivateKey> read = read_private_key(file);
  if (!read && (read.error().code == Code::failed || read.error().detail.contains("encrypted"))) {
    return fail(read.error().code,
                "cannot read the request signing key '" + file + "': " + read.error().detail);
  }
  Key key(read ? read->release() : nullptr);
  std::array<unsigned char, public_bytes> bytes{};
  std::size_t size = bytes.size();
  const bool fits = key != nullptr && ::EVP_PKEY_get_id(key.get()) == EVP_PKEY_ED25519 &&
                    ::EVP_PKEY_get_raw_public_key(key.get(), bytes.data(), &size) == 1;
  if (!fits) {
    return fail(Code::invalid, "'" + file +
                                   "' does not contain an Ed25519 private key; create one with "
                                   "'openssl genpkey -algorithm ed25519'");
  }
  return std::shared_ptr<const RequestSigner>(
      new RequestSigner(std::move(key), "publickeyv1_" + base58(bytes)));
}

std::shared_ptr<const RequestSigner> RequestSigner::following(Current current) {
  std::shared_ptr<RequestSigner> signer(new RequestSigner(nullptr, current()->public_key()));
  signer->current_ = std::move(current);
  return signer;
}

std::string RequestSigner::token(std::string_view path, const std::string* service_key,
                                 WallTime now) const {
  if (current_) return current_()->token(path, service_key, now);
  const auto seconds = [](WallTime time) {
    return std::chrono::duration_cast<std::chrono::seconds>(time.time_since_epoch()).count();
  };
  nlohmann::json claims = {{"aud", path},
                           {"iat", seconds(now)},
                           {"nbf", seconds(now - token_life)},
                           {"exp", seconds(now + token_life)}};
  if (service_key != nullptr) claims["sub"] = *service_key;
  std::string token = base64url({{"alg", "EdDSA"}, {"typ", "JWT"}, {"kid", public_key_}});
  token.append(".").append(base64url(claims));

  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(::EVP_MD_CTX_new(),
                                                                   &::EVP_MD_CTX_free);
  std::string signature(64, '\0');
  std::size_t size = signature.size();
  const bool is_signed =
      ::EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
      ::EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                       reinterpret_cast<const unsigned char*>(token.data()), token.size()) == 1;
  CHECK(is_signed);  // it was our key when it was loaded
  return token.append(".").append(wire::base64url(signature));
}

void RequestSigner::sign(io::Request& request, WallTime now) const {
  const std::string_view audience = audience_of(request.target);
  if (audience.empty()) return;
  const std::string* const encoded = io::find_header(request.headers, "x-restate-service-key");
  const std::string key = encoded != nullptr ? percent_decode(*encoded) : std::string();
  std::string jwt = token(audience, encoded != nullptr ? &key : nullptr, now);
  request.headers.push_back({"x-restate-signature-scheme", "v1"});
  request.headers.push_back({"x-restate-jwt-v1", std::move(jwt)});
}

Result<std::unique_ptr<io::HttpCall>> SignedHttp::call(const io::HttpTarget& target,
                                                       io::Request request, Instant deadline) {
  signer_->sign(request, clock_.wall());
  return http_->call(target, std::move(request), deadline);
}

}  // namespace perdure::net
