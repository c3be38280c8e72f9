#include "sim/perdure/workloads/scripts/scheduled_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "engine/io/random.h"
#include "engine/wire/schedule.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/schedule_client.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

// A line of a tick log is a letter and the tick's time.
constexpr char tick_began = 'b';
constexpr char manual_began = 'm';
constexpr char tick_ended = 'e';

std::string tick_header(const sdk::Context& context, std::string_view name) {
  for (const auto& [key, value] : context.headers()) {
    if (key == name) return value;
  }
  return {};
}

// The input is the number of milliseconds for which the invocation sleeps.
void log_tick(sdk::Context& context, const sdk::Bytes& input) {
  const std::string name = tick_header(context, wire::schedule_name_header);
  const std::string time = tick_header(context, wire::schedule_time_header);
  const bool is_manual = !tick_header(context, wire::schedule_manual_header).empty();
  const auto add = [&](char letter) {
    context.object("TickLog", name).call<sdk::Bytes>("add", sdk::Bytes{letter + time}).await();
  };
  add(is_manual ? manual_began : tick_began);
  if (input.content != "0") context.sleep(std::chrono::milliseconds(std::stoll(input.content)));
  add(tick_ended);
}

std::vector<sdk::Service> tick_services() {
  const auto lines = [](sdk::SharedObjectContext& context) {
    return context.get<sdk::Bytes>("lines").value_or(sdk::Bytes{});
  };
  return {
      sdk::object("TickLog")
          .exclusive("add",
                     [lines](sdk::ObjectContext& context, const sdk::Bytes& line) {
                       context.set("lines",
                                   sdk::Bytes{lines(context).content + line.content + '\n'});
                       return sdk::Bytes{};
                     })
          .shared("get", lines),
      sdk::service("Ticked").handler(
          "tick", [](sdk::Context& context, const sdk::Bytes& input) { log_tick(context, input); }),
      // Without retention, the id of an ended invocation would not stop a second start.
      sdk::object("Forgetful")
          .with({.journal_retention = std::chrono::milliseconds(0)})
          .shared("tick", [](sdk::SharedObjectContext& context, const sdk::Bytes& input) {
            log_tick(context, input);
          })};
}

struct PlannedSchedule {
  std::string name, body;
  RegularTicks ticks;
  bool may_overlap = false, may_drop = false;
  bool is_operated = false;  // An operator pauses, resumes and triggers it.
  bool is_created = false;
};

struct TickLog {
  std::vector<WallTime> ticks;  // in the order in which they began
  std::uint64_t begun = 0, ended = 0;
  bool has_overlap = false;

  explicit TickLog(std::string_view lines) {
    for (; !lines.empty(); lines.remove_prefix(lines.find('\n') + 1)) {
      if (lines.front() == tick_began) {
        has_overlap = has_overlap || begun > ended;
        ticks.push_back(schedule_time_in(lines.substr(1)));
      }
      ++(lines.front() == tick_ended ? ended : begun);
    }
  }
};

class ScheduleOperators final : public SdkWorkload {
  void start() override {
    Dice dice = experiment().dice("schedules.plans");
    for (const std::string_view overlap : {"allow", "skip", "queue"}) {
      constexpr std::array<std::string_view, 4> catch_ups = {"all", "all", "latest", "none"};
      plan(dice, overlap, overlap == "allow" ? "all" : catch_ups.at(dice.below(4)));
    }
    plan(dice, "allow", dice.below(2) == 0 ? "latest" : "none");
    plan(dice, "allow", "latest");
    plans_.back().is_operated = true;
    for (PlannedSchedule& planned : plans_) {
      run_on("operator-" + planned.name,
             [this, &planned](io::World& world) { operate(world, planned); });
    }
  }

  void start_final_reads() override {
    for (const PlannedSchedule& planned : plans_) {
      run_on("reader-" + planned.name,
             [this, &planned](io::World& world) { judge(world, planned); });
    }
  }

  void plan(Dice& dice, std::string_view overlap, std::string_view catch_up) {
    const RegularTicks ticks{.period = std::chrono::seconds(2 + dice.below(5)),
                             .is_cron = dice.below(2) == 0};
    const std::string name = fmt::format("{}-{}-{}", overlap, catch_up, plans_.size());
    const std::string target = dice.below(2) == 0 ? "Ticked/tick" : "Forgetful/" + name + "/tick";
    const std::uint64_t sleep_ms = overlap == "allow" ? 0 : dice.below(6000);
    plans_.push_back(
        {.name = name,
         .body = fmt::format(
             R"({{"target":"{}",{},"overlap":"{}","catch_up":"{}","input":"{}","headers":{}}})",
             target, ticks.json_member(), overlap, catch_up, sleep_ms,
             R"({"content-type":"text/plain"})"),
         .ticks = ticks,
         .may_overlap = overlap == "allow",
         .may_drop = overlap == "skip" || catch_up != "all"});
  }

