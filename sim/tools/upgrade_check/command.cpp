#include "sim/tools/upgrade_check/command.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>

#include "engine/base/number.h"
#include "sim/framework/cli/extension.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/trace/story_file.h"
#include "sim/tools/service_test/campaign.h"
#include "sim/tools/service_test/endpoint_flags.h"
#include "sim/tools/service_test/progress_line.h"
#include "sim/tools/service_test/text.h"
#include "sim/tools/upgrade_check/findings.h"
#include "sim/tools/upgrade_check/sources.h"

namespace perdure::sim::upgrade_check {
namespace {

class CheckUpgradeCommand final : public cli::Verb {
 public:
  explicit CheckUpgradeCommand(CLI::App& command) : command_(command), flags_(command, "30s") {
    command
        .add_option("--from", from_,
                    "The admin API of a Perdure or Restate server, or saved journals")
        ->type_name("URL|PATH")
        ->required();
    command
        .add_option("--where", server_.condition,
                    "Only the invocations that meet this condition on sys_invocation")
        ->type_name("SQL");
    command
        .add_option("--completed", server_.completed_max,
                    "How many of the latest completed invocations to include")
        ->type_name("N")
        ->check(CLI::Range(0, 100'000))
        ->capture_default_str();
    command
        .add_option("--save", save_,
                    "Keep the journals in this folder; it also works without a service")
        ->type_name("DIR");
    command.add_option("--junit", junit_, "Write a JUnit XML report")->type_name("FILE");
    command.add_option("--json", json_, "Write one line of JSON for each invocation")
        ->type_name("FILE");
  }

  int run() override {
    const Result<int> code = check();
    progress_.clear();
    return code ? *code : service_test::report_error(code.error());
  }

 private:
  Result<int> check() {
    TRY(is_server, read_source());
    TRY_VOID(open_endpoint_and_files());
    const JournalSink sink = std::bind_front(&CheckUpgradeCommand::take, this);
    const Result<void> read =
        is_server ? read_from_server(server_, sink) : read_from_files(from_, sink);
    progress_.clear();
    std::cout << findings_.text() << std::flush;
    if (!read) return std::unexpected(read.error());
    if (!save_.empty())
      std::cout << fmt::format("saved {} in {}\n", service_test::counted(taken_, "journal"), save_);
    return endpoint_ ? give_verdict() : Result<int>(cli::all_passed);
  }

  // Returns whether it is a server.
  Result<bool> read_source() {
    std::error_code ignored;
    if (std::filesystem::exists(from_, ignored)) {
      if (command_.count("--where") + command_.count("--completed") == 0) return false;
      return fail(Code::invalid,
                  "--where and --completed apply only to a server, not to saved journals");
    }
    auto address = service_test::EndpointAddress::from_text(from_);
    if (!address || (!from_.contains(':') && !number_in(from_))) {
      return fail(
          Code::invalid,
          fmt::format(
              "--from '{}' is neither a path that exists nor a URL such as http://localhost:9070",
              from_));
    }
    server_.admin = std::move(*address);
    if (const char* const token = std::getenv("RESTATE_AUTH_TOKEN"))
      server_.token = CLI::detail::trim_copy(token);
    ::unsetenv("RESTATE_AUTH_TOKEN");  // The service under test has no business with that server.
    return true;
  }

  Result<void> open_endpoint_and_files() {
    ::signal(SIGPIPE, SIG_IGN);
    if (flags_.given() || save_.empty() || !junit_.empty() || !json_.empty()) {
      TRY(options, flags_.options());
      TRY(endpoint, service_test::Endpoint::open(options));
      endpoint_.emplace(std::move(endpoint));
      client_.emplace();
    }
    if (!junit_.empty()) TRY_VOID(trace::write_file(junit_, ""));  // to fail before the replays
    if (!json_.empty()) lines_.open(json_);
    if (!lines_) return fail(Code::failed, "cannot write " + json_);
    std::error_code error;
    if (!save_.empty() && std::filesystem::create_directories(save_, error)) {
      std::filesystem::permissions(save_, std::filesystem::perms::owner_all, error);
    }
    if (error)
      return fail(Code::failed, fmt::format("cannot create {}: {}", save_, error.message()));
    return {};
  }

  Result<void> take(const nlohmann::json& document, const std::string& origin, std::size_t total) {
    progress_.show(
        fmt::format("{} of {} journals, {} failed", taken_++, total, findings_.count(Fit::breaks)));
    const Result<StoredJournal> journal = read_journal(document);
    if (!journal)
      return fail(Code::invalid, fmt::format("cannot read {}: {}", origin, journal.error().detail));
    const std::string id = journal->id.text();
    if (!save_.empty())
      TRY_VOID(trace::write_file(fmt::format("{}/{}.json", save_, id), document.dump(1) + "\n"));
    if (!endpoint_) return {};
    const auto known = by_handler_.find(journal->handler_name());
    const Result<ReplayResult> result =
        known != by_handler_.end() ? known->second : replay_journal(*client_, *endpoint_, *journal);
    if (!result) {
      return fail(Code::failed, fmt::format("the endpoint failed to replay {} of {}: {}{}", id,
                                            journal->handler_name(), result.error().detail,
                                            endpoint_->process_report()));
    }
    if (result->holds_for_handler) by_handler_.emplace(journal->handler_name(), *result);
    findings_.add(*journal, *result);
    if (lines_.is_open()) lines_ << json_line(*journal, *result) << "\n";
    return {};
  }

  Result<int> give_verdict() {
    if (lines_.is_open() && !lines_.flush()) return fail(Code::failed, "cannot write " + json_);
    if (findings_.count(Fit::skipped) == taken_) {
      return fail(Code::failed, "there is no verdict, because " + from_ +
                                    " gave no journal that the service could replay");
    }
    const std::uint64_t failed = findings_.count(Fit::breaks),
                        unknown = findings_.count(Fit::inconclusive);
    if (unknown > 0) std::cout << unknown << " inconclusive\n";
    std::cout << fmt::format("{} passed, {} failed\n", findings_.count(Fit::compatible), failed);
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun_;
    if (!junit_.empty()) TRY_VOID(trace::write_file(junit_, findings_.junit(took.count())));
    return failed > 0 ? cli::check_failed : unknown > 0 ? cli::inconclusive : cli::all_passed;
  }

  CLI::App& command_;
  service_test::EndpointFlags flags_;
  std::string from_, save_, junit_, json_;
  ServerSource server_;

  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::optional<service_test::Endpoint> endpoint_;
  std::optional<service_test::HttpClient> client_;
  service_test::ProgressLine progress_;
  std::ofstream lines_;
  Findings findings_;
  std::map<std::string, ReplayResult> by_handler_;
  std::uint64_t taken_ = 0;
};

}  // namespace

void add_command() {
  cli::extension().verbs.push_back(
      {.name = "check-upgrade",
       .story = "Replay the journals of a server against new code.",
       .make = [](CLI::App& command) -> std::unique_ptr<cli::Verb> {
         return std::make_unique<CheckUpgradeCommand>(command);
       },
       .details =
           "It lists the invocations that would break if the new code took them over. No run\n"
           "closure executes, and the server is only queried. Code outside of closures does\n"
           "execute, as in any replay. RESTATE_AUTH_TOKEN may hold a token with the role 'admin'.",
       .examples = "  perdure-sim check-upgrade --from http://prod:9070 --run \"node new.js\"\n"
                   "  perdure-sim check-upgrade --from http://prod:9070 --save journals\n"
                   "  perdure-sim check-upgrade --from journals --endpoint http://127.0.0.1:9080"});
}

}  // namespace perdure::sim::upgrade_check
