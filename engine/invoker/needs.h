// engine/invoker/needs.h
//
// What the invoker needs of the node, in its own words.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "engine/wire/command.h"
#include "engine/wire/replay.h"
#include "engine/wire/schema.h"

namespace perdure::invoker {

using Replay = wire::Replay;

class Journal {
 public:
  virtual ~Journal() = default;

  // The invocation as it is stored, with state of the key up to so many bytes (0: none).
  // May park.  What is stored while it parks is told by Invoker::stored() and may be in
  // the answer too: entries are numbered, so neither is lost or heard twice.
  // Errors: not_found (no longer runs here: the attempt ends), retry_later, fenced,
  // cancelled, others (the attempt fails and is tried again).
  virtual Result<Replay> read(const wire::InvocationId&, std::uint64_t state_bytes_max) = 0;
  // Like read(), but with only the state that `select` chooses, which is at most `state_bytes_max`.
  // The default reads all state and drops the rest.
  virtual Result<Replay> read_selected(const wire::InvocationId&, std::uint64_t state_bytes_max,
                                       const wire::SelectState& select);
  // If one of those leaves a Replay::rest, this returns its next frames and advances it. May park.
  // Errors: as read().
  virtual Result<std::string> read_piece(const wire::InvocationId&, wire::JournalRest& /*rest*/) {
    return fail(Code::invalid, "this journal is read whole");
  }

  // Proposes one record of these commands as the partition's leader.  Never parks.  Takes
  // them only when it succeeds.  Proposals of one invocation are appended in order; each
  // is answered by one Invoker::applied().
  // Errors: retry_later (full: the same again after a pause), fenced (leads no longer),
  // invalid (too large for the log).
  virtual Result<void> propose(const wire::InvocationId&, std::vector<wire::Command>&&) = 0;

  // Whether the invocation's partition stores the failures of attempts. It does not while a node
  // runs an earlier release.
  virtual bool records_failures(const wire::InvocationId&) { return false; }
  // Adds a failure to the invocation's history, if the log has capacity. Never parks, and is not
  // answered by Invoker::applied(). Precondition: records_failures().
  virtual bool record_failure(const wire::InvocationId&, wire::AttemptError) { return false; }

  // Whether the invocation's partition accepts an Enqueue.
  virtual bool has_lanes(const wire::InvocationId&) { return false; }
  // Like read_selected(), but the error is `full` if the journal or the state may be large.
  virtual Result<Replay> read_small(const wire::InvocationId&, const wire::SelectState&) {
    return fail(Code::full, "the size of this journal is unknown");
  }
};

class Schemas {
 public:
  virtual ~Schemas() = default;
  // The latest this node has seen; valid until the caller parks.
  virtual const wire::Schema& current() = 0;
  // Parks until current() includes every change that was made before this call.
  virtual Result<void> catch_up(Instant /*deadline*/) { return {}; }
  // Parks until current() has at least this version. Errors: timed_out; cancelled, also if the
  // schema never changes.
  virtual Result<void> reached(std::uint64_t /*version*/, Instant /*deadline*/) {
    return fail(Code::cancelled, "the schema never changes");
  }
  // Whether every node of the cluster knows scopes.
  virtual bool allows_scopes() const { return true; }
};

}  // namespace perdure::invoker
