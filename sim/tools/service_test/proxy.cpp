#include "sim/tools/service_test/proxy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/segment_size.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

using wire::MessageType;

// Beyond so many entries, attempts stream and replays become rarer, so that the cost of an
// invocation grows only with the number of its steps.
constexpr std::uint32_t short_journal_max = 40;

double share_of_replays(const Invocation& invocation) {
  return static_cast<double>(short_journal_max) / std::max(invocation.entries, short_journal_max);
}

std::size_t count_commands(std::string_view frames) {
  return static_cast<std::size_t>(std::ranges::count_if(
      frames_in(frames),
      [](const wire::FrameView& frame) { return wire::is_command(frame.header.type); }));
}

}  // namespace

// Takes between `least` and `most` whole frames from `unread`, which it fills as needed.
Result<std::string> Proxy::read_frames(io::Exchange& exchange, std::string& unread,
                                       std::size_t least, std::size_t most, Instant deadline) {
  std::size_t count = 0, bytes = 0;
  while (true) {
    std::string_view rest = std::string_view(unread).substr(bytes);
    while (count < most && wire::next_frame(rest)) ++count;
    bytes = unread.size() - rest.size();
    if (count >= least) break;
    TRY(piece, exchange.read(deadline));
    if (piece.empty()) return fail(Code::not_found, "the request has ended");
    unread += piece;
  }
  std::string frames = unread.substr(0, bytes);
  unread.erase(0, bytes);
  return frames;
}

Proxy::Proxy(const Parts& parts, const ProxyOptions& options) : parts_(parts), options_(options) {
  // Repeats have the level debug.
  parts_.universe.recorder.observe_debug(
      "invoker.attempt.failed", [this](const TraceEvent& event) { see_failed_attempt(event); });
}

std::string Proxy::path_of(std::size_t deployment) {
  return deployment == 0 ? "" : fmt::format("/{}", deployment);
}

void Proxy::serve_manifest(io::Exchange& exchange) const {
  const auto deployments = parts_.services.deployments();
  std::size_t index = deployments.size() - 1;
  while (index > 0 && !exchange.request().target.starts_with(path_of(index) + "/")) --index;
  const io::Header type = {"content-type", "application/vnd.restate.endpointmanifest.v5+json"};
  exchange.respond({.headers = {type}}, deployments[index].cluster_manifest);
}

void Proxy::serve(io::World& world, io::Exchange& exchange) {
  if (exchange.request().method == "GET") return serve_manifest(exchange);
  std::string unread;
  const auto first = read_frames(exchange, unread, 1, 1, io::never);
  if (!first) return;
  auto start = wire::decode<wire::StartMessage>(frames_in(*first).front().payload);
  CHECK(start.has_value());
  auto journal =
      read_frames(exchange, unread, start->known_entries, start->known_entries, io::never);
  if (!journal) return;
  const Invocation* const invocation =
      parts_.invocations.find(*wire::InvocationId::from_bytes(start->id));
  if (invocation == nullptr) {
    return parts_.timeline.report({.check = "harness.request",
                                   .subject = "read",
                                   .detail = "service tests do not simulate follower reads"});
  }
  Progress& progress = progress_[invocation->number];
  Attempt attempt{
      .invocation = *invocation,
      .progress = progress,
      .world = world,
      .exchange = exchange,
      .start = std::move(*start),
      .journal = std::move(*journal),
      .unread = std::move(unread),
      .dice = parts_.universe.dice("endpoint.attempt", invocation->lineage + progress.attempts)};
  if (!admit(attempt)) return;
  ++open_;
  progress.relay = world.fibers.self();
  if (!respond_without_endpoint(attempt)) relay(attempt);
  progress.relay.reset();
  --open_;
  if (attempt.has_responded) exchange.finish();
}

// The cluster soon retries an attempt that is not admitted.
bool Proxy::admit(Attempt& attempt) {
  const Progress& progress = attempt.progress;
  const bool outdated = attempt.invocation.ended || attempt.start.known_entries < progress.entries;
  if (outdated || held_until(attempt.invocation) || over_limit_ || restart_due()) return false;
  if (progress.relay) attempt.world.fibers.cancel(*progress.relay);
  return !progress.relay;
}

