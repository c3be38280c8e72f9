// Interprets an error response of S3: what the client does next, and what the operator is told.
#pragma once

#include <string>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/s3/round_trip.h"
#include "engine/s3/signature.h"

namespace perdure::s3 {

struct Refusal {
  enum class Next {
    give_up,
    retry,            // the request had no effect
    retry_in_doubt,   // the request may have had its effect
    new_credentials,  // retry if the source has others
    other_region,     // `region` is the bucket's, if the service named it
  };
  Next next = Next::give_up;
  Error error;
  std::string region;
};

// What the refused request was signed with.
struct Signed {
  const Credentials& credentials;
  std::string_view region;
  WallTime time;
  const Encryption* encryption = nullptr;  // set if the request creates an object
};

// The error's code is not_found only for a missing key, and its detail contains no secret.
Refusal interpret(const Reply& reply, const Signed& request);

}  // namespace perdure::s3
