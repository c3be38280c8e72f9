#include "sim/perdure/workloads/schedule_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "engine/base/number.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

constexpr RegularTicks background_ticks{.period = std::chrono::seconds(3)};
constexpr std::array<std::string_view, 2> background_overlaps = {"skip", "queue"};

// What follows "name": in compact JSON.
std::string_view schedule_member(std::string_view body, std::string_view name) {
  const std::string key = fmt::format("\"{}\":", name);
  const std::size_t at = body.find(key);
  CHECK(at != std::string_view::npos);
  return body.substr(at + key.size());
}

std::uint64_t schedule_number(std::string_view body, std::string_view name) {
  const std::string_view rest = schedule_member(body, name);
  return number_in(rest.substr(0, rest.find_first_of(",}"))).value();
}

}  // namespace

WallTime schedule_time_in(std::string_view text) {
  const auto part = [text](std::size_t at, std::size_t size) {
    return number_in<int>(text.substr(at, size)).value();
  };
  const std::chrono::sys_days day = std::chrono::year(part(0, 4)) / part(5, 2) / part(8, 2);
  return day + std::chrono::hours(part(11, 2)) + std::chrono::minutes(part(14, 2)) +
         std::chrono::seconds(part(17, 2)) + std::chrono::milliseconds(part(20, 3));
}

ScheduleStatus ScheduleStatus::of(std::string_view json) {
  ScheduleStatus status{
      .created_at = schedule_time_in(schedule_member(json, "created_at").substr(1)),
      .queued = schedule_number(json, "queued"),
      .started = schedule_number(json, "started"),
      .skipped = schedule_number(json, "skipped"),
      .missed = schedule_number(json, "missed"),
      .is_paused = schedule_member(json, "paused").starts_with("true"),
      .is_running = !schedule_member(json, "running").starts_with("[]")};
  const std::string_view next = schedule_member(json, "next_runs");
  if (!next.starts_with("[]")) status.next = schedule_time_in(next.substr(2));
  return status;
}

std::string RegularTicks::json_member() const {
  if (is_cron) return fmt::format(R"("cron":"*/{} * * * * *")", period.count());
  return fmt::format(R"("every":"{}s")", period.count());
}

WallTime RegularTicks::first(WallTime created_at) const {
  const auto whole = std::chrono::floor<std::chrono::seconds>(created_at);
  return (is_cron ? whole - whole.time_since_epoch() % period : whole) + period;
}

std::optional<Answered> ScheduleClient::attempt(std::string method, const std::string& path,
                                                std::string body) {
  const std::string& node = nodes_[world_.random.below("schedules.node", nodes_.size())];
  auto answer = ask(world_,
                    {.authority = node + ":9070",
                     .method = std::move(method),
                     .target = "/schedules/" + path,
                     .headers = {{"content-type", "application/json"}},
                     .body = std::move(body)},
                    world_.fibers.now() + std::chrono::seconds(3));
  if (!answer || answer->is_for_now()) return std::nullopt;
  return std::move(*answer);
}

std::optional<Answered> ScheduleClient::insist(const std::string& method, const std::string& path) {
  for (;;) {
    auto answer = attempt(method, path);
    if (answer || !wait(std::chrono::milliseconds(200))) return answer;
  }
}

bool ScheduleClient::wait(Duration span) {
  return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
}

void ScheduleClient::report(std::string check, const std::string& name, std::string_view why) {
  experiment_.report({.check = std::move(check),
                      .subject = "schedule",
                      .detail = fmt::format("the schedule {}: {}", name, why)});
}

bool ScheduleClient::audit(const std::string& name, const RegularTicks& ticks, bool must_exist) {
  std::optional<ScheduleStatus> before;
  Instant progress_owed_since = world_.fibers.now();
  while (const auto answer = insist("GET", name)) {
    if (answer->status != 200) {
      if (must_exist) report("schedule-lost", name, answer->body);
      return false;
    }
    const ScheduleStatus now = ScheduleStatus::of(answer->body);
    const auto decided =
        static_cast<std::int64_t>(now.started + now.queued + now.skipped + now.missed);
    if (now.next != ticks.first(now.created_at) + decided * ticks.period) {
      report("tick-miscounted", name, answer->body);
      return true;
    }
    // After a clock was ahead, the next tick may be many minutes away.
    const bool is_idle = !now.is_running && now.queued == 0 && *now.next > world_.clock.wall();
    if (is_idle || (before && now.started > before->started)) return true;
    if (is_saturated()) progress_owed_since = world_.fibers.now();
    if (world_.fibers.now() > progress_owed_since + std::chrono::seconds(100)) {
      report("schedule-stuck", name, answer->body);
      return true;
    }
    before = now;
    if (!wait(std::chrono::seconds(1))) break;
  }
  return false;
}

BackgroundSchedules::BackgroundSchedules(Experiment& experiment)
    : experiment_(experiment),
      is_enabled_(experiment.extra("limit.schedules",
                                   experiment.dice("schedules.share").below(4) == 0 ? 1 : 0) != 0) {
}

void BackgroundSchedules::start(const std::vector<std::string>& nodes) {
  if (!is_enabled_) return;
  ++running_;
  const auto create = [this, nodes](io::World& world) {
    ScheduleClient client(experiment_, world, nodes);
    for (const std::string_view overlap : background_overlaps) {
      const std::string name(overlap);
      const auto answer = client.attempt(
          "PUT", name,
          fmt::format(R"({{"target":"Echo/echo","input":"{0}","overlap":"{0}",{1}}})", overlap,
                      background_ticks.json_member()));
      if (answer && answer->status / 100 == 2) created_.push_back(name);
      if (!answer)
        settled_at_ = experiment_.universe().loop.now() + nanos(std::chrono::seconds(70));
    }
    --running_;
  };
  experiment_.universe().add_host({.name = "scheduler", .helper = true}).start(on_shard_0(create));
}

void BackgroundSchedules::finish(const std::vector<std::string>& nodes, bool is_restored) {
  if (!is_enabled_) return;
  ++running_;
  const auto audit = [this, nodes, is_restored](io::World& world) {
    ScheduleClient client(experiment_, world, nodes);
    while (running_ > 1 || experiment_.universe().loop.now() < settled_at_) {
      if (!client.wait(std::chrono::seconds(1))) return;
    }
    for (const std::string_view overlap : background_overlaps) {
      const std::string name(overlap);
      const bool must_exist = !is_restored && std::ranges::count(created_, name) > 0;
      if (client.audit(name, background_ticks, must_exist)) client.insist("DELETE", name);
    }
    --running_;
  };
  experiment_.universe()
      .add_host({.name = "schedule-auditor", .helper = true})
      .start(on_shard_0(audit));
}

}  // namespace perdure::sim
