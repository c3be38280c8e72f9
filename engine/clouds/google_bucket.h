// A bucket of Google Cloud Storage, through its JSON API. An object's generation is its etag.
#pragma once

#include <memory>

#include "engine/clouds/bucket.h"

namespace perdure::clouds {

inline constexpr const char* google_storage_scope =
    "https://www.googleapis.com/auth/devstorage.read_write";

// The `secret` of the credentials is an access token, or empty for an emulator.
std::unique_ptr<io::Objects> make_google_bucket(const s3::Context& context, Location location,
                                                s3::CredentialCache::Fetch fetch,
                                                s3::Options options = {});

}  // namespace perdure::clouds
