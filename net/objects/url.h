// The URL of a bucket, in all the spellings that open_bucket() accepts.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "engine/base/result.h"
#include "engine/s3/endpoint.h"

namespace perdure::net {

struct FolderUrl {
  std::string path;  // absolute, without a trailing slash
};

// A bucket of Google Cloud Storage, or a container of Azure Blob Storage.
struct CloudUrl {
  enum class Cloud { google, azure };
  Cloud cloud = Cloud::google;
  std::string bucket;
  std::string prefix;  // empty, or ends with '/'
  std::optional<s3::Endpoint> endpoint;
  std::string account;  // Azure's storage account; may be empty
};

// A location has only what the URL itself says.
using BucketUrl = std::variant<FolderUrl, s3::Location, CloudUrl>;

// Error: invalid. The message repeats no part of the URL that might be a secret.
Result<BucketUrl> parse_bucket_url(std::string_view url);
std::string bucket_url_text(const BucketUrl& url);
bool is_azure_account(std::string_view name);

// Accepts true, yes, on, 1 and their opposites, in any case.
std::optional<bool> parse_switch(std::string_view text);
std::string_view trim_whitespace(std::string_view text);

}  // namespace perdure::net