  ScheduleClient client_on(io::World& world) {
    std::vector<std::string> nodes;
    for (const Host* host : hosts()) nodes.push_back(host->name());
    return {experiment(), world, std::move(nodes)};
  }

  // A repeated PUT must not disturb the ticks. A cluster with an older node refuses it.
  void operate(io::World& world, PlannedSchedule& planned) {
    constexpr std::array<std::string_view, 4> actions = {"pause", "resume", "resume", "trigger"};
    ScheduleClient client = client_on(world);
    const Instant end = world.fibers.now() + std::chrono::seconds(30);
    do {
      const auto answer = client.attempt("PUT", planned.name, planned.body);
      if (answer && answer->status / 100 == 2) planned.is_created = true;
      if (answer && answer->status / 100 != 2 && !has_older_release()) {
        client.report("schedule-refused", planned.name, answer->body);
      }
      if (!planned.is_operated) continue;
      const std::string_view action = actions.at(world.random.below("schedules.action", 4));
      client.attempt("POST", fmt::format("{}/{}", planned.name, action));
    } while (pause(world, std::chrono::seconds(planned.is_created ? 6 : 1)) &&
             world.fibers.now() < end);
  }

  // A step of the clock makes hundreds of ticks due, and each may hold one of two slots for
  // seconds.
  bool has_saturated_node() const {
    return std::ranges::any_of(hosts(), [](Host* host) {
      return std::ranges::any_of(shards_on(*host), [](const ShardView& shard) {
        return shard.invoker() && shard.invoker()->is_saturated();
      });
    });
  }

  void judge(io::World& world, const PlannedSchedule& planned) {
    ScheduleClient client = client_on(world);
    client.is_saturated = [this] { return has_saturated_node(); };
    if (!planned.is_operated && !client.audit(planned.name, planned.ticks, planned.is_created)) {
      return;
    }
    Instant progress_owed_since = world.fibers.now();
    // A late request may resume or trigger the schedule, so the log is read between two statuses.
    while (const auto before = client.insist("POST", planned.name + "/pause")) {
      if (before->status != 200) return;
      if (has_saturated_node()) progress_owed_since = world.fibers.now();
      const auto lines = post(world, 8080, fmt::format("/TickLog/{}/get", planned.name));
      const auto after = client.insist("GET", planned.name);
      if (lines && after && after->body == before->body) {
        const ScheduleStatus status = ScheduleStatus::of(after->body);
        const TickLog log(*lines);
        const bool has_ended = log.ended >= status.started;
        if (has_ended && !status.is_running) return check_log(client, planned, status, log);
        if (world.fibers.now() > progress_owed_since + std::chrono::seconds(150)) {
          return client.report(has_ended ? "schedule-stuck" : "tick-lost", planned.name,
                               fmt::format("{} invocations ended: {}", log.ended, after->body));
        }
      }
      if (!client.wait(std::chrono::seconds(2))) return;
    }
  }

  static void check_log(ScheduleClient& client, const PlannedSchedule& planned,
                        const ScheduleStatus& status, const TickLog& log) {
    const std::set<WallTime> distinct(log.ticks.begin(), log.ticks.end());
    if (distinct.size() < log.ticks.size() || log.begun > status.started) {
      return client.report("tick-repeated", planned.name,
                           fmt::format("{} invocations began for {} ticks, and {} were reported",
                                       log.begun, distinct.size(), status.started));
    }
    if (!planned.may_overlap && (log.has_overlap || !std::ranges::is_sorted(log.ticks))) {
      return client.report("schedule-overlap", planned.name, "its ticks did not run in turn");
    }
    WallTime expected = planned.ticks.first(status.created_at);
    for (const WallTime tick : distinct) {
      const std::chrono::milliseconds gap = tick - expected;
      if (gap.count() < 0 || (gap % planned.ticks.period).count() != 0) {
        return client.report("tick-invented", planned.name,
                             fmt::format("a tick is {} ms after the expected one", gap.count()));
      }
      if (gap.count() > 0 && !planned.may_drop) {
        return client.report(
            "tick-lost", planned.name,
            fmt::format("{} ticks in a row are missing", gap / planned.ticks.period));
      }
      expected = tick + planned.ticks.period;
    }
  }

  std::vector<PlannedSchedule> plans_;
};

}  // namespace

Verdict scheduled_calls(const Config& config) {
  return ScheduleOperators().run(config, tick_services);
}

}  // namespace perdure::sim
