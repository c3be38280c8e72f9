// sim/perdure/fakes/handlers/dialogue.h
//
// The handler's side of one attempt: the service protocol (versions 5 to 7) as calls
// that read like an SDK's context.
//
//     begin() ──► Start and the journal are read
//     get, set, run, sleep, call ...   replayed while the journal lasts, then live
//     output() ──► Output, End         or a failure
//
// A call that fails with `cancelled` means that this attempt is over (suspended, broken
// off, crashed on purpose): the handler returns, and says nothing more.  A call that
// fails with `conflict` is an answer that the handler may pass on: the invocation was
// cancelled, or the callee failed.
//
// Mischief is drawn at every live step: be slow, vanish, report an error, suspend
// although one could wait, say nonsense.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/wire/invocation.h"
#include "engine/wire/service_protocol.h"
#include "sim/perdure/fakes/handlers/watch.h"

namespace perdure::sim {

// Chances per live step of a handler.
struct Mischief {
  double vanish = 0;    // the stream breaks
  double error = 0;     // an ErrorMessage: retry me
  double nonsense = 0;  // a message that nobody may send
  double slow = 0;      // a pause of up to slow_most
  double suspend = 0;   // suspends where it could wait
  Duration slow_most = std::chrono::seconds(2);
  double ask_ack = 0;  // asks the server to acknowledge a command or the result of a run
};

class Dialogue {
 public:
  // Its runs' names end in `release`.
  Dialogue(io::World world, io::Exchange& exchange, const Mischief& mischief, HandlerWatch& watch,
           std::string_view release = "");

  Result<void> begin();
  const wire::StartMessage& start() const { return start_; }
  std::uint32_t version() const { return version_; }
  const std::string& input() const { return input_; }
  const std::string& release() const { return release_; }  // of the deployment
  std::string header(std::string_view name) const;         // empty: none

  Result<std::optional<std::string>> get(std::string_view key);
  Result<void> set(std::string_view key, std::string_view value);
  Result<void> clear(std::string_view key);
  // Of "!..." it becomes a failure.
  Result<std::string> run(std::string_view name, const std::function<std::string()>& closure);
  std::string drawn();  // another text each time: for runs to return
  Result<void> sleep(Duration);
  Result<std::string> call(std::string_view service, std::string_view handler, std::string_view key,
                           std::string_view parameter);
  // Needs version 7. An empty limit key is left out.
  Result<std::string> call_in_scope(std::string_view scope, std::string_view limit_key,
                                    std::string_view service, std::string_view handler,
                                    std::string_view parameter);
  Result<void> send(std::string_view service, std::string_view handler, std::string_view key,
                    std::string_view parameter);
  Result<void> send_later(std::string_view service, std::string_view handler, std::string_view key,
                          std::string_view parameter, Duration delay);
  // What came of an invocation, by its id or (of an unkeyed handler) by its idempotency key;
  // only_if_ready: empty when it has not ended.
  struct Named {
    std::string invocation, service, handler, idempotency_key;
  };
  Result<std::string> attach(const Named&, bool only_if_ready);
  Result<void> cancel(std::string_view invocation);
  struct Awakeable {
    std::string id;
    std::uint32_t signal;
  };
  Awakeable awakeable();
  Result<std::string> await(const Awakeable&);
  Result<void> complete_awakeable(std::string_view id, wire::Outcome result);
  Result<void> clear_all();
  Result<std::vector<std::string>> keys();
  // Of a workflow.  complete: false when somebody else was first; "!" makes it a failure.
  Result<std::string> promise(std::string_view name);
  Result<std::optional<std::string>> peek_promise(std::string_view name);
  Result<bool> complete_promise(std::string_view name, std::string_view value);
  // Begun now and awaited later.
  struct Awaited {
    std::uint32_t completion;
  };
  Result<Awaited> begin_call(std::string_view service, std::string_view handler,
                             std::string_view key, std::string_view parameter,
                             std::optional<std::string_view> idempotency_key = std::nullopt);
  Result<std::string> callee(Awaited call);  // how the invocation is called
  Result<Awaited> begin_sleep(Duration);
  Result<std::string> await(Awaited);
  Result<void> await_all(std::span<const Awaited>);
  // All of them and the other, or until one of them fails.
  Result<void> await_all_or_failure(std::span<const Awaited>, const Awakeable& other);
  // Until one of them succeeds, or all have failed.
  Result<void> await_success(std::span<const Awaited>);
  Result<void> await_first(Awaited, const Awakeable&);

