#include "engine/invoker/attempt.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/invoker/refusal_text.h"
#include "engine/invoker/revision.h"
#include "engine/invoker/versions.h"
#include "engine/io/clock.h"
#include "engine/io/delay_point.h"
#include "engine/io/memory.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/wire/traffic_split.h"

namespace perdure::invoker {
namespace {

std::optional<wire::OutputType> output_type_of(const wire::Target& target,
                                               const wire::Deployment& deployment) {
  const auto service = std::ranges::find(deployment.services, target.service, &wire::Service::name);
  if (service == deployment.services.end()) return std::nullopt;
  const wire::Handler* handler = wire::find_handler(*service, target.handler);
  if (!handler) return std::nullopt;
  return wire::OutputType{.content_type = handler->output.content_type,
                          .set_if_empty = handler->output.set_content_type_if_empty};
}

bool is_entry(const wire::Command& command) {
  return std::holds_alternative<wire::Entry>(command.body);
}

std::uint64_t bytes_in(const Replay& replay) {
  std::uint64_t bytes = replay.frames.size() + replay.encoded_state.size();
  for (const wire::KeyValue& row : replay.state) bytes += row.key.size() + row.value.size();
  return bytes;
}

constexpr std::size_t server_name_bytes_max = 100;
constexpr std::size_t unreached_deployments_max = 8;
constexpr Duration response_head_overdue_after = std::chrono::seconds(5);
constexpr std::chrono::milliseconds slot_kept_for_retry = std::chrono::seconds(1);
constexpr std::uint64_t some_state_bytes = 32;
constexpr std::uint64_t small_message_bytes = 64 << 10;
constexpr std::uint64_t tiny_replay_bytes = 2 << 10;  // Journal::read_small() surely accepts it.

// Gives checkpoints and responses time to free memory before more of a large message is read. The
// wait ends at `until`, because finishing the invocation may be what frees it.
void wait_while_memory_is_short(io::Memory* memory, io::Fibers& fibers, Instant until) {
  constexpr Duration pause = std::chrono::milliseconds(5);
  while (memory && memory->is_short() && fibers.now() < until) {
    if (!fibers.sleep_until(fibers.now() + pause)) return;
  }
}

}  // namespace

Attempt::Attempt(Shared& shared, Live& live)
    : shared_(shared),
      live_(&live),
      id_(live.id),
      fiber_(shared.world.fibers.self()),
      pumps_(shared.world.fibers),
      reads_small_(live.reads_small),
      handler_options_(shared.options.defaults),
      accounted_(shared.options.attempt_bytes) {
  live.last_start = shared.world.clock.wall();
  live.next_retry.reset();
  live.has_new_cancel = false;
  if (live.attempts < UINT32_MAX) ++live.attempts;
}

Attempt::~Attempt() {
  shared_.bytes_held -= accounted_;
  if (charged_) shared_.shares.change_bytes(*charged_, accounted_, 0);
}

AttemptEnd Attempt::run() {
  ConversationEnd outcome = journey();
  hold_incoming(0);
  AttemptEnd end = GivenUp();
  if (live_ && live_->is_held) {
    end = RetryAt{.at = io::never};
  } else if (live_ && is_too_large_) {
    PROBE("invoker.too_large_for_small_reader");
    --live_->attempts;
    end = RetryAt{.at = now()};
  } else if (live_ && !lost_leadership_) {
    end = conclude(std::move(outcome));
  }
  observer_.ended(!live_ || std::holds_alternative<GivenUp>(end) ? "interrupted"
                  : std::holds_alternative<Suspended>(end)       ? "suspended"
                                                                 : "ended");
  if (!live_) return Superseded();
  live_ = nullptr;
  return end;
}

// --- from the journal to the handler ---------------------------------------------------

ConversationEnd Attempt::journey() {
  Result<Replay> replay = read_journal();
  if (replay) {
    replay_bytes_ = bytes_in(*replay);
    service_ = replay->target.service;
  }
  note_size_of(replay);
  const wire::Deployment* deployment =
      replay && live_ ? deployment_for(*replay, shared_.schemas.current()) : nullptr;
  if (deployment) charge(deployment->id);
  account();
  shared_.was_read();
  if (!live_ || is_too_large_) return HandlerDone();
  if (!replay) {
    AttemptFailure why = lost(replay.error());
    why.counted = false;
    return why;
  }
  if (must_hold(replay->target)) return HandlerDone();
  observer_.begin(live_->partition, id_, *replay);
  if (shared_.world.trace.wants(io::Level::debug)) {
    shared_.world.trace.event(io::Level::debug, "invocation.attempted",
                              {{"invocation", id_.text()},
                               {"service", replay->target.service},
                               {"key", replay->target.key},
                               {"handler", replay->target.handler}});
  }
  has_slot_ = replay->has_slot;
  if (!deployment) {
    PROBE("invoker.deployment_unknown");
    unstarted_target_ = replay->target;
    if (std::optional<AttemptFailure> why = look_for_deployment(*replay)) return std::move(*why);
    if (must_hold(replay->target)) return HandlerDone();
    deployment = deployment_for(*replay, shared_.schemas.current());
    charge(deployment->id);
  }
  is_on_canary_ = wire::has_partial_share(*deployment);
  if (is_on_canary_) shared_.world.trace.count("invoker.canary_attempts");
  // What was stored since we began is kept aside, and follows what was read.
  const std::uint32_t known = early_.empty() ? live_->entries_known : early_.front().index;
  if (replay->entries < known) {
    return uncounted("", "the journal changed while it was being read");
  }
  OutgoingRequest request;
  if (std::optional<AttemptFailure> why = prepare(*replay, *deployment, request)) {
    unstarted_target_ = replay->target;
    return std::move(*why);
  }
  const wire::JournalRest rest = replay->rest;
  if (const Result<void> learned = learn_rest_of_journal(rest); !learned) {
    AttemptFailure why = lost(learned.error());
    why.counted = false;
    return why;
  }
  if (std::optional<AttemptFailure> why = open(std::move(request))) return std::move(*why);
  const bool read = shared_.world.trace.wants(io::Level::debug);
  shared_.world.trace.event(
      io::Level::debug, "invoker.attempt.started",
      {{"invocation", read ? id_.text() : std::string()}, {"entries", replay->entries}});
  std::string opening = opening_message(*replay);
  std::exchange(*replay, Replay());  // An assignment would keep the capacity of its strings.
  replay_bytes_ = 0;
  send_opening(std::move(opening), rest);
  for (Early& early : std::exchange(early_, {})) stored(early.index, early.frames);
  if (mode_ == wire::ProtocolMode::request_response) close_request();
  return converse();
}

// A handler may respond before it has received its whole journal, and the response is checked
// against all of it. So a long journal is read twice.
Result<void> Attempt::learn_rest_of_journal(wire::JournalRest rest) {
  while (rest.entries > 0) {
    const std::uint32_t before = rest.entries;
    TRY(piece, shared_.journal.read_piece(id_, rest));
    TRY_VOID(conversation_->opening(piece, before - rest.entries));
    if (!live_) return fail(Code::cancelled, "superseded");
    patience_->word(now());
  }
  return {};
}

bool Attempt::must_hold(const wire::Target& target) {
  const auto handover = shared_.handovers.find(live_->partition);
  live_->is_held = shared_.is_stopping ||
                   (handover != shared_.handovers.end() && handover->second.holds(target));
  if (live_->is_held) --live_->attempts;
  return live_->is_held;
}

Result<Replay> Attempt::read_journal() {
  const bool some = shared_.world.trace.rarely("invoker.some_state");  // it asks for the rest
  const std::uint64_t bytes_max = some ? some_state_bytes : shared_.options.state_bytes_max;
  const wire::SelectState select = [this, bytes_max](const Replay& replay) {
    const wire::Schema& schema = shared_.schemas.current();
    return Revision(replay.target, schema, deployment_for(replay, schema))
        .state(shared_.options.defaults.enable_lazy_state, bytes_max);
  };
  return reads_small_ ? shared_.journal.read_small(id_, select)
                      : shared_.journal.read_selected(id_, bytes_max, select);
}

void Attempt::note_size_of(const Result<Replay>& replay) {
  if (reads_small_) --shared_.small_readers;
  is_too_large_ = reads_small_ && !replay && replay.error().code == Code::full;
  std::size_t& allowed = shared_.small_readers_allowed;
  if (is_too_large_ || replay_bytes_ > small_message_bytes) {
    allowed = 0;
  } else if (replay && replay_bytes_ < tiny_replay_bytes) {
    allowed = std::min(allowed + 1, shared_.options.small_readers_max);
  }
}

// This shard's schema may lag. A missing deployment costs an attempt only once it is certain.
std::optional<AttemptFailure> Attempt::look_for_deployment(const Replay& replay) {
  const Result<void> current = shared_.schemas.catch_up(now() + shared_.options.connect);
  if (!live_) return uncounted("", "superseded");
  const wire::Schema& schema = shared_.schemas.current();
  if (deployment_for(replay, schema)) return std::nullopt;
  handler_options_ = live_->last_options
                         ? *live_->last_options
                         : Revision(replay.target, schema, nullptr).options(handler_options_);
  AttemptFailure why = not_started(
      "RT0011", replay.deployment
                    ? "the pinned deployment " + replay.deployment->text() + " is unknown"
                    : "no deployment serves '" + replay.target.service + "'");
  why.counted = current.has_value();
  return why;
}

// Everything that needs the schema, in one go: it may change whenever we park.
std::optional<AttemptFailure> Attempt::prepare(Replay& replay, const wire::Deployment& deployment,
                                               OutgoingRequest& request) {
  handler_options_ = Revision(replay.target, shared_.schemas.current(), &deployment)
                         .options(shared_.options.defaults);
  live_->last_options.reset();
  const std::optional<std::uint32_t> version =
      replay.deployment ? std::optional(replay.protocol_version)
                        : common_version(deployment, shared_.options.protocol_version_cap);
  if (!version || *version < oldest_version || *version > newest_version) {
    return not_started("RT0013",
                       "this server supports none of the service protocol versions of deployment " +
                           deployment.id.text());
  }
  version_ = *version;
  mode_ = handler_options_.inactivity_timeout.count() == 0 ? wire::ProtocolMode::request_response
                                                           : deployment.mode;
  live_->last_deployment = deployment.id;
  observer_.sends_to(deployment.id, deployment.uri);
  Result<OutgoingRequest> made = request_for({.id = id_,
                                              .target = replay.target,
                                              .deployment = deployment,
                                              .version = version_,
                                              .traceparent = replay.traceparent,
                                              .additional = shared_.options.additional_headers});
  if (!made)
    return not_started("RT0010", "deployment " + deployment.id.text() + ": " + made.error().detail);
  request = std::move(*made);
  std::optional<wire::Pin> pin;
  if (!replay.deployment) {
    pin = wire::Pin{.id = id_, .deployment = deployment.id, .protocol_version = version_};
  }
  const bool listens = mode_ == wire::ProtocolMode::bidi_stream;
  conversation_.emplace(ConversationSetup{.id = id_,
                                          .target = replay.target,
                                          .version = version_,
                                          .listens = listens,
                                          .pin = pin,
                                          .payload_max = shared_.options.message_bytes_max,
                                          .output_type = output_type_of(replay.target, deployment),
                                          .deployment = deployment.id});
  if (const auto known =
          conversation_->opening(replay.frames, replay.entries - replay.rest.entries);
      !known) {
    return uncounted("", known.error().detail);
  }
  patience_.emplace(Patience::Limits{.inactivity = handler_options_.inactivity_timeout,
                                     .abort = handler_options_.abort_timeout},
                    !listens, now());
  return std::nullopt;
}

std::optional<AttemptFailure> Attempt::open(OutgoingRequest request) {
  io::delay_point(shared_.world.trace, shared_.world.fibers, "delay.invoker_connect");
  is_serverless_ = static_cast<bool>(request.target.cloud);
  auto call = shared_.world.http.call(request.target, std::move(request.request),
                                      now() + shared_.options.connect);
  if (!call && live_) {
    suspect_deployment();
    AttemptFailure why = lost(call.error());
    why.message = "cannot reach " + request.target.authority + ": " + why.message;
    return why;
  }
  if (!live_) return uncounted("", "superseded");
  call_ = std::move(*call);
  patience_->word(now());
  return std::nullopt;
}

std::string Attempt::opening_message(Replay& replay) const {
  const bool keyed = replay.target.service_type != wire::ServiceType::service;
  wire::StartMessage start{.id = id_.bytes(),
                           .debug_id = id_.text(),
                           .known_entries = replay.entries,
                           .partial_state = !keyed || replay.state_is_partial,
                           .key = std::move(replay.target.key),
                           .retry_count_since_last_stored_entry = live_->retry.failures()};
  if (keyed) start.state_map = std::move(replay.state);
  const auto since = live_->retry.since_stored(now()).count();
  start.duration_since_last_stored_entry =
      static_cast<std::uint64_t>(std::max<std::int64_t>(since, 0));
  if (version_ >= 6) start.random_seed = replay.random_seed;
  if (version_ >= 7) {
    start.idempotency_key = std::move(replay.idempotency_key);
    if (!replay.target.scope.empty()) start.scope = replay.target.scope;
    if (!replay.target.limit_key.empty()) start.limit_key = replay.target.limit_key;
  }
  return wire::opening_frames(start, replay);
}

// --- the conversation ------------------------------------------------------------------

void Attempt::suspect_deployment() {
  if (live_ && !is_serverless_ && shared_.unreached.size() < unreached_deployments_max)
    shared_.unreached.insert(*live_->last_deployment);
}

// A pooled connection whose packets are dropped accepts requests, and only the silence shows it.
Result<io::Response> Attempt::await_response_head() {
  const Instant overdue = now() + response_head_overdue_after;
  Result<io::Response> head = patiently([this, overdue](Instant deadline) {
    if (now() < overdue && overdue < deadline) {
      Result<io::Response> early = call_->response(overdue);
      if (early || early.error().code != Code::timed_out || now() < overdue) return early;
      suspect_deployment();
    }
    return call_->response(deadline);
  });
  if (!head) suspect_deployment();
  return head;
}

ConversationEnd Attempt::converse() {
  const Result<io::Response> head = await_response_head();
  if (!live_) return HandlerDone();
  if (!head) return lost(head.error());
  if (const std::string* server = io::find_header(head->headers, "x-restate-server")) {
    live_->last_server = server->substr(0, server_name_bytes_max);
  }
  if (auto refused = judge(*head, version_, shared_.world.clock.wall())) {
    const wire::Deployment* const deployment =
        charged_ ? shared_.schemas.current().find_deployment(*charged_) : nullptr;
    refused->message += read_refusal_text(deployment, *head, *call_, now());
    return std::move(*refused);
  }
  constexpr Duration memory_wait_max = std::chrono::seconds(2);  // for one message
  Instant memory_wait_ends = io::never;
  while (true) {
    if (incoming_bytes_ > knob("invoker.small_message_bytes", small_message_bytes)) {
      memory_wait_ends = std::min(memory_wait_ends, now() + memory_wait_max);
      wait_while_memory_is_short(shared_.options.memory, shared_.world.fibers, memory_wait_ends);
    } else {
      memory_wait_ends = io::never;
    }
    Result<std::string> piece =
        patiently([this](Instant deadline) { return call_->read(deadline); });
    if (!live_) return HandlerDone();
    if (!piece) return lost(piece.error());
    answer_ended_ = piece->empty();
    hold_incoming(conversation_->bytes_held() + piece->size());
    if (lacks_memory_for_incoming()) {
      return uncounted("", "too many large messages arrive from handlers at once; raise --memory");
    }
    if (shared_.options.note_size) shared_.options.note_size(incoming_bytes_);
    const Surroundings around{.schema = shared_.schemas.current(),
                              .defaults = shared_.options.defaults,
                              .now = shared_.world.clock.wall(),
                              .random = shared_.world.random,
                              .allows_scopes = shared_.schemas.allows_scopes()};
    ConversationEffects effects = answer_ended_
                                      ? conversation_->closed()
                                      : conversation_->received(std::move(*piece), around);
    account();
    if (!effects.propose.empty() && !propose(std::move(effects.propose))) return HandlerDone();
    if (effects.end) return std::move(*effects.end);
    hold_incoming(conversation_->bytes_held());
  }
}

// Asks again as long as patience lasts.  Error `timed_out`: it is over.
template <class Ask>
auto Attempt::patiently(Ask ask) -> decltype(ask(Instant())) {
  while (true) {
    const Instant until = patience_->look_again(now());
    auto answer = ask(until);
    if (answer) patience_->word(now());
    if (answer || !live_ || answer.error().code != Code::timed_out) return answer;
    // Not our patience: the stream broke by a timeout of its own, and says so at once for ever.
    if (now() < until) return fail(Code::failed, answer.error().detail);
    switch (patience_->expired(now(), journaling())) {
      case Impatience::wait_on: break;
      case Impatience::ask_to_suspend: close_request(); break;
      case Impatience::give_up: return answer;
    }
  }
}

// Tries again while the log is full; the handler is not read meanwhile, which slows it down, too.
// An operator may ask for a pause between two tries, or take that back.  So each try looks at
// `to_pause`: a Suspend becomes a Pause, or one again, and a Pause that nobody wants any more is
// not proposed.  False: the attempt is over, and may not have proposed them.
bool Attempt::propose(std::vector<wire::Command> commands) {
  observer_.proposed(commands);
  Duration pause = shared_.options.propose_pause_min;
  const bool progress = std::ranges::any_of(commands, is_entry);
  const bool suspends = std::holds_alternative<wire::Suspend>(commands.back().body);
  const bool asked = std::holds_alternative<wire::Pause>(commands.back().body) && live_->to_pause;
  wire::Command other{.body = wire::Pause{.id = id_}};  // changes places with the Suspend
  while (live_) {
    if (asked && !live_->to_pause) return false;
    const bool pauses = std::holds_alternative<wire::Pause>(commands.back().body);
    if (suspends && pauses != live_->to_pause) std::swap(commands.back(), other);
    ++live_->outstanding;
    const Result<void> proposed = shared_.journal.propose(id_, std::move(commands));
    if (proposed && live_ && progress) live_->retry.progressed();
    if (proposed) return live_ != nullptr;
    if (!live_) return false;
    --live_->outstanding;
    const Code code = proposed.error().code;
    if (code == Code::fenced || code == Code::cancelled) {
      PROBE("invoker.proposal_fenced");
      lost_leadership_ = true;
      return false;
    }
    if (code == Code::invalid) {
      interrupted_ = failure("RT0003", proposed.error().detail);
      return false;
    }
    if (!shared_.world.fibers.sleep_until(now() + pause)) {
      lost_leadership_ = !interrupted_;
      return false;
    }
    pause = std::min(pause * 2, shared_.options.propose_pause_max);
  }
  return false;
}

void Attempt::stored(std::uint32_t index, std::string_view frames) {
  if (!call_) {
    PROBE("invoker.stored_before_connected");
    early_.push_back({.index = index, .frames = std::string(frames)});
    return;
  }
  Result<std::string> news = conversation_->stored(index, frames);
  if (!news) return interrupt(uncounted("", news.error().detail));
  if (!news->empty()) send(std::move(*news));
}

// --- how it ends -----------------------------------------------------------------------

AttemptEnd Attempt::conclude(ConversationEnd end) {
  if (interrupted_) end = *interrupted_;
  if (!std::holds_alternative<AttemptFailure>(end)) shared_.backlogs.note_success(service_);
  return match(
      end,
      [this](const HandlerDone&) -> AttemptEnd {
        ended_well_ = true;
        close_request();
        return Ended();
      },
      [this](const HandlerSuspended&) -> AttemptEnd {
        ended_well_ = true;
        close_request();
        return live_->to_pause ? AttemptEnd(Ended()) : Suspended();
      },
      [this](const AttemptFailure& why) -> AttemptEnd { return conclude_failure(why); });
}

// Only callers are told the whole message, when there is no other attempt.
AttemptEnd Attempt::conclude_failure(AttemptFailure why) {
  wire::Failure told{.code = why.code, .message = why.message};
  why.shorten();
  if (!live_->last_failure || !why.repeats(*live_->last_failure))
    live_->is_failure_recorded = false;
  live_->last_failure = why;
  shared_.world.trace.count("invoker.failures");
  if (is_on_canary_) shared_.world.trace.count("invoker.canary_failures");
  observer_.failed(why.restate_code, why.message, why.stacktrace);
  shared_.failures.attempt_failed(id_, conversation_ ? conversation_->target() : unstarted_target_,
                                  why.restate_code, why.text());
  if (shared_.world.trace.wants(io::Level::debug)) {  // `perdure dev` prints it without the stack.
    shared_.world.trace.event(
        io::Level::debug, "invocation.failed_attempt",
        {{"invocation", id_.text()}, {"code", why.restate_code}, {"why", why.message}});
  }
  std::vector<wire::Command> last(1);
  const RetryDecision decision =
      live_->to_pause ? PauseNow() : live_->retry.failed(why, handler_options_);
  const bool has_history = shared_.journal.records_failures(id_);
  // A pause is an event of its own, which includes the failure.
  if (has_history && !live_->is_failure_recorded && !std::holds_alternative<PauseNow>(decision)) {
    live_->is_failure_recorded = shared_.journal.record_failure(id_, why.as_error());
  }
  if (const auto* again = std::get_if<RetryAfter>(&decision)) {
    const std::chrono::milliseconds delay =
        why.next_retry_delay ? again->delay : with_jitter(again->delay, shared_.world.random);
    if (charged_) live_->last_options = std::make_unique<wire::EffectiveOptions>(handler_options_);
    live_->next_retry = shared_.world.clock.wall() + delay;
    return retry_after(delay);
  }
  if (std::holds_alternative<PauseNow>(decision)) {
    told.message = why.message;
    last.front().body = wire::Pause{.id = id_, .last_failure = std::move(told)};
    if (has_history) std::get<wire::Pause>(last.front().body).error = why.as_error();
  } else {
    last.front().body =
        wire::Fail{.id = id_, .failure = std::move(told), .stacktrace = why.stacktrace};
  }
  if (propose(std::move(last))) return Ended();
  if (!live_ || lost_leadership_) return GivenUp();
  // Either it was interrupted and could not wait for room in the log: then the next attempt fails
  // in the same way.  Or nobody wants the pause any more: then the handler is tried again.
  return RetryAt{.at = now() + shared_.options.propose_pause_max};
}

// The count of failures is only in memory, so an invocation leaves memory only after its first.
AttemptEnd Attempt::retry_after(std::chrono::milliseconds delay) {
  const bool leaves_memory = live_->attempts <= 1 &&
                             !shared_.backlogs.has_place_for_retry(service_) &&
                             shared_.journal.has_lanes(id_);
  if (leaves_memory) {
    delay = std::max(delay, std::chrono::ceil<std::chrono::milliseconds>(
                                shared_.backlogs.delay_retry(service_, now())));
    live_->next_retry = shared_.world.clock.wall() + delay;
  }
  bool is_in_lane = false;
  if (leaves_memory || (has_slot_ && delay >= slot_kept_for_retry)) {
    std::vector<wire::Command> commands(1);
    commands.front().body = wire::Enqueue{.id = id_, .retry_at = live_->next_retry};
    is_in_lane = propose(std::move(commands));
    if (!is_in_lane && (!live_ || lost_leadership_)) return GivenUp();
  }
  PROBE_IF(leaves_memory && is_in_lane, "invoker.retry_waits_on_disk");
  if (leaves_memory && is_in_lane) return Ended();
  if (!service_.empty()) shared_.backlogs.join(live_->backlog, service_, Backlogs::Kind::retrying);
  return RetryAt{.at = is_in_lane ? io::never : now() + delay};  // The dispatcher ends that wait.
}

// Why we could not go on; what came from outside, as a failure of the attempt.
AttemptFailure Attempt::lost(const Error& error) {
  if (interrupted_) return *interrupted_;
  switch (error.code) {
    case Code::fenced:
    case Code::not_found:
    case Code::cancelled: lost_leadership_ = true; break;
    case Code::timed_out:
      return call_ ? failure("RT0001", "the handler sent no message within the abort timeout")
                   : failure("RT0010", error.detail);
    case Code::retry_later: {
      AttemptFailure unsent = uncounted("", error.detail);
      if (call_) unsent.excuse = call_->displaced() ? Excuse::displaced : Excuse::refused;
      return unsent;
    }
    default: break;
  }
  return call_ ? failure("RT0010", "the stream to the handler failed: " + error.detail)
               : failure("RT0010", error.detail);
}

// Something other than the handler ends it: its parks return, and `why` stands.
void Attempt::interrupt(AttemptFailure why) {
  if (!interrupted_) interrupted_ = std::move(why);
  shared_.world.fibers.cancel(fiber_);
}

void Attempt::supersede() {
  live_ = nullptr;
  shared_.world.fibers.cancel(fiber_);
}

bool Attempt::suspend_if_idle(Instant before) {
  if (!call_ || !patience_ || patience_->closing() || journaling()) return false;
  if (patience_->last_word() > before || conversation_->runs_a_step()) return false;
  return ask_to_suspend();
}

bool Attempt::waits_for_callee() const {
  return call_ && patience_ && !patience_->closing() && conversation_->has_open_call();
}

bool Attempt::ask_to_suspend() {
  if (!call_) return false;
  if (!patience_->closing()) patience_->ask_to_suspend(now());
  close_request();
  return true;
}

void Attempt::leave() {
  if (ended_well_ && !answer_ended_) {
    const Instant deadline = now() + shared_.options.drain;
    Result<std::string> rest;
    do {
      rest = call_->read(deadline);
    } while (rest && !rest->empty());
  }
  pumps_.stop();
  call_.reset();
}

// --- what goes out ---------------------------------------------------------------------

// The rest of the journal is read as fast as the handler takes it. New entries wait behind it.
void Attempt::send_opening(std::string opening, const wire::JournalRest& rest) {
  if (rest.entries == 0) return send(std::move(opening));
  PROBE("invoker.journal_sent_in_pieces");
  pumping_ = true;
  writing_bytes_ = opening.size();
  const auto write_all = [this](std::string piece, wire::JournalRest unread) {
    while (write_piece(std::move(piece))) {
      if (unread.entries == 0) return pump();
      Result<std::string> next = shared_.journal.read_piece(id_, unread);
      if (!next && !pumps_.cancelled()) interrupt(uncounted("", next.error().detail));
      if (!next) return;
      piece = std::move(*next);
    }
  };
  pumps_.start("attempt.write", [write_all, opening = std::move(opening), rest]() mutable {
    write_all(std::move(opening), rest);
  });
}

void Attempt::send(std::string bytes) {
  if (close_wanted_) return;
  patience_->word(now());
  if (!pumping_ && outgoing_.empty() && bytes.size() <= call_->write_capacity()) {
    (void)call_->write_owned(std::move(bytes), io::never);  // The reading side reports errors.
    return account();
  }
  if (outgoing_.empty()) {
    outgoing_ = std::move(bytes);
  } else {
    outgoing_.append(bytes);
  }
  account();
  if (writing_bytes_ > 0 && outgoing_.size() > shared_.options.unsent_bytes_max) {
    interrupt(failure("RT0010", "the handler is not reading its request stream"));
  } else if (!pumping_) {
    pumping_ = true;
    pumps_.start("attempt.write", [this] { pump(); });
  }
}

// The end of the request's body: behind everything that is to be sent.
void Attempt::close_request() {
  if (close_wanted_ || !call_) return;
  close_wanted_ = true;
  conversation_->stop_listening();
  if (pumping_) return;
  closed_ = true;
  call_->finish();
}

Result<void> Attempt::write_piece(std::string piece) {
  writing_bytes_ = piece.size();
  account();
  // There is no deadline, because the reader's timeout also ends this write.
  Result<void> written = call_->write_owned(std::move(piece), io::never);
  writing_bytes_ = 0;
  account();
  if (written) patience_->word(now());
  return written;
}

void Attempt::pump() {
  while (!outgoing_.empty()) {
    if (!write_piece(std::exchange(outgoing_, {}))) {  // the reading side hears why
      pumping_ = false;
      return;
    }
  }
  pumping_ = false;
  if (!close_wanted_ || closed_) return;
  closed_ = true;
  call_->finish();
}

void Attempt::charge(wire::DeploymentId deployment) {
  CHECK(!charged_);
  charged_ = deployment;
  shared_.shares.assign(live_->share, deployment);
  shared_.shares.change_bytes(deployment, 0, accounted_);
}

void Attempt::account() {
  const std::uint64_t held = shared_.options.attempt_bytes + replay_bytes_ + outgoing_.size() +
                             writing_bytes_ + (conversation_ ? conversation_->bytes_held() : 0);
  if (held == accounted_) return;
  if (charged_) shared_.shares.change_bytes(*charged_, accounted_, held);
  shared_.bytes_held += held;
  shared_.bytes_held -= accounted_;
  accounted_ = held;
}

void Attempt::hold_incoming(std::uint64_t bytes) {
  shared_.incoming_bytes += bytes;
  shared_.incoming_bytes -= std::exchange(incoming_bytes_, bytes);
}

// Its own bytes do not count, so one attempt always gets through.
bool Attempt::lacks_memory_for_incoming() const {
  return incoming_bytes_ > knob("invoker.small_message_bytes", small_message_bytes) &&
         shared_.incoming_bytes - incoming_bytes_ > shared_.options.incoming_bytes_max;
}

Instant Attempt::now() const { return shared_.world.clock.steady(); }

}  // namespace perdure::invoker
