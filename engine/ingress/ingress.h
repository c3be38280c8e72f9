// engine/ingress/ingress.h
//
// HTTP in, an invocation out, its answer back.  One fiber per request; this is its
// whole life, and request.cpp has it in this order:
//
//   1. read the path        POST /Greeter/greet         which service, key, handler
//   2. find the schema      is there such a handler, and may it be called from here?
//   3. name the invocation  from the idempotency key if given, else from a drawn one
//   4. submit               park until its record is committed and applied
//   5. await                park until the processor answers; /send skips this
//   6. answer               status, headers, body
//
// Step 4 may be repeated after a lost reply: the name from step 3 is what makes that
// harmless.  After step 4 the invocation lives on without this fiber: a client that
// goes away (our fiber is cancelled) stops the waiting and nothing else.
//
// In      requests of clients, as io::Exchange
// Out     records for partitions (wire::Record with an Invoke or a Signal); answers
// Not     routing to leaders (needs: Partitions), where schemas come from (Schemas)
// Read    request.cpp, then route.h
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/base/usage.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"
#include "engine/wire/schema.h"

namespace perdure::io {
class Memory;
}
namespace perdure::telemetry {
class Telemetry;
}
namespace perdure::wire {
struct Record;
}

namespace perdure::ingress {

// How an invocation ended, as its partition stores it.
struct Answer {
  wire::Outcome outcome;            // never monostate
  std::optional<WallTime> expires;  // until when the result is kept; absent: it is not
  std::string service, handler;     // whose result; needed of await() and output() only
  std::optional<wire::OutputType> output_type = {};  // absent: the schema's current one applies
  std::string stacktrace = {};                       // of a failure; often empty
  static constexpr auto fields = wire::list(
      wire::one_of("outcome", &Answer::outcome, 1, 2), wire::field(3, "expires", &Answer::expires),
      wire::field(4, "service", &Answer::service), wire::field(5, "handler", &Answer::handler),
      wire::field(6, "output_type", &Answer::output_type),
      wire::field(7, "stacktrace", &Answer::stacktrace));
};

enum class Wait {
  applied,            // until the record took effect
  answered,           // until the invocation has ended, whoever began it
  answered_if_fresh,  // the same, but only when this record began it
};

struct Submission {
  std::uint64_t partition_key = 0;
  std::string record;  // an encoded wire::Record without its stamp; never changes
  Wait wait = Wait::applied;
  std::optional<wire::InvocationId> invocation;  // whose end `wait` means; set for Invoke
  // Its name was drawn in this turn, and this is the first try: nobody can have begun it.  It
  // holds on this shard only, as a message may come after a later try.
  bool unseen = false;
  // If set, `record` before it was encoded. The callee may move from it, so it serves one try.
  wire::Record* decoded = nullptr;
};

struct Admitted {
  // This record began the invocation, now or when an earlier submission of the same
  // bytes was applied (its random_seed is that of the invocation).  Not for signals.
  bool fresh = true;
  // Absent when not asked for, or when the leader went away or the deadline came after
  // the record took effect: ask for it by await().
  std::optional<Answer> answer;
  // Set: nothing was done, since the time in the request's id is too far from this one, by
  // which its partition goes.  An id of that time would do.
  std::optional<WallTime> refused_at = {};
  std::optional<WallTime> due = {};  // of a delayed invocation that is not fresh
};

// The error of a leader that lacks the memory for a new invocation. The ingress answers 429 at
// once. A release before 0.4.0 reads this code as `failed`, and retries.
inline Error overloaded() {
  return {Code::overloaded,
          "too many invocations are waiting or running: the request was not accepted, it is safe "
          "to retry it"};
}

// Ends the message of a refusal.
inline std::string backlog_of(std::string_view service) {
  return "; the backlog is that of service '" + std::string(service) + "'";
}

enum class Distance { shard, node, beyond };  // this one; another of this node; neither

// `created`: the invocation is delayed, or waits for its object.
enum class Stage { created, started, completed };

// What this room needs of the partitions, in its own words.
class Partitions {
 public:
  virtual ~Partitions() = default;
  // Parks until the record is committed and applied.  A record may be submitted any
  // number of times.  Errors: retry_later, retry_elsewhere, overloaded: not in the log;
  // timed_out, failed: perhaps in the log; cancelled; invalid (too large).
  virtual Result<Admitted> submit(const Submission&, Instant deadline) = 0;
  // Parks until it has ended.  Errors: not_found; timed_out; retry_*, failed: ask again.
  virtual Result<Answer> await(const wire::InvocationId&, Instant deadline) = 0;
  // How it ended, if it has.  Errors: not_found; conflict: it has not ended; and as above.
  virtual Result<Answer> output(const wire::InvocationId&, Instant deadline) = 0;
  // To who leads the partition of that key.  Never parks.
  virtual Distance distance(std::uint64_t partition_key) const = 0;
  // Whether the other shards that lead partitions get about as many requests from their own clients
  // as this one, so that sending them more would gain nothing. Never parks.
  virtual bool are_others_as_busy() const { return false; }
  // Errors: as of output(), but for conflict.  This default cannot tell `created` from `started`.
  virtual Result<Stage> stage(const wire::InvocationId& id, Instant deadline) {
    const Result<Answer> answer = output(id, deadline);
    if (answer) return Stage::completed;
    if (answer.error().code == Code::conflict) return Stage::started;
    return std::unexpected(answer.error());
  }
  // Errors: those of stage(). With this default, a caller who is limited to some services finds no
  // invocation.
  virtual Result<std::string> service_of(const wire::InvocationId& /*id*/, Instant /*deadline*/) {
    return fail(Code::not_found, "the invocation's service is unknown");
  }
};

// What may be called.  The reference is good until the caller parks.
class Schemas {
 public:
  virtual ~Schemas() = default;
  virtual const wire::Schema& current() const = 0;
  // Whether every node of the cluster knows scopes.
  virtual bool allows_scopes() const { return true; }
  virtual bool allows_labels() const { return true; }  // likewise
};

struct Options {
  std::size_t body_bytes_max = 32 * 1024 * 1024;
  // Of all bodies that no partition has taken yet.  Beyond, small ones are still let in.
  std::size_t bodies_bytes_max = std::size_t{1} << 30;
  std::size_t requests_max = 50'000;  // at once on this shard; more are answered 429
  // Plain calls go to partitions of this shard.  With so many they go to all of this node, and then
  // to all alike: one busy connection must not keep one core, or one node, busy and the others
  // idle.  They stay here while Partitions::are_others_as_busy().
  std::size_t leave_shard_from = 8, leave_node_from = 256;
  // From the first submission to the last.  Less than half of request_window (processor/apply.h),
  // in which partitions remember the ids of requests: so no late retry counts twice.
  Duration give_up_after = std::chrono::minutes(1);
  // The same when there is no room for it: that rarely passes while somebody waits.
  Duration give_up_when_full = std::chrono::seconds(5);
  Duration try_for = std::chrono::seconds(10);           // one submission
  Duration retry_pause = std::chrono::milliseconds(50);  // doubles up to retry_pause_max
  Duration retry_pause_max = std::chrono::milliseconds(250);
  Duration ask_again_after = std::chrono::minutes(1);   // one await()
  Duration body_silence_max = std::chrono::minutes(1);  // between two pieces of a body
  wire::EffectiveOptions handler_defaults;              // the server's own settings
};

class Reads;

// All are borrowed, and outlive the Ingress.
struct Needs {
  io::Clock& clock;
  io::Fibers& fibers;
  io::Random& random;
  io::Trace& trace;
  Partitions& partitions;
  Schemas& schemas;
  Reads* reads = nullptr;                     // null: every call becomes an invocation
  telemetry::Telemetry* telemetry = nullptr;  // null: no spans, and no metrics by handler
  io::Memory* memory = nullptr;               // null: only the options limit memory
  // Receives the size of a body as it grows, before the shard copies it.
  std::function<void(std::size_t bytes)> note_size = nullptr;
  std::function<std::string()> largest_backlog = nullptr;  // its service; empty if none is large
};

class Ingress {
 public:
  Ingress(Needs needs, Options options) : needs_(needs), options_(std::move(options)) {}

  // One request, from its head to its answer.  Runs in the fiber of the exchange.
  void serve(io::Exchange&);

  std::size_t requests() const { return requests_; }  // being served now
  // The service with at least a quarter of Options::requests_max, and its requests. Else empty.
  std::pair<std::string, std::size_t> busiest_service() const;

 private:
  using Counts = std::map<std::string, std::size_t, std::less<>>;
  class CountedForService;
  Counts::const_iterator busiest() const;
  bool is_spared(const CountedForService& request) const;

  Needs needs_;
  const Options options_;
  Usage<"ingress.requests"> requests_;
  Usage<"ingress.body_bytes"> bodies_bytes_;  // of these
  // Of the requests that arrived while half of the limit was in use. "" has those that are no call.
  Usage<"ingress.busy_services", Counts> by_service_;
};

}  // namespace perdure::ingress
