// AWS Signature Version 4 in the Authorization header, as the S3 API Reference specifies it in
// "Authenticating Requests".
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/io/http.h"

namespace perdure::s3 {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token;  // empty for long-term keys
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

using Query = std::map<std::string, std::string>;

// Escapes every byte except the unreserved characters of RFC 3986.
std::string uri_encode(std::string_view text);
// The same, but keeps '/'.
std::string encode_path(std::string_view path);
// "a=1&b=": sorted and escaped, which is the form that is signed.
std::string encode_query(const Query& query);

// In lower-case hexadecimal. Calls `pause` after every 256 KiB, so that a large body does not
// stall the event loop.
std::string sha256_hex(std::string_view bytes, const std::function<void()>& pause = nullptr);
// The same for the header Content-MD5. It is empty if OpenSSL has no MD5, as in FIPS mode.
std::string md5_base64(std::string_view bytes, const std::function<void()>& pause = nullptr);
std::string hmac_sha256(std::string_view key, std::string_view text);  // 32 bytes

// Adds the x-amz-* and authorization headers. All headers of `request` are signed. Its target must
// come from encode_path() and encode_query().
void sign(io::Request& request, std::string_view body_sha256, const Credentials& credentials,
          std::string_view region, WallTime now);
// The same for any service, such as "lambda" or "sts".
void sign_for(std::string_view service, io::Request& request, std::string_view body_sha256,
              const Credentials& credentials, std::string_view region, WallTime now);
// Signs a GET of "/" in its query instead, and returns that query.
std::string presigned_query(std::string_view service, std::string_view authority, Query query,
                            std::chrono::seconds lifetime, const Credentials& credentials,
                            std::string_view region, WallTime now);

}  // namespace perdure::s3
