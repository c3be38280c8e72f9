// One librdkafka client, whose log, errors and wake-ups go to a channel.
#pragma once

#include <librdkafka/rdkafka.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "net/kafka/channel.h"
#include "net/kafka/settings.h"

namespace perdure::net::kafka {

template <auto destroy>
struct DestroyWith {
  void operator()(auto* object) const { destroy(object); }
};
using Message = std::unique_ptr<rd_kafka_message_t, DestroyWith<::rd_kafka_message_destroy>>;

class Client {
 public:
  Client(Channel& channel, const Redactor& redact) : channel_(channel), redact_(redact) {}
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Errors: invalid, failed.
  Result<void> start(Configuration configuration, ClientRole role);

  // Runs the callbacks that are due, and returns the next record or consumer error, if there is
  // one. The session is woken again only after this has returned nothing.
  Message next();
  // Drops a problem that was reported in the last few seconds.
  void report(std::string_view problem, bool fatal = false);

  rd_kafka_t* handle() const { return handle_; }
  rd_kafka_queue_t* queue() const { return queue_; }
  Channel& channel() const { return channel_; }

  // Returns the client that a callback's `opaque` argument names.
  static Client& of(void* opaque) { return *static_cast<Client*>(opaque); }

 private:
  static void on_log(const rd_kafka_t* handle, int level, const char* facility, const char* text);
  static void on_error(rd_kafka_t* handle, int error, const char* text, void* opaque);
  static void on_token_due(rd_kafka_t* handle, const char* settings, void* opaque);
  static void on_event(rd_kafka_t* handle, void* opaque);

  bool is_repeated(std::string_view text);

  Channel& channel_;
  const Redactor& redact_;
  std::optional<TokenSource> tokens_;
  rd_kafka_t* handle_ = nullptr;
  rd_kafka_queue_t* queue_ = nullptr;

  std::mutex mutex_;          // of the members below: the library logs from its own threads
  std::string last_failure_;  // of a connection
  std::set<std::string> recent_;
  std::chrono::steady_clock::time_point recent_since_;
};

}  // namespace perdure::net::kafka