bool Proxy::respond_without_endpoint(Attempt& attempt) {
  Progress& progress = attempt.progress;
  if (progress.killed) {
    write(attempt, frames_of_kill(attempt.journal, *progress.killed));
    return true;
  }
  if (count_commands(attempt.journal) != progress.commands) progress.kept_back.reset();
  if (!progress.kept_back) return false;
  if (fits_segments(*progress.kept_back)) deliver(attempt, *std::exchange(progress.kept_back, {}));
  return true;
}

void Proxy::count_step(Attempt& attempt) {
  const std::uint64_t steps_max =
      std::uint64_t{parts_.workload.steps_max} * (options_.sweep == Sweep::lose_results ? 2 : 1);
  if (attempt.progress.attempts >= steps_max || attempts_ >= 10 * steps_max) {
    over_limit_ = &attempt.invocation;
    return;
  }
  ++attempts_;
  ++attempt.progress.attempts;
  counted_attempts_ += counts_ ? 1 : 0;
  const bool was_upgraded = upgraded_;
  upgrade_if_due(false);
  if (upgraded_ != was_upgraded || restart_due()) cut_open_attempts(attempt.world.fibers);
  attempt.world.trace.event(io::Level::debug, attempt_mark);
  if (faults_ && options_.on_step) options_.on_step(attempt.invocation);
}

void Proxy::upgrade_if_due(bool workload_ended) {
  if (upgraded_ || options_.upgrade_at == 0) return;
  if (!workload_ended && counted_attempts_ < options_.upgrade_at) return;
  upgraded_ = true;
  parts_.timeline.add(EventKind::upgrade, nullptr, "the new version takes over");
}

bool Proxy::restart_due() const {
  return !restarted_ && options_.restart_at != 0 && counted_attempts_ >= options_.restart_at;
}

bool Proxy::is_upgraded(const Invocation& invocation) const {
  const Services& services = parts_.services;
  return upgraded_ &&
         services.deployment_index(invocation.target.service) == services.upgraded_deployment;
}

bool Proxy::can_stream(const Invocation& invocation) const {
  return parts_.services.deployment_of(invocation.target.service).streams;
}

// The caller's own attempt ends when it next waits for input.
void Proxy::cut_open_attempts(io::Fibers& fibers) {
  for (const auto& [number, progress] : progress_) {
    if (progress.relay && *progress.relay != fibers.self()) fibers.cancel(*progress.relay);
  }
}

AttemptRequest Proxy::first_request(const Attempt& attempt, std::string_view journal,
                                    std::uint32_t entries) {
  wire::StartMessage start = attempt.start;
  start.known_entries = entries;
  start.random_seed = parts_.universe.dice("endpoint.rand", attempt.invocation.lineage).next();
  attempt.progress.retries.describe_in(start);
  AttemptRequest request{
      .upgraded = is_upgraded(attempt.invocation),
      .handler = attempt.invocation.handler(),
      .headers = attempt.exchange.request().headers,
      .time = {.now = parts_.timeline.now()},
      .real_pause = attempt.progress.retries.real_pause(),
      .attempt = ++requests_,
      .replays = !parts_.services.is_session_object(attempt.invocation.target.service),
      .deployment = parts_.services.deployment_index(attempt.invocation.target.service)};
  wire::put_message(request.body, MessageType::start, start);
  request.body += journal;
  return request;
}

