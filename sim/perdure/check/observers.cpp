#include "sim/perdure/check/observers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/wire/service_protocol.h"

namespace perdure::sim {

void Journals::started(std::string_view invocation, std::string_view told) {
  if (many_lives_.contains(invocation)) return;
  const auto [known, fresh] = started_.emplace(invocation, told);
  if (!fresh && known->second != told) {
    report_({.check = "start-differs",
             .subject = "replay",
             .detail = fmt::format("{} was started with {}, and on a later attempt with {}",
                                   invocation, known->second, told)});
  }
}

void Journals::seeded(std::string_view invocation, std::uint64_t random_seed) {
  const auto [known, fresh] = seeds_.emplace(random_seed, invocation);
  if (fresh || known->second == invocation) return;
  report_({.check = "seeds-differ",
           .subject = "replay",
           .detail = fmt::format("invocations {} and {} have the same random seed, {}",
                                 known->second, invocation, random_seed)});
}

bool Journals::may_go_on(std::string_view token) {
  if (may_go_on_.contains(token)) return true;
  hesitated_.emplace(token);
  return false;
}

std::uint64_t Journals::attempts_at(std::string_view invocation) const {
  const auto found = paces_.find(invocation);
  return found == paces_.end() ? 0 : found->second.attempts;
}

Nanos Journals::last_pause(std::string_view invocation) const {
  const auto found = paces_.find(invocation);
  return found == paces_.end() ? 0 : found->second.last_pause;
}

void Journals::gave_up(std::string_view invocation) {
  if (now_) paces_[std::string(invocation)].gave_up_at = now_();
}

void Journals::check_pace(std::string_view invocation, std::string_view frames) {
  constexpr std::uint32_t attempts_most = 100;
  constexpr Nanos span = 1'000'000'000;
  Pace& pace = paces_[std::string(invocation)];
  ++pace.attempts;
  if (!now_) return;
  pace.last_pause = now_() - pace.gave_up_at;
  if (pace.bytes != frames.size() || now_() > pace.since + span) {
    pace.bytes = frames.size();
    pace.since = now_();
    pace.alike = 0;
  }
  if (++pace.alike != attempts_most) return;
  report_({.check = "busy-loop",
           .subject = "replay",
           .detail = fmt::format("{} was attempted {} times within {} ms without progress",
                                 invocation, pace.alike, (now_() - pace.since) / 1'000'000)});
}

void Journals::notified(std::string_view invocation, std::uint32_t replayed, std::uint32_t nth,
                        std::string_view frame) {
  if (other_ != nullptr) other_->notified(invocation, replayed, nth, frame);
}

void Journals::acknowledged(std::string_view invocation, std::uint32_t command) {
  if (other_ != nullptr) other_->acknowledged(invocation, command);
}

void Journals::replayed(std::string_view invocation, std::string_view frames) {
  if (other_ != nullptr) other_->replayed(invocation, frames);
  ++attempts_;
  check_pace(invocation, frames);
  if (many_lives_.contains(invocation)) return check_told_once(invocation, frames);
  std::string& longest = longest_[std::string(invocation)];
  const bool grew = frames.starts_with(longest);
  if (!grew && !std::string_view(longest).starts_with(frames)) {
    report_({.check = "journal-prefix",
             .subject = "replay",
             .detail = fmt::format("{}: the journal has {} bytes now and had {} before, and "
                                   "neither is a prefix of the other",
                                   invocation, frames.size(), longest.size())});
  }
  if (!grew) return;
  longest = frames;
  check_told_once(invocation, frames);
}

// What a handler was told stands: a second word on the same would be another truth.
void Journals::check_told_once(std::string_view invocation, std::string_view frames) {
  std::set<std::pair<std::size_t, std::uint32_t>> told;  // completion or signal, and its number
  while (const auto frame = wire::next_frame(frames)) {
    if (!wire::is_notification(frame->header.type)) continue;
    const auto notification = wire::decode<wire::Notification>(frame->payload);
    if (!notification) continue;
    const auto* completion = std::get_if<1>(&notification->id);
    const auto* signal = std::get_if<2>(&notification->id);
    if (completion == nullptr && (signal == nullptr || *signal == wire::cancel_signal)) continue;
    const std::uint32_t number = completion != nullptr ? *completion : *signal;
    if (told.emplace(notification->id.index(), number).second) continue;
    report_({.check = "journal-twice",
             .subject = "replay",
             .detail = fmt::format("{}: {} {} appears twice in the journal", invocation,
                                   completion != nullptr ? "completion" : "signal", number)});
  }
}

void Journals::mismatched(std::string_view invocation, std::string_view detail) {
  report_({.check = "journal-mismatch",
           .subject = "replay",
           .detail = fmt::format("{}: {}", invocation, detail)});
}

void Journals::ran(std::string_view, std::string_view) { ++runs_; }

void Journals::awakeable(std::string_view token, std::string_view id) {
  const auto [known, fresh] = awakeables_.emplace(token, id);
  if (!fresh && known->second != id) {
    report_({.check = "stable-answers",
             .subject = "awakeable",
             .detail = fmt::format("the awakeable of {} has two IDs, {} and {}", token,
                                   known->second, id)});
  }
}

void Journals::ended(std::string_view invocation) { over_.emplace(invocation); }

void Journals::began(std::string_view invocation, std::string_view service, std::string_view key,
                     std::string_view handler, bool exclusive) {
  const std::string place = fmt::format("{}/{}/{}", service, key, handler);
  const auto earliest = earliest_.find(place);
  if (earliest != earliest_.end() && now_ &&
      now_() + (allowance_ ? allowance_() : 0) < earliest->second) {
    report_({.check = "timer-early",
             .subject = "began",
             .detail = fmt::format("{} started {} ms too early", place,
                                   (earliest->second - now_()) / 1'000'000)});
  }
  if (lives_again_.contains(service)) many_lives_.emplace(invocation);
  if (!exclusive || over_.contains(invocation)) return;  // a late attempt at what is over
  const std::string object = fmt::format("{}/{}", service, key);
  if (not_exclusive_.contains(object)) return;
  std::string& holder = holders_[object];
  if (!holder.empty() && holder != invocation && !over_.contains(holder)) {
    report_({.check = "per-key-exclusion",
             .subject = std::string(service),
             .detail = fmt::format("{} started while {} held the lock of {}", invocation, holder,
                                   object)});
  }
  holder = invocation;
}

std::optional<std::string> Journals::awakeable_of(std::string_view token) const {
  const auto found = awakeables_.find(token);
  return found == awakeables_.end() ? std::nullopt : std::optional(found->second);
}

void Epochs::attach(Recorder& recorder) {
  recorder.observe([this](const TraceEvent& event) {
    if (event.name != "processor.leader.announced") return;
    const std::uint64_t partition = event.number("partition"), epoch = event.number("epoch");
    const std::string host(event.host);
    std::uint64_t& last = last_[{host, partition}];
    if (epoch <= last) {
      report_({.check = "epochs-grow",
               .subject = "partition",
               .detail = fmt::format(
                   "partition {} was led by {} in epoch {}, but a later leader has epoch {}",
                   partition, host, last, epoch)});
    }
    last = std::max(last, epoch);
    const auto [before, first] = announced_.emplace(std::pair(partition, epoch), host);
    if (!first) {
      report_({.check = "epoch-unique",
               .subject = "partition",
               .detail = fmt::format("partition {} has two leaders in epoch {}: {} and {}",
                                     partition, epoch, host, before->second)});
    }
    std::string& leader = leader_[partition];
    if (!leader.empty() && leader != host) ++moves_;
    leader = host;
  });
}

}  // namespace perdure::sim