  Result<void> output(std::string_view value);
  Result<void> output_failure(std::uint32_t code, std::string_view message);
  // This attempt ends with an error, as one does that may go better the next time.
  std::unexpected<Error> give_up(std::string_view why, std::optional<Duration> again_in = {});
  // It heard that it is cancelled, and goes on: what it awaits from now on is awaited anew.
  void shrug_off_cancel();
  // An End without an output, which nobody may say.
  Result<void> end_without_output();
  // Begins a run and waits for its result, which nobody else can give: nor may one say that.
  Result<void> suspend_on_own_run(std::string_view name);

  // These are for a handler that builds its own commands. dialogue_messages.h defines command().
  std::uint32_t new_completion() { return next_completion_++; }
  template <class Message>
  Result<bool> command(std::string_view what, wire::MessageType type, const Message& message);
  Result<void> send_command_later(wire::OneWayCallCommand message, Duration delay);
  // `future` has no nested ones. A named signal ends a suspension, but not the wait.
  Result<void> await_future(const wire::Future& future);
  bool has_stored_output() const {
    return replaying() && journal_.back().type == wire::MessageType::output_command;
  }

 private:
  struct Replayed {
    wire::MessageType type;
    std::string payload;
  };

  void take_frames();  // of what was received
  Result<void> await_tree(const wire::Future& tree, const std::function<bool()>& settled);
  Result<void> suspend_on(wire::Future tree);
  bool is_there(Awaited) const;
  bool has_failed(Awaited) const;
  void check_head() const;
  Result<void> receive();  // more bytes; notifications go to completions_ and signals_
  void sort(wire::FrameView frame);
  void receive_live(wire::FrameView frame);
  std::uint16_t flags_for(wire::MessageType type);
  Result<void> live_step();
  Result<void> flush();
  Result<void> suspend(std::optional<std::uint32_t> completion,
                       std::optional<std::uint32_t> signal);
  std::unexpected<Error> over(std::string why);
  // The next command of the journal, if it is not used up; must be one of these types.
  Result<std::optional<Replayed>> replay(std::string_view what,
                                         std::initializer_list<wire::MessageType> types);
  template <class Message>
  Result<void> emit(wire::MessageType type, const Message& message);
  Result<wire::NotificationResult> wait_for(std::optional<std::uint32_t> completion,
                                            std::optional<std::uint32_t> signal);
  Result<std::string> value_of(const wire::NotificationResult& result);
  bool chance(double probability);
  bool is_cancelled() const { return signals_.contains(wire::cancel_signal); }
  bool replaying() const { return !journal_.empty(); }

  io::World world_;
  io::Exchange& exchange_;
  const Mischief& mischief_;
  HandlerWatch& watch_;
  const std::string release_;
  std::uint32_t version_ = 6;
  wire::StartMessage start_;
  std::string input_;
  std::vector<wire::KeyValue> headers_;
  std::string received_, unsent_;
  bool input_ended_ = false, over_ = false;
  std::uint32_t entries_read_ = 0;
  std::string replayed_frames_;
  std::deque<Replayed> journal_;  // commands not yet met again
  std::map<std::uint32_t, wire::NotificationResult> completions_, signals_;
  // Results that follow a cancellation in the journal. No wait may see them first, or a replay
  // would go on where the first attempt was cancelled.
  std::map<std::uint32_t, wire::NotificationResult> late_completions_, late_signals_;
  std::map<std::string, std::string, std::less<>> state_;
  bool state_is_partial_ = true;
  std::map<std::string, bool, std::less<>> cleared_;  // known to be absent
  std::uint32_t commands_ = 0;                        // replayed or sent
  std::uint32_t notifications_ = 0;                   // received since the replay
  std::deque<std::uint32_t> unacknowledged_;          // commands that asked for an acknowledgement
  std::map<std::uint32_t, wire::NotificationResult> proposed_;  // results of runs
  std::uint32_t next_completion_ = 1;
  std::uint32_t next_signal_ = wire::first_awakeable_signal;
};

}  // namespace perdure::sim
