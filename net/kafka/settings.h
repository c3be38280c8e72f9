// Turns a subscription's properties into librdkafka's configuration: our defaults, then the
// properties, then the values on which the promises of io::KafkaConsumer depend.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/kafka.h"
#include "net/kafka/oauth.h"

struct rd_kafka_conf_s;

namespace perdure::net::kafka {

// Removes the values of secret properties from text that the library has written.
class Redactor {
 public:
  explicit Redactor(const io::KafkaProperties& properties);
  std::string operator()(std::string_view text) const;

 private:
  std::vector<std::string> secrets_;  // the longest first
};

struct FreeConfiguration {
  void operator()(rd_kafka_conf_s* configuration) const;
};
using LibraryConfiguration = std::unique_ptr<rd_kafka_conf_s, FreeConfiguration>;

struct Configuration {
  LibraryConfiguration library;
  std::optional<TokenSource> tokens;  // for OAUTHBEARER
};

// A consumer has one client of each kind; session.h says why.
enum class ClientRole { member, fetcher };

// Does no I/O. Do not call it on a fiber. Error: invalid, which names the property.
Result<Configuration> configure(const io::KafkaProperties& properties, ClientRole role,
                                std::size_t prefetch_bytes);

}  // namespace perdure::net::kafka
