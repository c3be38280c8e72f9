#include "net/objects/url.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <ranges>
#include <set>
#include <vector>

#include "engine/base/match.h"
#include "engine/base/percent.h"
#include "engine/s3/round_trip.h"
#include "engine/s3/signature.h"
#include "engine/wire/values.h"

namespace perdure::net {
namespace {

constexpr std::size_t prefix_bytes_max = 768;  // of the 1024 that S3 allows for a key

std::unexpected<Error> invalid_url(const std::string& why) {
  return fail(Code::invalid, "invalid bucket URL: " + why);
}

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return lower;
}

std::vector<std::string_view> nonempty_parts(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(text, separator)) {
    if (!part.empty()) parts.emplace_back(part.begin(), part.end());
  }
  return parts;
}

Result<BucketUrl> parse_folder(std::string_view path) {
  if (path.contains('\0')) return invalid_url("the path contains a NUL character");
  FolderUrl url;
  // ".." stays, because the folder before it may be a symbolic link.
  for (const std::string_view name : nonempty_parts(path, '/')) {
    if (name != ".") url.path.append("/").append(name);
  }
  if (url.path.empty()) return invalid_url("name a folder below the root, such as /var/backups");
  return url;
}

Result<BucketUrl> parse_file_url(std::string_view rest) {
  if (in_lower_case(rest).starts_with("//localhost/")) {
    rest.remove_prefix(std::string_view("//localhost").size());
  } else if (rest.starts_with("//")) {
    rest.remove_prefix(2);
  }
  if (!rest.starts_with('/')) {
    return invalid_url(
        "a file URL needs an absolute path after file://, as in file:///var/backups");
  }
  if (rest.contains('?')) return invalid_url("a file URL has no options; write '?' as %3F");
  return parse_folder(percent_decode(rest));
}

Result<std::string> parse_prefix(std::string_view path) {
  const std::string decoded = percent_decode(path);
  std::string prefix;
  for (const std::string_view name : nonempty_parts(decoded, '/')) {
    if (name == "." || name == "..") return invalid_url("the prefix must not contain '.' or '..'");
    prefix.append(name).append("/");
  }
  if (prefix.size() > prefix_bytes_max) {
    return invalid_url("the prefix exceeds " + std::to_string(prefix_bytes_max) + " bytes");
  }
  return prefix;
}

// `query` is empty, or starts with '?'.
Result<void> for_each_url_option(
    std::string_view query,
    const std::function<Result<void>(const std::string& name, const std::string& value)>& apply) {
  std::set<std::string> seen;
  for (const auto option : nonempty_parts(query.substr(query.empty() ? 0 : 1), '&')) {
    const std::size_t equals = option.find('=');
    std::string name = in_lower_case(option.substr(0, equals));
    std::ranges::replace(name, '_', '-');
    if (name == "pathstyle" || name == "force-path-style") name = "path-style";
    if (name == "endpoint-url") name = "endpoint";
    std::string value = name == "path-style" ? "true" : "";
    if (equals != std::string_view::npos) value = percent_decode(option.substr(equals + 1));
    TRY_VOID(apply(name, value));
    if (!seen.insert(name).second) return invalid_url("option '" + name + "' appears twice");
  }
  return {};
}

Result<void> apply_url_option(const std::string& name, const std::string& value,
                              s3::Location& location) {
  if (name == "endpoint") {
    TRY(endpoint, s3::parse_endpoint(value, "invalid bucket URL: the endpoint"));
    location.endpoint = std::move(endpoint);
  } else if (name == "region") {
    if (!s3::is_region(value)) return invalid_url("the region must be a name such as eu-west-1");
    location.region = value;
  } else if (name == "path-style") {
    location.path_style = parse_switch(value);
    if (!location.path_style) return invalid_url("path-style must be true or false");
  } else {
    return invalid_url("unknown option '" + s3::printable(name) +
                       "'; the options are endpoint, region and path-style, and credentials come "
                       "from the environment");
  }
  return {};
}

Result<BucketUrl> parse_s3_url(std::string_view rest) {
  const std::size_t query_at = std::min(rest.find('?'), rest.size());
  const std::string_view path = rest.substr(0, query_at);
  s3::Location location = {.bucket = std::string(path.substr(0, path.find('/')))};
  // A secret key may contain '/', so the '@' of "key:secret@bucket" can come later.
  if (location.bucket.contains('@') || (location.bucket.contains(':') && rest.contains('@'))) {
    return invalid_url(
        "it must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  if (location.bucket.contains(':')) {
    return invalid_url(
        "s3:// is followed by the bucket, not by a host; write "
        "s3://bucket/prefix?endpoint=http://host:port");
  }
  // Old buckets of AWS, and other services, allow upper case and underscores.
  const bool valid = std::ranges::all_of(location.bucket, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  });
  if (!valid || location.bucket.size() < 3 || location.bucket.size() > 255) {
    return invalid_url("'" + s3::printable(location.bucket) +
                       "' is not a bucket name: use 3 to 255 letters, digits, '-', '.' or '_'");
  }

  TRY(prefix, parse_prefix(path.substr(location.bucket.size())));
  location.prefix = std::move(prefix);
  TRY_VOID(for_each_url_option(rest.substr(query_at), [&](const auto& name, const auto& value) {
    return apply_url_option(name, value, location);
  }));
  return location;
}

