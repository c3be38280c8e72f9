// Marks an outgoing HTTP call as one to a serverless deployment. engine/serverless carries it out.
#pragma once

#include <string>
#include <string_view>

namespace perdure::io {

struct CloudTarget {
  enum class Kind {
    lambda,           // The target's authority is the ARN of a function.
    google_id_token,  // The request carries a token for `audience`.
  };
  Kind kind = Kind::lambda;
  std::string identity = {};  // The role to assume or the account to impersonate; may be empty.
  std::string audience = {};
  bool zstd = false;  // The function accepts and may send compressed bodies.
  friend auto operator<=>(const CloudTarget&, const CloudTarget&) = default;
};

// If the platform failed the request, this header of the response says why in one line.
inline constexpr std::string_view cloud_error_header = "x-perdure-cloud-error";

}  // namespace perdure::io
