// Drives timetable.h and decision.h from text.
//
//   next [zone=Europe/Berlin] [after=2027-01-01T00:00:00] [count=3] CRON...     prints ticks in UTC
//   put at=0 (every=1000 | CRON...) [overlap=skip] [catch_up=none]              times are in ms
//   decide now=2500 [starts=100] [queued=100]          prints the decision, and applies it
//   end                                                the running invocations end
//   pause at=0      resume at=0
#include <string>

#include "engine/schedule/callee.h"
#include "engine/schedule/decision.h"
#include "engine/schedule/zone_data.h"
#include "engine/wire/time_text.h"
#include "tests/support/script_fields.h"

namespace perdure::schedule {
namespace {

std::string text_of(const tests::Command& command, const std::string& field,
                    const std::string& otherwise = {}) {
  const auto found = command.fields.find(field);
  return found == command.fields.end() ? otherwise : found->second;
}

WallTime time_of(const tests::Command& command, const std::string& field) {
  return WallTime(std::chrono::milliseconds(tests::number(command, field)));
}

wire::ScheduleTiming timing_of(const tests::Command& command) {
  wire::ScheduleTiming timing{.every = time_of(command, "every").time_since_epoch(),
                              .timezone = text_of(command, "zone")};
  for (const std::string& word : command.words) timing.cron += word + " ";
  return timing;
}

template <class Policy>
Policy policy_of(const tests::Command& command, const std::string& field) {
  for (const Policy policy : {Policy{1}, Policy{2}}) {
    if (name_of(policy) == text_of(command, field)) return policy;
  }
  return Policy{0};
}

std::string without_version(std::string message) {
  const std::string_view version = embedded_zones_version();
  const std::size_t at = message.find(version);
  return at == std::string::npos ? message : message.replace(at, version.size(), "VERSION");
}

std::string next_ticks(const tests::Command& command) {
  const auto timetable = Timetable::of(timing_of(command), WallTime());
  if (!timetable) return without_version(timetable.error().detail) + "\n";
  const std::string after = text_of(command, "after", "2027-01-01T00:00:00");
  const auto part = [&after](std::size_t at) { return std::stoi(after.substr(at)); };
  std::optional<WallTime> tick =
      std::chrono::sys_days(std::chrono::year(part(0)) / part(5) / part(8)) +
      std::chrono::seconds(part(11) * 3600 + part(14) * 60 + part(17));
  std::string lines;
  for (std::uint64_t i = 0; i < tests::number(command, "count", 3) && tick; ++i) {
    tick = timetable->first_after(*tick);
    lines += (tick ? wire::instant_text(*tick, 0, "") : "never") + "\n";
  }
  return lines;
}

std::string times_line(const std::string& label, const std::vector<WallTime>& times) {
  std::string line;
  for (const WallTime time : times) line += " " + std::to_string(time.time_since_epoch().count());
  return line.empty() ? line : label + line + "\n";
}

std::string count_line(const std::string& label, std::uint64_t count) {
  return count == 0 ? "" : label + " " + std::to_string(count) + "\n";
}

class Driver {
 public:
  std::string operator()(const tests::Command& command) {
    if (command.verb == "next") return next_ticks(command);
    if (command.verb == "decide") return advance(command);
    if (command.verb == "put") {
      define(row_,
             {.timing = timing_of(command),
              .overlap = policy_of<wire::Overlap>(command, "overlap"),
              .catch_up = policy_of<wire::CatchUp>(command, "catch_up")},
             time_of(command, "at"));
    } else if (command.verb == "pause" || command.verb == "resume") {
      set_paused(row_, command.verb == "pause", time_of(command, "at"));
    } else if (command.verb == "end") {
      row_.running.clear();
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  std::string advance(const tests::Command& command) {
    const Decision decision = decide(
        row_, Timetable::of(row_.definition.timing, row_.anchor).value(), time_of(command, "now"),
        {.starts = tests::number(command, "starts", 100),
         .queued = tests::number(command, "queued", 100)});
    row_.cursor = decision.cursor;
    row_.queued = decision.queued;
    if (row_.definition.overlap != wire::Overlap::allow) {
      row_.running.resize(row_.running.size() + decision.starts.size());
    }
    return count_line("missed", decision.missed) + times_line("start", decision.starts) +
           count_line("skipped", decision.skipped) + times_line("queued", decision.queued) +
           (decision.is_behind ? "behind\n" : "") +
           (decision.wake_at ? times_line("wake", {*decision.wake_at}) : "");
  }

  wire::ScheduleRow row_;
};

}  // namespace
}  // namespace perdure::schedule

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::schedule::Driver());
}
