// The tokens of SASL/OAUTHBEARER: from an OAuth 2.0 token endpoint, or signed for Amazon MSK.
//
// librdkafka is built without its own HTTP client, so this file implements the properties that
// would configure it. `provider=msk-iam` in `sasl.oauthbearer.config` is Restate's.
#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/kafka.h"
#include "engine/s3/endpoint.h"
#include "net/objects/aws_config.h"

namespace perdure::net::kafka {

// The client credentials grant of RFC 6749.
struct OAuthClient {
  s3::Endpoint token_url;
  std::string id, secret, scope;
  std::string ca_file;  // empty: the system's authorities
};

struct MskIdentity {
  std::string region;
  std::string profile;  // empty: the server's own identity
};

struct TokenSource {
  std::variant<OAuthClient, MskIdentity> issuer;
  std::vector<std::string> extensions;  // names and values, in turn
};

// Whether token_source() reads or refuses this property, so that librdkafka must not get it.
bool is_oauth_property(std::string_view name);
// Does no I/O. Error: invalid, which names the property and no secret.
Result<TokenSource> token_source(const io::KafkaProperties& properties);

struct Token {
  std::string value;
  std::string principal;  // only for the library's log
  WallTime expires;
};

// Blocks for at most ten seconds, unless a name lookup or a file takes longer. Do not call it on a
// fiber. Errors: invalid, failed.
Result<Token> fetch_token(const TokenSource& source, const AwsVariables& variables);

}  // namespace perdure::net::kafka
