// Where requests go: the URLs of services, and the two ways of addressing a bucket.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::s3 {

struct Endpoint {
  std::string scheme;     // "http" or "https"
  std::string authority;  // lower-case, without the scheme's default port
  std::string path;       // escaped; empty, or starts with '/'

  std::string host() const;  // without the port and the brackets of an IPv6 address
  std::string text() const { return scheme + "://" + authority + path; }
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// Parses the URL of a resource, whose path and query are kept as they are. `setting` names its
// origin for the error, which does not repeat the URL: it might contain a password.
Result<Endpoint> parse_url(std::string_view url, std::string_view setting);
// Parses the base URL of a service. It has no query, and loses its trailing slashes.
Result<Endpoint> parse_endpoint(std::string_view url, std::string_view setting);

// Whether `text` can be a region. A region becomes a part of host names and of headers.
bool is_region(std::string_view text);
struct EndpointVariant {
  bool is_fips = false, is_dual_stack = false;
};
// `service` is "s3", "sts" or "lambda".
Endpoint aws_endpoint(std::string_view service, std::string_view region,
                      EndpointVariant variant = {});

// The server-side encryption that each new object asks for.
struct Encryption {
  std::string algorithm;  // empty: none is requested, and the bucket's default applies
  std::string kms_key;    // may be empty
};

struct Location {
  std::string bucket;
  std::string prefix;                // empty, or ends with '/'
  std::optional<Endpoint> endpoint;  // none: AWS
  std::string region;                // empty: us-east-1, until the service names another
  // Default: path style for a custom endpoint and for a name that is no DNS label.
  std::optional<bool> path_style;
  EndpointVariant variant = {};  // without an endpoint
  Encryption encryption = {};
};

// The URL to which "/" and a key are appended.
Endpoint bucket_endpoint(const Location& location, std::string_view region);

}  // namespace perdure::s3