bool is_lower_case_name(std::string_view name, std::size_t size_max, std::string_view others) {
  return name.size() >= 3 && name.size() <= size_max && std::ranges::all_of(name, [&](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || others.contains(c);
         });
}

Result<void> apply_url_option(const std::string& name, const std::string& value, CloudUrl& url) {
  const bool is_azure = url.cloud == CloudUrl::Cloud::azure;
  if (name == "endpoint") {
    TRY(endpoint, s3::parse_endpoint(value, "invalid bucket URL: the endpoint"));
    url.endpoint = std::move(endpoint);
  } else if (name == "account" && is_azure) {
    if (!is_azure_account(value)) {
      return invalid_url("the account must have 3 to 24 lower-case letters and digits");
    }
    url.account = value;
  } else {
    return invalid_url(
        "unknown option '" + s3::printable(name) + "'; " +
        (is_azure ? "the options are account and endpoint" : "the only option is endpoint") +
        ", and credentials come from the environment");
  }
  return {};
}

Result<BucketUrl> parse_cloud_url(CloudUrl::Cloud cloud, std::string_view rest) {
  const std::size_t query_at = std::min(rest.find('?'), rest.size());
  const std::string_view path = rest.substr(0, query_at);
  CloudUrl url = {.cloud = cloud, .bucket = std::string(path.substr(0, path.find('/')))};
  // The name is not repeated, because it may be "account:key@container".
  if (cloud == CloudUrl::Cloud::azure && !is_lower_case_name(url.bucket, 63, "-")) {
    return invalid_url(
        "az:// is followed by the container, which has 3 to 63 lower-case letters, digits or '-'; "
        "write az://container/prefix?account=name");
  }
  if (!is_lower_case_name(url.bucket, 222, "-._")) {
    return invalid_url(
        "gs:// is followed by the bucket, which has 3 to 222 lower-case letters, digits, '-', '.' "
        "or '_'; write gs://bucket/prefix");
  }
  TRY(prefix, parse_prefix(path.substr(url.bucket.size())));
  url.prefix = std::move(prefix);
  TRY_VOID(for_each_url_option(rest.substr(query_at), [&](const auto& name, const auto& value) {
    return apply_url_option(name, value, url);
  }));
  return url;
}

// An option without a value is left out.
std::string url_text(const std::string& start, const std::string& prefix,
                     const std::optional<s3::Endpoint>& endpoint,
                     std::vector<std::pair<const char*, std::string>> options) {
  if (endpoint) {
    options.emplace(
        options.begin(), "endpoint",
        endpoint->scheme + "://" + endpoint->authority + s3::encode_path(endpoint->path));
  }
  std::string text = start + "/" + s3::encode_path(prefix);
  text.pop_back();
  char separator = '?';
  for (const auto& [name, value] : options) {
    if (value.empty()) continue;
    text.append(1, std::exchange(separator, '&')).append(name).append("=").append(value);
  }
  return text;
}

std::string s3_url_text(const s3::Location& location) {
  std::string path_style;
  if (location.path_style) path_style = *location.path_style ? "true" : "false";
  return url_text("s3://" + location.bucket, location.prefix, location.endpoint,
                  {{"region", location.region}, {"path-style", path_style}});
}

}  // namespace

Result<BucketUrl> parse_bucket_url(std::string_view url) {
  url = trim_whitespace(url);
  if (url.starts_with('/')) return parse_folder(url);
  const std::string lower = in_lower_case(url);
  if (lower.starts_with("file:")) return parse_file_url(url.substr(5));
  if (lower.starts_with("s3://")) return parse_s3_url(url.substr(5));
  if (lower.starts_with("gs://")) return parse_cloud_url(CloudUrl::Cloud::google, url.substr(5));
  if (lower.starts_with("az://") || lower.starts_with("azure://")) {
    return parse_cloud_url(CloudUrl::Cloud::azure, url.substr(lower.find("//") + 2));
  }
  if (lower.contains(".core.windows.net")) {
    return invalid_url("write az://container/prefix?account=name for Azure Blob Storage");
  }
  if (lower.starts_with("http://") || lower.starts_with("https://")) {
    return invalid_url(
        "write s3://bucket/prefix, and add ?endpoint=https://host for a service "
        "other than AWS");
  }
  return invalid_url(
      "expected s3://bucket/prefix, gs://bucket/prefix, az://container/prefix, file:///path or an "
      "absolute path");
}

std::string bucket_url_text(const BucketUrl& url) {
  return match(
      url, [](const FolderUrl& folder) { return "file://" + s3::encode_path(folder.path); },
      [](const s3::Location& location) { return s3_url_text(location); },
      [](const CloudUrl& cloud) {
        return url_text((cloud.cloud == CloudUrl::Cloud::azure ? "az://" : "gs://") + cloud.bucket,
                        cloud.prefix, cloud.endpoint, {{"account", cloud.account}});
      });
}

bool is_azure_account(std::string_view name) { return is_lower_case_name(name, 24, ""); }

std::optional<bool> parse_switch(std::string_view text) {
  const Result<bool> value = wire::boolean_value(text);
  return value ? std::optional(*value) : std::nullopt;
}

std::string_view trim_whitespace(std::string_view text) {
  constexpr std::string_view whitespace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(whitespace), text.size()));
  return text.substr(0, text.find_last_not_of(whitespace) + 1);
}

}  // namespace perdure::net
