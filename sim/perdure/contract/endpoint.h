// The deployments of the contract's cases, each under a path of one HTTP server. A case plays the
// SDK itself: it gets each attempt, and decides what to send.
//
// Only the handler `auto`, and every handler of a case that has ended, runs by itself. With the
// input "wait" it suspends until its first awakeable is resolved or it is cancelled. Otherwise it
// returns its input.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "sim/perdure/contract/api_document.h"

namespace perdure::sim::contract {

struct Frame {
  wire::MessageType type = wire::MessageType::start;
  std::string payload;
  Instant at;  // when it was sent or received
};

// What the deployment sees of one attempt. No method parks.
class Attempt {
 public:
  Attempt(io::Fibers& fibers, Coverage* coverage)
      : fibers_(fibers), coverage_(coverage), changed_(fibers) {}

  io::Request head;
  io::HttpVersion http = io::HttpVersion::http2;
  std::string deployment, service, handler;  // from the path
  Instant arrived;
  std::uint32_t version = 0;
  wire::StartMessage start;
  wire::InputCommand input;
  std::vector<Frame> received;  // the journal, and then what has followed it
  std::vector<Frame> sent;
  std::optional<Instant> request_ended;  // The server asks for a suspension.

  const std::string& id() const { return start.debug_id; }
  std::string input_header(std::string_view name) const;  // empty if absent
  // `index` is 1 for a completion, 2 for a signal and 3 for a named signal.
  template <std::size_t index, class Id>
  std::optional<wire::NotificationResult> notification(const Id& id) const {
    for (const Frame& frame : received) {
      if (!wire::is_notification(frame.type)) continue;
      auto decoded = wire::decode<wire::Notification>(frame.payload).value();
      if (decoded.id.index() == index && std::get<index>(decoded.id) == id) return decoded.result;
    }
    return std::nullopt;
  }

  template <wire::Message Message>
  void send(wire::MessageType type, const Message& message) {
    if (coverage_ != nullptr) coverage_->note_message(type, message);
    send_frame(type, wire::encode(message));
  }
  // Each of these ends the attempt.
  void complete(const wire::OutputCommand& output);
  void complete(const std::string& value) { complete({.result = wire::Value{value}}); }
  void fail(const wire::ErrorMessage& error);
  void suspend(wire::Future any_of);  // or until it is cancelled
  void suspend_on_awakeable() { suspend({.signals = {wire::first_awakeable_signal}}); }
  void refuse(io::Response response);
  void reset();
  void finish();

 private:
  friend class Endpoint;
  using Action = std::function<void(io::Exchange&)>;

  void send_frame(wire::MessageType type, std::string payload);
  void act(Action action, bool is_last);

  io::Fibers& fibers_;
  Coverage* const coverage_;
  std::deque<Action> actions_;
  io::Event changed_;
  bool is_over_ = false;
};
using AttemptPtr = std::shared_ptr<Attempt>;

struct Deployment {
  std::string name;  // its path
  Json manifest;
  std::string id;  // once it is registered
  std::vector<AttemptPtr> attempts;
  bool is_automatic = false;

  std::string uri() const { return "http://contract:9080/" + name; }
};

class Endpoint {
 public:
  // `coverage` may be null.
  Endpoint(io::World& world, Coverage* coverage);

  Deployment& add(const std::string& name, Json manifest);
  // Runs all of its attempts by itself from now on, also those that have begun.
  void automate(Deployment& deployment);
  // Is notified whenever an attempt begins or receives something.
  io::Event& changed() { return changed_; }

 private:
  void serve(io::Exchange& exchange);
  // Returns false when the request has no more.
  bool receive(io::Exchange& exchange, Attempt& attempt, std::string& bytes);

  io::World& world_;
  Coverage* const coverage_;
  std::map<std::string, Deployment> deployments_;
  io::Event changed_;
  std::unique_ptr<io::HttpServer> server_;
};

}  // namespace perdure::sim::contract
