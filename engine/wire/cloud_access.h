// The stored settings of a serverless deployment (feature level 6), and the syntax of their names.
//
// A Lambda deployment has its function's ARN in place of a URI.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/wire/codec.h"

namespace perdure::wire {

struct GoogleIdToken {
  std::string audience;                     // Empty only in a request: the URI's origin.
  std::string impersonate_service_account;  // Empty: the server's own identity.
  friend bool operator==(const GoogleIdToken&, const GoogleIdToken&) = default;
  static constexpr auto fields =
      list(field(1, "audience", &GoogleIdToken::audience),
           field(2, "impersonate_service_account", &GoogleIdToken::impersonate_service_account));
};

struct CloudAccess {
  std::string assume_role_arn = {};          // Lambda only.
  bool zstd = false;                         // Lambda only: the manifest offers compression.
  std::optional<GoogleIdToken> google = {};  // HTTP only.
  static constexpr auto fields =
      list(field(1, "assume_role_arn", &CloudAccess::assume_role_arn),
           field(2, "zstd", &CloudAccess::zstd), field(3, "google", &CloudAccess::google));
};

inline bool is_lambda(std::string_view address) { return address.starts_with("arn:"); }

// Checks "arn:PARTITION:lambda:REGION:ACCOUNT:function:NAME:VERSION" and returns the region.
// Error: invalid.
Result<std::string> region_of_function(std::string_view arn);
// Checks "arn:PARTITION:iam::ACCOUNT:role/NAME". Error: invalid.
Result<void> check_role_arn(std::string_view arn);

}  // namespace perdure::wire
