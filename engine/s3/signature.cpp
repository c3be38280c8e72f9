#include "engine/s3/signature.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <memory>

#include "engine/base/check.h"
#include "engine/base/hex.h"
#include "engine/wire/base64.h"
#include "engine/wire/time_text.h"

namespace perdure::s3 {
namespace {

using Digest = std::array<unsigned char, 32>;

constexpr std::size_t hashed_between_pauses = 256 * 1024;

// Empty if OpenSSL refuses the algorithm.
std::string digest_of(const EVP_MD* algorithm, std::string_view bytes,
                      const std::function<void()>& pause) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&::EVP_MD_CTX_free)> hash(::EVP_MD_CTX_new(),
                                                                       &::EVP_MD_CTX_free);
  bool ok = hash != nullptr && ::EVP_DigestInit_ex(hash.get(), algorithm, nullptr) == 1;
  while (ok && !bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), hashed_between_pauses);
    ok = ::EVP_DigestUpdate(hash.get(), bytes.data(), size) == 1;
    bytes.remove_prefix(size);
    if (pause && !bytes.empty()) pause();
  }
  Digest digest = {};
  unsigned size = 0;
  ok = ok && ::EVP_DigestFinal_ex(hash.get(), digest.data(), &size) == 1;
  return ok ? std::string(digest.begin(), digest.begin() + size) : std::string();
}

std::string escape_except(std::string_view text, std::string_view kept) {
  std::string escaped;
  for (const char& c : text) {
    const bool alphanumeric =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (alphanumeric || kept.contains(c)) {
      escaped += c;
    } else {
      escaped += "%" + hexadecimal({&c, 1}, upper_hex_digits);
    }
  }
  return escaped;
}

// "20130524T000000Z"
std::string basic_time(WallTime now) {
  std::string text = wire::instant_text(now, 0, "Z");
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

// When and where a signature is valid.
struct Scope {
  std::string time;
  std::string_view region, service;

  std::string date() const { return time.substr(0, time.find('T')); }
  std::string text() const {
    return date() + "/" + std::string(region) + "/" + std::string(service) + "/aws4_request";
  }
  std::string sign(std::string_view canonical_request, const Credentials& credentials) const {
    std::string key = hmac_sha256("AWS4" + credentials.secret, date());
    key = hmac_sha256(hmac_sha256(hmac_sha256(key, region), service), "aws4_request");
    return hexadecimal(hmac_sha256(
        key, "AWS4-HMAC-SHA256\n" + time + "\n" + text() + "\n" + sha256_hex(canonical_request)));
  }
};

}  // namespace

std::string uri_encode(std::string_view text) { return escape_except(text, "-._~"); }
std::string encode_path(std::string_view path) { return escape_except(path, "-._~/"); }

std::string encode_query(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    if (!text.empty()) text += '&';
    text.append(uri_encode(name)).append("=").append(uri_encode(value));
  }
  return text;
}

std::string sha256_hex(std::string_view bytes, const std::function<void()>& pause) {
  const std::string digest = digest_of(::EVP_sha256(), bytes, pause);
  CHECK(!digest.empty());
  return hexadecimal(digest);
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
  Digest digest;
  const unsigned char* const done = ::HMAC(::EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                           reinterpret_cast<const unsigned char*>(text.data()),
                                           text.size(), digest.data(), nullptr);
  CHECK(done != nullptr);
  return {digest.begin(), digest.end()};
}

std::string md5_base64(std::string_view bytes, const std::function<void()>& pause) {
  return wire::base64(digest_of(::EVP_md5(), bytes, pause));
}

void sign(io::Request& request, std::string_view body_sha256, const Credentials& credentials,
          std::string_view region, WallTime now) {
  sign_for("s3", request, body_sha256, credentials, region, now);
}

void sign_for(std::string_view service, io::Request& request, std::string_view body_sha256,
              const Credentials& credentials, std::string_view region, WallTime now) {
  const std::string time = basic_time(now);
  request.headers.push_back({"x-amz-content-sha256", std::string(body_sha256)});
  request.headers.push_back({"x-amz-date", time});
  if (!credentials.session_token.empty()) {
    request.headers.push_back({"x-amz-security-token", credentials.session_token});
  }

  io::Headers headers = request.headers;
  headers.push_back({"host", request.authority});
  std::ranges::sort(headers, {}, &io::Header::name);
  const std::size_t question_mark = std::min(request.target.find('?'), request.target.size());
  const std::string path = request.target.substr(0, question_mark);
  // Every service but S3 signs the path with its escapes escaped again.
  std::string canonical =
      request.method + "\n" + (service == "s3" ? path : encode_path(path)) + "\n";
  if (question_mark < request.target.size()) canonical += request.target.substr(question_mark + 1);
  canonical += '\n';
  std::string names;
  for (const io::Header& header : headers) {
    canonical.append(header.name).append(":").append(header.value).append("\n");
    names.append(names.empty() ? "" : ";").append(header.name);
  }
  canonical.append("\n").append(names).append("\n").append(body_sha256);

  const Scope scope = {.time = time, .region = region, .service = service};
  request.headers.push_back(
      {"authorization", "AWS4-HMAC-SHA256 Credential=" + credentials.key_id + "/" + scope.text() +
                            ", SignedHeaders=" + names +
                            ", Signature=" + scope.sign(canonical, credentials)});
}

std::string presigned_query(std::string_view service, std::string_view authority, Query query,
                            std::chrono::seconds lifetime, const Credentials& credentials,
                            std::string_view region, WallTime now) {
  const Scope scope = {.time = basic_time(now), .region = region, .service = service};
  query.insert({{"X-Amz-Algorithm", "AWS4-HMAC-SHA256"},
                {"X-Amz-Credential", credentials.key_id + "/" + scope.text()},
                {"X-Amz-Date", scope.time},
                {"X-Amz-Expires", std::to_string(lifetime.count())},
                {"X-Amz-SignedHeaders", "host"}});
  if (!credentials.session_token.empty()) query["X-Amz-Security-Token"] = credentials.session_token;
  const std::string text = encode_query(query);
  const std::string canonical =
      "GET\n/\n" + text + "\nhost:" + std::string(authority) + "\n\nhost\n" + sha256_hex("");
  return text + "&X-Amz-Signature=" + scope.sign(canonical, credentials);
}

}  // namespace perdure::s3
