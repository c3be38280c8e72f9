// The configuration that AWS's tools share: AWS_* variables, and a profile in ~/.aws/config and
// ~/.aws/credentials. A URL's option wins over a variable, and a variable over the profile.
//
// These functions read files, so they block. They never use the network.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "engine/base/result.h"
#include "engine/s3/credentials.h"
#include "engine/s3/endpoint.h"

namespace perdure::net {

using AwsVariables = std::map<std::string, std::string, std::less<>>;

// HOME and the AWS_* variables of this process.
AwsVariables aws_variables();

struct S3Settings {
  s3::Location location;
  std::string ca_bundle;  // a PEM file; empty: the system's authorities
};

// Adds what the URL left open. Error: invalid.
Result<S3Settings> resolve_s3_settings(s3::Location location, const AwsVariables& variables);

struct LambdaSettings {
  s3::Endpoint lambda, sts;
  std::string ca_bundle;  // as in S3Settings
};

// The endpoints for functions in `region`. Error: invalid.
Result<LambdaSettings> resolve_lambda_settings(const AwsVariables& variables,
                                               const std::string& region);

// Reads a file of at most 1 MiB. Errors: not_found, invalid.
Result<std::string> read_credentials_file(const std::string& path);

// The first source that is configured: keys in variables, web identity in variables, the profile,
// a container role, the instance role. A source that is configured wrongly is an error (invalid),
// so that the server never acts under an identity that the operator did not intend.
Result<s3::CredentialSource> find_credential_source(const AwsVariables& variables,
                                                    const std::string& region);

}  // namespace perdure::net
