// Opens buckets of Google Cloud Storage and Azure Blob Storage, with the endpoints and credentials
// that variables name. docs/user/object-storage.md lists the variables.
#pragma once

#include <memory>

#include "net/objects/aws_config.h"
#include "net/objects/open.h"
#include "net/objects/url.h"

namespace perdure::net {

// The variables of this process that the function below reads.
AwsVariables cloud_bucket_variables();

// Does no I/O. Credentials are looked for on first use and at each renewal, so a rotated file takes
// effect. Error: invalid.
Result<std::unique_ptr<io::Objects>> open_cloud_bucket(const CloudUrl& url, AwsVariables variables,
                                                       const BucketParts& parts);

}  // namespace perdure::net
