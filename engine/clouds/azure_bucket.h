// A container of Azure Blob Storage. Its objects are block blobs.
#pragma once

#include <memory>

#include "engine/clouds/bucket.h"

namespace perdure::clouds {

// `fetch` returns the results of fetch_azure_credentials().
std::unique_ptr<io::Objects> make_azure_bucket(const s3::Context& context, Location location,
                                               s3::CredentialCache::Fetch fetch,
                                               s3::Options options = {});

}  // namespace perdure::clouds