void Proxy::relay(Attempt& attempt) {
  Progress& progress = attempt.progress;
  const std::uint32_t entries = attempt.start.known_entries;
  count_step(attempt);
  if (over_limit_) return;
  if (entries > std::exchange(progress.entries, entries)) progress.rejections = 0;
  if (progress.attempts == 1) note_start(attempt);
  AttemptRequest& request = attempt.request = first_request(attempt, attempt.journal, entries);
  const bool chosen = attempt.dice.chance(faults_ ? options_.stream_chance : 0) ||
                      (entries > short_journal_max && options_.inactivity.count() > 0);
  const bool may_stream = !std::exchange(progress.was_broken, false) && parts_.workload.streaming;
  const bool streams =
      can_stream(attempt.invocation) && (!request.replays || (chosen && may_stream));
  request.ends_request = !streams;
  request.ends_late =
      can_stream(attempt.invocation) && may_stream && !stalling_.contains(request.handler);
  request.ticks_clock = progress.attempts == 1;
  parts_.universe.recorder.count(request_mark, 1);
  if (streams) parts_.universe.recorder.count(stream_mark, 1);
  for (const std::string& wait : std::exchange(progress.waits, {})) disturbed_[wait] = true;
  progress.commands = count_commands(attempt.journal);

  while (std::optional<Turn> turn = take_turn(attempt)) {
    if (!attempt.is_cut && !fits_segments(turn->frames)) {
      attempt.is_cut = true;
      if (!streams) progress.kept_back.emplace();
    }
    if (progress.kept_back) *progress.kept_back += std::exchange(turn->frames, {});
    const std::size_t commands = count_commands(turn->frames);
    progress.commands += commands;
    if ((streams || attempt.was_woken) && attempt.turns > 1 && commands > 0) count_step(attempt);
    attempt.slow_for += turn->closure.took;
    hold_back_result(attempt, turn->frames);
    deliver(attempt, turn->frames);
    progress.was_broken = turn->end == TurnEnd::broken && !request.aborts;
    if (progress.was_broken && !streams) stalling_.insert(request.handler);
    if (!stays_open(turn->end)) return;
    // A handler that is cut off suspends, after the closures that it has started have returned.
    if (attempt.is_cut) request.ends_request = true;
    if (turn->end == TurnEnd::slow) {
      await_closure(attempt, turn->closure.reads_input);
    } else if (turn->end == TurnEnd::busy) {
      ++busy_;
      attempt.world.fibers.park(attempt.world.fibers.now() + busy_poll, io::Heed::deadline_only);
      --busy_;
    } else if (!request.ends_request) {
      ++waiting_;
      await_input(attempt);
      --waiting_;
    }
  }
}

// Nothing if the endpoint or the replay has failed.
std::optional<Turn> Proxy::take_turn(Attempt& attempt) {
  AttemptRequest& request = attempt.request;
  note_input(attempt, request.body);
  request.time.now = parts_.timeline.now();
  request.overlaps = faults_ && !request.ends_request && !request.body.empty() &&
                     attempt.dice.chance(options_.overlap_chance);
  ++attempt.turns;
  Result<Turn> turn = parts_.responses.take_turn(request);
  request.body.clear();
  request.paced = request.real_pause = {};
  request.ticks_clock = false;
  if (!turn) {
    parts_.timeline.report(
        {.check = "harness.endpoint", .subject = request.handler, .detail = turn.error().detail});
    return std::nullopt;
  }
  const auto error = final_error(turn->frames);
  if (turn->end == TurnEnd::no_handler || (error && error->code == invoker::journal_mismatch)) {
    handle_mismatch(attempt, error);
    return std::nullopt;
  }
  return std::move(*turn);
}

// Prepares the next turn, which either passes on the cluster's messages or ends the request.
void Proxy::await_input(Attempt& attempt) {
  constexpr double early_suspension_chance = 0.1;
  constexpr std::chrono::milliseconds short_wait{50};
  AttemptRequest& request = attempt.request;
  const bool is_replaced = restart_due() || request.upgraded != is_upgraded(attempt.invocation);
  const bool suspends_early =
      faults_ && request.replays && options_.sweep == Sweep::none &&
      attempt.dice.chance(early_suspension_chance * share_of_replays(attempt.invocation));
  request.ends_request = is_replaced || suspends_early || over_limit_;
  if (request.ends_request) return;
  const auto inactivity =
      options_.inactivity * std::clamp(attempt.invocation.entries / short_journal_max, 1u, 10u);
  // A session object starts over after a suspension, so the server's own timeout applies to it.
  const Instant since = attempt.world.fibers.now();
  const Instant deadline = !request.replays      ? io::never
                           : attempt.sleeps_long ? since + std::min(short_wait, options_.inactivity)
                                                 : since + inactivity;
  auto frames = read_frames(attempt.exchange, attempt.unread, 1, SIZE_MAX, deadline);
  const Duration waited = attempt.world.fibers.now() - since;
  if (options_.paced && waited > 2 * short_wait) request.paced = waited;
  if (frames) {
    request.body = std::move(*frames);
    attempt.progress.entries = attempt.invocation.entries;
    return;
  }
  request.ends_request = true;
  attempt.is_cut = frames.error().code != Code::timed_out && frames.error().code != Code::not_found;
}

bool Proxy::fits_segments(std::string_view frames) {
  std::uint64_t largest = 0;
  for (const wire::FrameView& frame : frames_in(frames)) {
    if (frame.header.type == MessageType::error) continue;  // its stack trace is not delivered
    largest = std::max<std::uint64_t>(largest, frame.payload.size());
  }
  const std::uint64_t needed = segment_bytes_for(largest, frames.size());
  segment_bytes_needed_ = std::max(segment_bytes_needed_, needed);
  return needed <= segment_bytes_;
}

