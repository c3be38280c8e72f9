#include "net/objects/url.h"

#include <algorithm>
#include <cctype>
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

  const std::string prefix = percent_decode(path.substr(location.bucket.size()));
  for (const std::string_view name : nonempty_parts(prefix, '/')) {
    if (name == "." || name == "..") return invalid_url("the prefix must not contain '.' or '..'");
    location.prefix.append(name).append("/");
  }
  if (location.prefix.size() > prefix_bytes_max) {
    return invalid_url("the prefix exceeds " + std::to_string(prefix_bytes_max) + " bytes");
  }

  std::set<std::string> seen;
  for (const auto option : nonempty_parts(rest.substr(std::min(query_at + 1, rest.size())), '&')) {
    const std::size_t equals = option.find('=');
    std::string name = in_lower_case(option.substr(0, equals));
    std::ranges::replace(name, '_', '-');
    if (name == "pathstyle" || name == "force-path-style") name = "path-style";
    if (name == "endpoint-url") name = "endpoint";
    std::string value = name == "path-style" ? "true" : "";
    if (equals != std::string_view::npos) value = percent_decode(option.substr(equals + 1));
    TRY_VOID(apply_url_option(name, value, location));
    if (!seen.insert(name).second) return invalid_url("option '" + name + "' appears twice");
  }
  return location;
}

std::string s3_url_text(const s3::Location& location) {
  std::string text = "s3://" + location.bucket + "/" + s3::encode_path(location.prefix);
  text.pop_back();
  char separator = '?';
  const auto add = [&](const char* name, const std::string& value) {
    text.append(1, std::exchange(separator, '&')).append(name).append("=").append(value);
  };
  if (const auto& endpoint = location.endpoint) {
    add("endpoint",
        endpoint->scheme + "://" + endpoint->authority + s3::encode_path(endpoint->path));
  }
  if (!location.region.empty()) add("region", location.region);
  if (location.path_style) add("path-style", *location.path_style ? "true" : "false");
  return text;
}

}  // namespace

Result<BucketUrl> parse_bucket_url(std::string_view url) {
  url = trim_whitespace(url);
  if (url.starts_with('/')) return parse_folder(url);
  const std::string lower = in_lower_case(url);
  if (lower.starts_with("file:")) return parse_file_url(url.substr(5));
  if (lower.starts_with("s3://")) return parse_s3_url(url.substr(5));
  if (lower.starts_with("http://") || lower.starts_with("https://")) {
    return invalid_url(
        "write s3://bucket/prefix, and add ?endpoint=https://host for a service "
        "other than AWS");
  }
  return invalid_url("expected s3://bucket/prefix, file:///path or an absolute path");
}

std::string bucket_url_text(const BucketUrl& url) {
  return match(
      url, [](const FolderUrl& folder) { return "file://" + s3::encode_path(folder.path); },
      [](const s3::Location& location) { return s3_url_text(location); });
}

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
