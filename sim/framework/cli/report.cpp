#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "sim/framework/cli/interruption.h"

namespace perdure::sim::cli {

namespace {

std::string escaped(std::string_view text) {
  std::string xml;
  for (const char c : text) {
    switch (c) {
      case '&': xml += "&amp;"; break;
      case '<': xml += "&lt;"; break;
      case '>': xml += "&gt;"; break;
      case '"': xml += "&quot;"; break;
      default: xml += static_cast<unsigned char>(c) < 0x20 && c != '\n' ? '?' : c;
    }
  }
  return xml;
}

std::string first_line(const std::string& text) { return text.substr(0, text.find('\n')); }

// Where twins part is told by all of it, and replaying one of them shows nothing.
std::string worth_printing(const SeedResult& result) {
  return result.outcome == Outcome::nondeterminism ? result.detail : first_line(result.detail);
}

void print_failure(const SeedResult& result) {
  std::cout << fmt::format("{}: {} ({}): {}\n  {}\n", name_of(result.outcome), result.check,
                           result.subject, worth_printing(result),
                           command_text({"replay", token_of(result).text()}))
            << std::flush;
}

// A program of Perdure::posix with a wrong argument would otherwise pass every check.
template <class Marks>
void print_failing_programs(const Marks& marks) {
  constexpr std::string_view prefix = "programs.failed.";
  for (const auto& [mark, failed] : marks) {
    if (!mark.starts_with(prefix)) continue;
    const std::string host = mark.substr(prefix.size());
    const std::uint64_t started = marks.at("programs.started." + host);
    if (failed * 100 < started * 98) continue;
    std::cout << fmt::format(
        "warning: {} of the {} programs on {} exited with an error; `trace` shows their output\n",
        failed, started, host);
  }
}

}  // namespace

std::string xml_escaped(std::string_view text) { return escaped(text); }

Token token_of(const SeedResult& result) {
  return Token::of_run(result.scenario + (result.branch.empty() ? "" : "@" + result.branch),
                       result.seed, result.digest);
}

ExitCode exit_code_of(const std::vector<SeedResult>& results) {
  const auto any = [&results](Outcome outcome) {
    return std::ranges::find(results, outcome, &SeedResult::outcome) != results.end();
  };
  if (any(Outcome::harness)) return harness_error;
  if (any(Outcome::nondeterminism)) return nondeterminism;
  if (any(Outcome::failed)) return check_failed;
  return any(Outcome::unknown) ? inconclusive : all_passed;
}

std::map<std::string, std::uint64_t> required_marks(const Plan& plan) {
  std::map<std::string, std::uint64_t> marks;
  for (const std::string& mark : plan.reaches) marks[mark] = 1;
  if (plan.seed) return marks;
  for (const Plan::Expected& expected : plan.expects) marks[expected.mark] = expected.hits_min;
  return marks;
}

std::set<std::string> trigger_marks(const Plan& plan) {
  std::set<std::string> marks;
  for (const faults::Misfortune& each : plan.misfortunes) {
    if (!each.on_mark.empty() && each.on_mark != faults::at_rest) marks.insert(each.on_mark);
    const auto* const crash = std::get_if<faults::CrashAtMark>(&each.fault);
    if (crash != nullptr && !crash->mark.empty()) marks.insert(crash->mark);
  }
  return marks;
}

Report::Report(Options options) : options_(std::move(options)) {
  if (!options_.json.empty()) json_.open(options_.json);
  if (!options_.junit.empty()) junit_.open(options_.junit);
}

bool Report::can_write() const { return write_error().empty(); }

std::string Report::write_error() const {
  std::error_code unknown;
  if (std::filesystem::is_regular_file(options_.json, unknown) &&
      std::filesystem::equivalent(options_.json, options_.junit, unknown))
    return "--json and --junit both name " + options_.json + "; give each a file of its own";
  const bool is_json_bad = !options_.json.empty() && !json_.good();
  if (!is_json_bad && (options_.junit.empty() || junit_.good())) return "";
  return "cannot write " + (is_json_bad ? options_.json : options_.junit) +
         "; check that its directory exists, is writable and has free space";
}

void Report::add(const SeedResult& result) {
  if (interruption() != 0) return;  // The signal may have killed its process.
  const bool passed = result.outcome == Outcome::passed;
  for (Sums* sums : {&all_, &by_scenario_[result.scenario]}) {
    ++(passed ? sums->passed : sums->failed);
    sums->events += result.events;
    sums->sim_ms += result.sim_ms;
    sums->wall_us += result.wall_us;
  }
  for (const auto& [mark, hits] : result.marks) {
    marks_[mark] += hits;
    if (constexpr std::string_view prefix = "sweep.wait_ms."; passed && mark.starts_with(prefix)) {
      std::uint64_t& longest = longest_waits_ms_[result.scenario][mark.substr(prefix.size())];
      longest = std::max(longest, hits);
    }
    if (!mark.starts_with("property.")) continue;
    ++properties_[mark].applicable;
    properties_[mark].evaluated += hits > 0 ? 1 : 0;
  }
  if (json_)
    json_ << to_json(result, passed || options_.recording_of ? "" : token_of(result).text())
          << '\n';
  if (!passed) {
    failures_.push_back(result);
    if (options_.recording_of) return;
    if (options_.progress) std::cerr << "\r\033[K";
    // The first of each kind in full, the others counted.
    if (++by_identity_[identity_of(result) + " in " + result.scenario] <= 3) {
      print_failure(result);
    } else if (options_.counts_branches) {
      std::cout << fmt::format("also {}: {}\n", result.check, token_of(result).text());
    }
  }
  if (options_.progress) print_progress(result);
}

bool Report::has_reached_all() const {
  return std::ranges::all_of(options_.marks, [this](const auto& required) {
    const auto found = marks_.find(required.first);
    return found != marks_.end() && found->second >= required.second;
  });
}

void Report::print_progress(const SeedResult& last) const {
  const bool of_many = last.scenario != options_.scenario;
  const std::string total = options_.counts_branches ? "" : fmt::format(" of {}", options_.seeds);
  std::cerr << fmt::format("\r\033[K{}{} {}, {} failed, {:.0f} simulated seconds{}",
                           all_.passed + all_.failed, total, units(), all_.failed,
                           static_cast<double>(all_.sim_ms) / 1000,
                           of_many ? "; last: " + last.scenario : "")
            << std::flush;
}

void Report::print_unfired_triggers() const {
  if (all_.passed == 0) return;  // A failure may have ended each run before the mark.
  for (const std::string& mark : options_.triggers) {
    if (marks_.contains("fired." + mark)) continue;
    std::cout << fmt::format(
        "warning: no fault was injected at the mark {}: {}\n", mark,
        marks_.contains(mark)
            ? "only a log event or probe triggers one, and `nth` counts from the start of the "
              "faults"
            : "nothing emitted it; check its spelling against `coverage` of a --json report");
  }
}

void Report::print_sums(double wall_seconds) const {
  for (const auto& [property, seeds] : properties_) {
    std::cout << fmt::format("{}: evaluated in {} of {} seeds\n", property, seeds.evaluated,
                             seeds.applicable);
  }
  for (const auto& [scenario, waits] : longest_waits_ms_) {
    std::string list;
    for (const auto& [check, wait] : waits)
      list += fmt::format("{}{} {} ms", list.empty() ? "" : ", ", check, wait);
    std::cout << fmt::format("{}: longest waits in passing branches: {}\n", scenario, list);
  }
  if (by_scenario_.size() > 1) {
    for (const auto& [scenario, sums] : by_scenario_) {
      std::cout << fmt::format("{}: {} {}, {} failed, {:.0f} simulated seconds in {:.1f} s\n",
                               scenario, sums.passed + sums.failed, units(), sums.failed,
                               static_cast<double>(sums.sim_ms) / 1000,
                               static_cast<double>(sums.wall_us) / 1e6);
    }
  }
  if (options_.counts_branches) {  // The events before a fork would count many times.
    std::cout << fmt::format("{} branches in {:.1f} s\n", all_.passed + all_.failed, wall_seconds);
    return;
  }
  std::cout << fmt::format("{}: {} events, {:.0f} simulated seconds in {:.1f} s, {:.0f} events/s\n",
                           options_.scenario, all_.events, static_cast<double>(all_.sim_ms) / 1000,
                           wall_seconds,
                           static_cast<double>(all_.events) / std::max(wall_seconds, 1e-3));
}

ExitCode Report::finish(double wall_seconds) {
  if (options_.progress) std::cerr << "\r\033[K";
  for (const auto& [identity, count] : by_identity_) {
    if (count > 3)
      std::cout << fmt::format("{}: {} {} failed; the first 3 are shown above\n", identity, count,
                               units());
  }
  std::vector<std::string> missed;
  for (const auto& [mark, hits_min] : options_.marks) {
    const auto found = marks_.find(mark);
    const std::uint64_t hits = found == marks_.end() ? 0 : found->second;
    if (hits >= hits_min || all_.passed + all_.failed == 0) continue;
    missed.push_back(mark);
    std::cout << fmt::format(
        "required mark {2} was reached {0} times, expected at least {1}; {3}run more seeds or "
        "adjust the scenario\n",
        hits, hits_min, mark, hits == 0 ? "check its spelling, " : "");
  }
  if (const auto history = properties_.find("property.linearizable");
      history != properties_.end() && history->second.evaluated == 0 && failures_.empty()) {
    std::cout << "no operation of any history succeeded, so the linearizability check says "
                 "nothing; see `trace` for why the clients fail\n";
    if (history->second.applicable > 1) missed.push_back(history->first);  // One may be unlucky.
  }
  print_unfired_triggers();
  print_failing_programs(marks_);
  print_sums(wall_seconds);
  if (interruption() != 0) std::cout << "interrupted: the rest did not run\n";
  for (const auto& [scenario, why] : skipped_) std::cout << scenario << ": " << why << "\n";
  std::cout << fmt::format("{} passed, {} failed\n", all_.passed, all_.failed) << std::flush;
  json_.flush();
  if (!options_.junit.empty()) write_junit();
  if (!can_write()) {
    std::cerr << write_error() << "\n";
    return harness_error;
  }
  if (!failures_.empty()) return exit_code_of(failures_);
  if (interruption() != 0) return interrupted;
  return missed.empty() ? all_passed : mark_missed;
}

void Report::write_junit() {
  junit_ << "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n";
  for (const auto& [scenario, sums] : by_scenario_) write_suite(junit_, scenario, sums);
  for (const auto& [scenario, why] : skipped_) {
    junit_ << fmt::format(
        "<testsuite name=\"{0}\" tests=\"1\" skipped=\"1\">\n<testcase classname=\"{0}\" "
        "name=\"the rest\"><skipped message=\"{1}\"/></testcase>\n</testsuite>\n",
        escaped(scenario), escaped(why));
  }
  junit_ << "</testsuites>\n" << std::flush;
}

// A case for each failed seed, and one for each hundred that passed.
void Report::write_suite(std::ostream& out, const std::string& scenario, const Sums& sums) const {
  const std::uint64_t folded = (sums.passed + 99) / 100;
  out << fmt::format(
      "<testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" errors=\"0\" time=\"{:.3f}\">\n"
      "<properties><property name=\"build\" value=\"{}\"/>"
      "<property name=\"commit\" value=\"{}\"/>"
      "<property name=\"seeds\" value=\"{}\"/>"
      "<property name=\"events\" value=\"{}\"/>"
      "<property name=\"simulated_seconds\" value=\"{}\"/></properties>\n",
      escaped(scenario), sums.failed + folded, sums.failed, static_cast<double>(sums.wall_us) / 1e6,
      build_id(), source_id(), sums.passed + sums.failed, sums.events, sums.sim_ms / 1000);
  for (const SeedResult& failure : failures_) {
    if (failure.scenario != scenario) continue;
    out << fmt::format(
        "<testcase classname=\"{}\" name=\"seed {}{}\"><failure type=\"{}\" message=\"{}\">"
        "{}\n{}\n{}\n</failure></testcase>\n",
        escaped(scenario), failure.seed,
        failure.branch.empty() ? "" : ", branch " + escaped(failure.branch), escaped(failure.check),
        escaped(failure.check + ": " + first_line(failure.detail)),
        escaped(command_text({"replay", options_.recording_of ? options_.recording_of(failure)
                                                              : token_of(failure).text()})),
        escaped(failure.drawn), escaped(failure.detail));
  }
  for (std::uint64_t i = 0; i < folded; ++i) {
    out << fmt::format("<testcase classname=\"{}\" name=\"passed seeds {} to {}\"/>\n",
                       escaped(scenario), i * 100 + 1, std::min(sums.passed, (i + 1) * 100));
  }
  out << "</testsuite>\n";
}

}  // namespace perdure::sim::cli