// Returns how many of the frames reach the cluster, if the connection breaks.
std::optional<std::size_t> Proxy::draw_cut(Attempt& attempt,
                                           const std::vector<wire::FrameView>& frames) {
  if (!faults_ || attempt.is_cut) return std::nullopt;
  const auto befalls = [&](double chance) {
    return parts_.universe.mishaps.befalls(faults::Kind::connection_reset,
                                           attempt.invocation.fault_site(), chance);
  };
  if (options_.sweep != Sweep::lose_results) {
    auto cut = befalls(options_.cut_chance * share_of_replays(attempt.invocation));
    return cut ? std::optional(cut->below(frames.size())) : std::nullopt;
  }
  // Each loss costs a replay, so those in a long loop are limited.
  Progress& progress = attempt.progress;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    const std::uint32_t id = completion_id_of(frames[i]);
    if (frames[i].header.type == MessageType::run_command)
      progress.steps[id] = printable(describe_command(frames[i]), 90);
    if (frames[i].header.type == MessageType::propose_run_completion &&
        !progress.runs.contains(id) && ++progress.swept[progress.steps[id]] <= short_journal_max) {
      return befalls(1) ? std::optional(i) : std::nullopt;
    }
  }
  return std::nullopt;
}

void Proxy::deliver(Attempt& attempt, std::string_view response) {
  const double final_replay_chance = options_.sweep == Sweep::replay_live ? 1 : 0.5;
  const std::vector<wire::FrameView> frames = frames_in(response);
  if (frames.empty()) return;
  const Invocation& invocation = attempt.invocation;
  const std::optional<std::size_t> cut = draw_cut(attempt, frames);
  std::size_t kept = attempt.is_cut ? 0 : cut.value_or(frames.size());
  // Only a replay checks the steps of a streaming attempt, and withholding its End causes one.
  if (kept == frames.size() && frames.back().header.type == MessageType::end && faults_ &&
      attempt.turns > 1 && attempt.request.replays && attempt.dice.chance(final_replay_chance)) {
    --kept;
  }
  std::string bytes, lost;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    const wire::FrameView& frame = frames[i];
    note_frame(attempt, frame, i < kept);
    if (i < kept && frame.header.type == MessageType::error) {
      bytes += handle_error(attempt, final_error(response).value_or(wire::ErrorMessage()));
    } else if (i < kept) {
      wire::put_frame(bytes, frame.header.type, frame.payload, frame.header.flags);
    } else if (frame.header.type == MessageType::propose_run_completion) {
      lost = step_of(invocation, completion_id_of(frame));
    }
  }
  if (cut) parts_.universe.recorder.count("endpoint.attempts_cut", 1);
  if (!lost.empty()) {
    parts_.timeline.add(EventKind::lost_result, &invocation,
                        "the connection breaks, and the result of " + lost + " is lost");
  } else if (cut) {
    parts_.timeline.add(EventKind::fault, &invocation,
                        "the connection breaks, so the handler is replayed");
  }
  if (!attempt.is_cut) write(attempt, bytes);
  if (cut) attempt.is_cut = true;
}

void Proxy::write(Attempt& attempt, std::string_view frames) {
  io::Fibers& fibers = attempt.world.fibers;
  attempt.is_cut = !fibers.sleep_until(fibers.now() + draw_latency(attempt));
  if (attempt.is_cut) return;
  ++writes_;
  if (!std::exchange(attempt.has_responded, true)) {
    const std::string& type = *io::find_header(attempt.exchange.request().headers, "accept");
    attempt.exchange.start({.headers = {{"content-type", type}}});
  }
  attempt.is_cut = !frames.empty() && !attempt.exchange.write(frames, io::never);
}

Duration Proxy::draw_latency(Attempt& attempt) {
  Nanos latency = attempt.dice.log_between(millisecond / 2, nanos(options_.latency_max));
  if (auto delay = parts_.universe.mishaps.befalls(faults::Kind::network_tail,
                                                   attempt.invocation.fault_site(),
                                                   faults_ ? options_.delay_chance : 0)) {
    const std::chrono::milliseconds span(delay->log_between(20, 1000));
    parts_.timeline.add(EventKind::fault, &attempt.invocation,
                        "its response is delayed by " + time_text(span));
    latency += nanos(span);
  }
  return Duration(latency);
}

}  // namespace perdure::sim::service_test
