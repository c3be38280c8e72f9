// engine/wire/invocation.h
//
// What everybody says of an invocation: whom it calls, who called it, how it ended,
// how long its traces are kept.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/wire/codec.h"
#include "engine/wire/ids.h"
#include "engine/wire/service_protocol.h"

namespace perdure::wire {

enum class ServiceType : std::uint8_t { service = 0, virtual_object = 1, workflow = 2 };
enum class HandlerType : std::uint8_t {
  plain = 0,      // of a service: as many at once as there are calls
  exclusive = 1,  // of a virtual object: one at a time a key, in order of admission
  shared = 2,     // of a virtual object or workflow: beside the exclusive one, writes no state
  workflow = 3,   // a workflow's run: once a key
};
std::string_view name_of(ServiceType);  // "Service", "VirtualObject", "Workflow"
std::string_view name_of(HandlerType);  // "Plain", "Exclusive", "Shared", "Workflow"

struct Target {
  ServiceType service_type = ServiceType::service;
  HandlerType handler_type = HandlerType::plain;
  std::string service, key, handler;  // key is empty for services
  // Empty: none. A scope is a part of an object's name; a limit key ("a" or "a/b") is not, and
  // needs a scope. Both need `release_6`.
  std::string scope = {}, limit_key = {};
  static constexpr auto fields =
      list(field(1, "service_type", &Target::service_type),
           field(2, "handler_type", &Target::handler_type), field(3, "service", &Target::service),
           field(4, "key", &Target::key), field(5, "handler", &Target::handler),
           field(6, "scope", &Target::scope), field(7, "limit_key", &Target::limit_key));

  std::string text() const;  // "Svc/handler" or "Obj/key/handler"
};

enum class TriggerKind : std::uint8_t { subscription = 0, schedule = 1 };
// It is no enumerator, because that would break the switch statements of existing programs.
inline constexpr TriggerKind hook_trigger{2};

// What started an invocation that neither a client nor a handler asked for. Needs `release_6`.
struct Trigger {
  TriggerKind kind = TriggerKind::subscription;
  std::string name;  // a subscription's id as text, or the name of a schedule or hook
  static constexpr auto fields =
      list(field(1, "kind", &Trigger::kind), field(2, "name", &Trigger::name));
};

// An invocation that waits for something of another: "tell `invocation`, by a
// notification of this type under this completion id".  A name may be given again, and its
// next bearer counts its completions anew: the answer is for the one that was born then.
struct Waiter {
  InvocationId invocation;
  MessageType notification = MessageType::call_completion;
  std::uint32_t completion_id = 0;
  Lsn born;  // as in its row
  static constexpr auto fields = list(
      field(1, "invocation", &Waiter::invocation), field(2, "notification", &Waiter::notification),
      field(3, "completion_id", &Waiter::completion_id), field(4, "born", &Waiter::born));
};

// How an invocation ended.
using Outcome = std::variant<std::monostate, Value, Failure>;

// How long what is left of it is kept after the end; 0: not at all.
struct Retention {
  std::chrono::milliseconds completion{0};
  std::chrono::milliseconds journal{0};
  // Set for a workflow's shared handler: how long its promises are kept if the workflow never runs.
  std::optional<std::chrono::milliseconds> promises = {};
  // After a failure, both the result and the journal are kept at least this long. Needs `repairs`.
  std::chrono::milliseconds failure{0};
  static constexpr auto fields =
      list(field(1, "completion", &Retention::completion), field(2, "journal", &Retention::journal),
           field(3, "promises", &Retention::promises), field(4, "failure", &Retention::failure));
};

// What decides whether an invocation may run again. From `repairs` on, an invocation has this once
// it has failed or has been restarted.
struct Repair {
  bool is_consumed = false;                  // Another invocation was sent its failure.
  std::optional<InvocationId> restarted_as;  // by the latest restart
  std::uint32_t retries = 0;
  WallTime retried_at;
  std::uint64_t retry_token = 0;          // of the latest Retry
  std::vector<std::string> signals = {};  // Each encoded Signal that has come since it failed.
  static constexpr auto fields =
      list(field(1, "is_consumed", &Repair::is_consumed),
           field(2, "restarted_as", &Repair::restarted_as), field(3, "retries", &Repair::retries),
           field(4, "retried_at", &Repair::retried_at),
           field(5, "retry_token", &Repair::retry_token), field(6, "signals", &Repair::signals));
};

// The content type of a result, as the deployment that produced the result declared it.
struct OutputType {
  std::optional<std::string> content_type;  // absent: the response has no content-type header
  bool set_if_empty = false;                // an empty result gets the header too
  static constexpr auto fields = list(field(1, "content_type", &OutputType::content_type),
                                      field(2, "set_if_empty", &OutputType::set_if_empty));
};

}  // namespace perdure::wire
