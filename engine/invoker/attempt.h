// engine/invoker/attempt.h
//
// One attempt at a handler, as a journey: read the journal, open the stream, converse,
// conclude.  attempt.cpp reads in that order.  Decisions are elsewhere: Conversation,
// Patience, RetryState.
//
//     run()      in a fiber of its own; reads what the handler says
//     pump       a second fiber while there is something to write, so that neither
//                direction waits for the other
//
// Its effects count as long as it stands in its Live: supersede() takes that away at
// once, and the fibers unwind behind it.  What it proposed before is still on its way,
// and is counted there (Live::outstanding): no successor begins before all is back.
//
// After run() said how it ended, a stream that had its last message is given a few
// seconds to end well (leave()); one that failed is reset.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/usage.h"
#include "engine/invoker/conversation.h"
#include "engine/invoker/failure_log.h"
#include "engine/invoker/handover.h"
#include "engine/invoker/live.h"
#include "engine/invoker/needs.h"
#include "engine/invoker/options.h"
#include "engine/invoker/patience.h"
#include "engine/invoker/request.h"
#include "engine/io/fibers.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/telemetry/attempt_observer.h"

namespace perdure::invoker {

// What all attempts of a shard share.
struct Shared {
  io::World& world;
  const Options& options;
  Journal& journal;
  Schemas& schemas;
  std::function<void()> was_read;               // its journal, by an attempt, once
  Usage<"invoker.held_bytes"> bytes_held = {};  // by all of them
  Shares shares{options};
  // Received from handlers, and not in the log yet.
  Usage<"invoker.incoming_bytes"> incoming_bytes = {};
  Usage<"invoker.handovers", std::map<PartitionId, Handover>> handovers = {};
  bool is_stopping = false;
  std::set<wire::DeploymentId> unreached = {};  // see Invoker::take_unreached()
  Backlogs backlogs{options.waiting_max};
  // The limit grows with each small journal, and starts again at 0 after a large one.
  std::size_t small_readers = 0, small_readers_allowed = 0;
  FailureLog failures{world};
};

struct Ended {};      // End, Pause or Fail is proposed: no more attempts
struct Suspended {};  // Suspend is proposed: apply decides
struct RetryAt {
  Instant at;
};
struct GivenUp {};     // this node leads no longer, or the invocation is gone
struct Superseded {};  // somebody took its Live away: there is nothing to conclude
using AttemptEnd = std::variant<Ended, Suspended, RetryAt, GivenUp, Superseded>;

class Attempt {
 public:
  Attempt(Shared&, Live&);  // in the fiber that will run it
  ~Attempt();
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  AttemptEnd run();  // afterwards it has no Live
  void leave();      // parks; the last call

  // --- from other fibers; none parks ---
  void stored(std::uint32_t index, std::string_view frames);
  void supersede();
  // False: nobody listens yet.
  bool ask_to_suspend();
  // The same if it was silent since `before` and only waits.  False: not this one.
  bool suspend_if_idle(Instant before);
  // Whether it has an open call, and has not been asked to suspend.
  bool waits_for_callee() const;
  // Makes the handler suspend after its running steps. Its timeouts stay as they are.
  void end_request() { close_request(); }
  // Null until the attempt has decided to call its handler.
  const wire::Target* target() const { return conversation_ ? &conversation_->target() : nullptr; }
  std::optional<wire::Future> awaiting() const {
    return conversation_ ? conversation_->awaiting() : std::nullopt;
  }

 private:
  ConversationEnd journey();  // meaningless once superseded, as are those it calls
  Result<Replay> read_journal();
  void note_size_of(const Result<Replay>&);
  bool must_hold(const wire::Target&);
  std::optional<AttemptFailure> look_for_deployment(const Replay&);
  std::optional<AttemptFailure> prepare(Replay&, const wire::Deployment&, OutgoingRequest&);
  std::string opening_message(Replay&) const;
  std::optional<AttemptFailure> open(OutgoingRequest);
  void suspect_deployment();  // see Invoker::take_unreached()
  Result<io::Response> await_response_head();
  ConversationEnd converse();
  AttemptEnd conclude(ConversationEnd);
  AttemptEnd conclude_failure(AttemptFailure);
  AttemptEnd retry_after(std::chrono::milliseconds delay);
  bool propose(std::vector<wire::Command>);

  template <class Ask>
  auto patiently(Ask ask) -> decltype(ask(Instant()));
  AttemptFailure lost(const Error&);
  void interrupt(AttemptFailure);

  void send(std::string bytes);
  void close_request();
  Result<void> learn_rest_of_journal(wire::JournalRest rest);
  void send_opening(std::string opening, const wire::JournalRest& rest);
  Result<void> write_piece(std::string piece);
  void pump();
  void charge(wire::DeploymentId);
  void account();
  void hold_incoming(std::uint64_t bytes);
  bool lacks_memory_for_incoming() const;
  Instant now() const;
  bool journaling() const { return live_ && live_->outstanding > 0; }

  Shared& shared_;
  Live* live_;  // null: superseded
  const wire::InvocationId id_;
  const io::FiberId fiber_;
  io::Group pumps_;
  telemetry::AttemptObserver observer_{shared_.options.telemetry};

  const bool reads_small_;

  // Known once the journal is read.
  std::string service_;
  wire::Target unstarted_target_;  // only if it fails before its conversation begins
  bool is_too_large_ = false;      // for a small reader
  std::uint32_t version_ = 0;
  bool is_on_canary_ = false;  // Its deployment has only a share of new invocations.
  bool is_serverless_ = false;
  bool has_slot_ = false;  // of flow control
  wire::ProtocolMode mode_ = wire::ProtocolMode::bidi_stream;
  wire::EffectiveOptions handler_options_;
  std::optional<Conversation> conversation_;
  std::optional<Patience> patience_;
  struct Early {
    std::uint32_t index;
    std::string frames;
  };
  std::vector<Early> early_;  // stored before the conversation began

  std::unique_ptr<io::HttpCall> call_;
  std::uint64_t replay_bytes_ = 0;  // until they are in outgoing_
  std::string outgoing_;
  std::uint64_t writing_bytes_ = 0;
  bool pumping_ = false;
  bool close_wanted_ = false, closed_ = false;  // the request's body
  bool answer_ended_ = false;
  bool ended_well_ = false;  // with a last message that is no Error
  bool lost_leadership_ = false;
  std::optional<AttemptFailure> interrupted_;
  std::uint64_t accounted_ = 0;
  std::uint64_t incoming_bytes_ = 0;           // its part of Shared::incoming_bytes
  std::optional<wire::DeploymentId> charged_;  // the share that holds `accounted_`
};

}  // namespace perdure::invoker
