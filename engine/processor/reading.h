// engine/processor/reading.h
//
// Looks at an invocation's rows, for those who run it or ask about it.  These park when
// rows have left memory; what each returns was true at one moment while it ran.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/tables/payloads.h"
#include "engine/tables/rows.h"
#include "engine/tables/store.h"
#include "engine/wire/replay.h"

namespace perdure::processor {

enum class State { absent, scheduled, queued, running, suspended, paused, completed };
std::string_view name_of(State);

struct InvocationStatus {
  State state = State::absent;
  std::uint64_t random_seed = 0;
  std::string service, handler;                      // empty when absent
  std::optional<wire::DeploymentId> deployment;      // pinned
  std::uint32_t protocol_version = 0;                // with it
  wire::Outcome outcome;                             // when completed
  std::optional<WallTime> kept_until;                // when completed, and if it is kept
  std::optional<wire::OutputType> output_type = {};  // of a value, if it was recorded
  std::string stacktrace = {};                       // of a failure, if it has one
  std::optional<WallTime> due = {};                  // if it was delayed
  std::optional<wire::Repair> repair = {};
  std::optional<wire::InvocationId> invoked_by = {}, restarted_from = {};
};

using Replay = wire::Replay;

// What is kept of a completed invocation.
struct Past {
  wire::Target target;
  wire::Retention retention;
  std::optional<wire::DeploymentId> deployment;
  std::uint32_t protocol_version = 0;
  std::uint64_t random_seed = 0;
  std::string traceparent;
  std::string frames;  // its journal; empty: that is not kept, or no longer
  std::vector<wire::KeyValue> labels = {};
  bool is_hook_work = false;
  Lsn born = {};
  std::optional<wire::Failure> failure = {};
  std::string stacktrace = {};
  std::vector<std::uint64_t> entry_times = {};  // as in wire::Retry
};

// What a retry must know of the object of a completed invocation.
struct ObjectFacts {
  std::vector<wire::StateDigest> state;  // of the keys that its journal uses
  std::uint64_t state_keys = 0;          // as in wire::StateUse, if its journal knows all keys
  bool is_locked = false;
};

// Keeps what was read lately in memory: objects that are busy are read again at once.
class Reader {
 public:
  // Of each of two generations.  What is read last is kept whole, however large.
  static constexpr std::size_t pins_max = 4096, pinned_bytes_max = 32u << 20;

  explicit Reader(tables::Store& store, std::size_t bytes_max = pinned_bytes_max);
  std::size_t pinned_bytes() const { return even_.bytes() + odd_.bytes(); }
  // Releases the pins if large rows have taken them beyond their bound and no read is under way.
  void release_excess();

  // `now` is the wall clock: what has expired is absent.
  Result<InvocationStatus> status(const wire::InvocationId&, WallTime now);
  // Errors: not_found when it has not completed, or is forgotten; the store's.
  Result<Past> past(const wire::InvocationId&, WallTime now);
  Result<ObjectFacts> object_facts(const wire::InvocationId&, const Past&);
  // Errors: not_found when it is not to run (absent, ended, queued, waiting); the store's.
  Result<Replay> replay(const wire::InvocationId&, std::uint64_t state_bytes_max);
  Result<Replay> replay(const wire::InvocationId&, const wire::SelectState&);
  // The same, unless `admit` refuses the live row: then the error is conflict.
  using Admit = std::function<bool(const tables::InvocationRow&)>;
  Result<Replay> replay(const wire::InvocationId&, const wire::SelectState&, const Admit& admit);
  // The same with only the first piece of a long journal; see Replay::rest.
  Result<Replay> replay_beginning(const wire::InvocationId&, const wire::SelectState&,
                                  const Admit& admit);
  // The next piece, of at least one frame. Errors: not_found if the invocation has ended; the
  // store's.
  Result<std::string> journal_piece(const wire::InvocationId&, wire::JournalRest& rest);
  // Should an attempt at it run now?
  Result<bool> runs(const wire::InvocationId&);
  // True: it has begun and not ended.  False: it has not, or that is not in memory.  Never parks.
  bool is_known_to_live(const wire::InvocationId&);
  // Adds the object's state to `replay`, up to `bytes_max` of it.
  Result<void> add_state(const tables::ObjectName&, std::uint64_t bytes_max, Replay& replay);
  Result<void> add_selected_state(const tables::ObjectName&, const wire::StateSelection&, Replay&);

 private:
  Result<void> add_all_state(const tables::ObjectName&, const wire::StateSelection&, Replay&);
  Result<void> have(const tables::Reads&);
  Result<void> have_keys(std::span<const std::string_view> keys);
  Result<State> live(const wire::InvocationId&, bool with_journal, tables::InvocationRow& row);
  Result<std::vector<std::uint64_t>> entry_times(const wire::InvocationId&,
                                                 const tables::InvocationRow&);
  Result<std::string> chunks(const wire::InvocationId&);
  Result<std::string> kept_journal(const wire::InvocationId&, const tables::EndedRow&,
                                   WallTime now);

  // See tables::ReadPayload and tables::resolve_references().
  Result<bool> read_payload(std::string_view key, const tables::UsePayload& use);
  Result<bool> resolve(std::string& frames);

  tables::Store& store_;
  const std::size_t bytes_max_;
  tables::Pins even_, odd_;  // one is filled, the other is what was filled before
  bool fill_even_ = true;
  std::size_t filled_ = 0;
  std::size_t fetching_ = 0;  // fibers in have()
};

}  // namespace perdure::processor
