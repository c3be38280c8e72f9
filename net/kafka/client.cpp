#include "net/kafka/client.h"

#include <syslog.h>

#include <array>
#include <tuple>
#include <utility>
#include <vector>

namespace perdure::net::kafka {
namespace {

constexpr std::chrono::seconds repeat_interval{10};
constexpr std::size_t recent_texts_max = 64;

// The library ends the text of a failed connection with its age, which differs every time.
std::string_view without_age(std::string_view text) {
  return text.substr(0, text.rfind(" (after "));
}

}  // namespace

Client::~Client() {
  if (handle_ == nullptr) return;
  ::rd_kafka_queue_cb_event_enable(queue_, nullptr, nullptr);
  ::rd_kafka_queue_destroy(queue_);
  ::rd_kafka_destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
}

Result<void> Client::start(Configuration configuration, ClientRole role) {
  rd_kafka_conf_t* const library = configuration.library.get();
  ::rd_kafka_conf_set_opaque(library, this);
  ::rd_kafka_conf_set_log_cb(library, on_log);
  ::rd_kafka_conf_set_error_cb(library, on_error);
  tokens_ = std::move(configuration.tokens);
  if (tokens_) {
    ::rd_kafka_conf_set_oauthbearer_token_refresh_cb(library, on_token_due);
    ::rd_kafka_conf_enable_sasl_queue(library, 1);
  }
  std::array<char, 512> why{};
  handle_ = ::rd_kafka_new(RD_KAFKA_CONSUMER, library, why.data(), why.size());
  if (handle_ == nullptr) {
    return fail(Code::invalid, "cannot create the Kafka client: " + redact_(why.data()));
  }
  std::ignore = configuration.library.release();  // The handle owns it now.
  if (role == ClientRole::member) {
    ::rd_kafka_poll_set_consumer(handle_);
    queue_ = ::rd_kafka_queue_get_consumer(handle_);
  }
  if (queue_ == nullptr) queue_ = ::rd_kafka_queue_get_main(handle_);
  ::rd_kafka_queue_cb_event_enable(queue_, on_event, this);
  if (!tokens_) return {};
  // Tokens are fetched on a thread of the library, so that a slow issuer delays no record.
  const std::unique_ptr<rd_kafka_error_t, DestroyWith<::rd_kafka_error_destroy>> error(
      ::rd_kafka_sasl_background_callbacks_enable(handle_));
  if (error == nullptr) return {};
  return fail(Code::failed, std::string("cannot start a thread for Kafka's tokens: ") +
                                ::rd_kafka_error_string(error.get()));
}

Message Client::next() { return Message(::rd_kafka_consume_queue(queue_, 0)); }

void Client::report(std::string_view problem, bool fatal) {
  problem = without_age(problem);
  if (fatal || !is_repeated(problem)) channel_.report({.text = redact_(problem), .fatal = fatal});
}

bool Client::is_repeated(std::string_view text) {
  const std::scoped_lock lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (now - recent_since_ >= repeat_interval) {
    recent_.clear();
    recent_since_ = now;
  }
  return recent_.size() >= recent_texts_max || !recent_.emplace(text).second;
}

void Client::on_log(const rd_kafka_t* handle, int level, const char* facility, const char* text) {
  const std::string_view kind = facility;
  Client& client = of(::rd_kafka_opaque(handle));
  if (kind == "FAIL" && level < LOG_DEBUG) {
    const std::scoped_lock lock(client.mutex_);
    client.last_failure_ = without_age(text);
    if (level <= LOG_ERR) return;  // on_error() receives the same text.
  }
  if (level < LOG_DEBUG && client.is_repeated(std::string(kind).append(without_age(text)))) return;
  // Debug lines become info: the library writes them only if the property `debug` asks for them.
  const bool is_warning = level <= LOG_WARNING && kind != "CONFWARN";
  client.channel_.log(is_warning ? io::Level::warn : io::Level::info,
                      client.redact_(std::string(kind) + ": " + text));
}

void Client::on_error(rd_kafka_t* /*handle*/, int error, const char* text, void* opaque) {
  Client& client = of(opaque);
  std::string problem = text;
  // This error names no cause, and it is the only one if the brokers just close connections.
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
    const std::scoped_lock lock(client.mutex_);
    if (!client.last_failure_.empty()) problem = client.last_failure_;
  }
  // The library blames a version of Kafka from 2016 for any broker that is silent.
  if (const std::size_t at = problem.find("ApiVersionRequest failed: Local: Timed out");
      at != std::string::npos) {
    problem.replace(at, std::string::npos, "the Kafka brokers have not answered");
  }
  client.report(problem, error == RD_KAFKA_RESP_ERR__FATAL);
}

// The library calls this after 80 % of a token's lifetime, and ten seconds after a failure.
void Client::on_token_due(rd_kafka_t* handle, const char* /*settings*/, void* opaque) {
  Client& client = of(opaque);
  const Result<Token> token = fetch_token(*client.tokens_, aws_variables());
  std::array<char, 512> why{};
  if (token) {
    std::vector<const char*> extensions;
    for (const std::string& text : client.tokens_->extensions) extensions.push_back(text.c_str());
    if (::rd_kafka_oauthbearer_set_token(
            handle, token->value.c_str(), token->expires.time_since_epoch().count(),
            token->principal.c_str(), extensions.data(), extensions.size(), why.data(),
            why.size()) == RD_KAFKA_RESP_ERR_NO_ERROR) {
      return;
    }
  }
  const std::string problem = token ? why.data() : token.error().detail;
  ::rd_kafka_oauthbearer_set_token_failure(handle, problem.c_str());
  // The library reports a failure only once, but the status must show it for as long as it lasts.
  client.report("Failed to acquire SASL OAUTHBEARER token: " + problem);
}

void Client::on_event(rd_kafka_t* /*handle*/, void* opaque) {
  Channel& channel = of(opaque).channel_;
  const std::scoped_lock lock(channel.mutex);
  channel.wake_session();
}

}  // namespace perdure::net::kafka
