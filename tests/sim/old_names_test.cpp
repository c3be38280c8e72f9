// Former subcommands, flags, scenario fields and C++ names mean the same as the current ones.
#include "sim/framework/old_names.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "sim/framework/cli/one_seed.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/scenario_file.h"
#include "sim/simulation_test.h"
#include "tests/sim/command_line.h"

namespace perdure::sim {
namespace {

TEST(OldNames, SubcommandAndFlagsStillWork) {
  const CommandResult exam = run_command_line(
      {"exam", "--check", "--source", ".", "--plants=tests/plants/P_dedup_by_name.txtpb"});
  EXPECT_EQ(exam.out, "1 mutants apply to the source\n1 passed, 0 failed\n") << exam.err;

  const CommandResult expand = run_command_line({"expand", "journal", "--mishaps"});
  EXPECT_TRUE(expand.out.contains("point_faults {")) << expand.err;
  EXPECT_EQ(expand.out, run_command_line({"expand", "journal", "--point-faults"}).out);

  EXPECT_EQ(current_arguments({"run", "--twins-one-in", "4"}),
            (std::vector<std::string>{"run", "--rerun-one-in", "4"}));
  EXPECT_EQ(run_command_line({"run", "--twins-one-in", "4", "--scenario", "list"}).exit_code, 0);
}

TEST(OldNames, BothNamesOfAFlagAreAnError) {
  const CommandResult both = run_command_line({"run", "--twins-one-in=4", "--rerun-one-in", "2"});
  EXPECT_EQ(both.exit_code, cli::bad_usage);
  EXPECT_EQ(both.err,
            "--twins-one-in is the former name of --rerun-one-in; give only --rerun-one-in\n");
}

std::string rewritten(const std::string& file) {
  const auto plan = plan_of_text("file", "seed: 1 " + file);
  return plan ? text_of_plan(*plan) : plan.error().detail;
}

TEST(OldNames, ScenarioFieldsAreReadAsTheCurrentOnes) {
  const std::string former = rewritten(R"(
    story: "d"
    workload { mix { verb: "nap" weight: 3 } }
    limit { name: "tour.sights" low: 2 high: 9 } limit { name: "tables_rot" value: 1 }
    weather { name: "split" value: 0.5 }
    nemesis { op { sigterm { host: "n1" patience_ms: 70 } } }
    nemesis { op { rolling_restart { hosts: "n1" patience_ms: 80 } } }
    mishaps { mishap { kind: "split" where: "n1>tourist2" ordinal: 4 } })");
  const std::string current = rewritten(R"(
    description: "d"
    workload { mix { operation: "nap" weight: 3 } }
    limit { name: "feature_workload.checks" low: 2 high: 9 }
    limit { name: "corrupt_tables" value: 1 }
    background_faults { name: "split" value: 0.5 }
    nemesis { op { sigterm { host: "n1" kill_after_ms: 70 } } }
    nemesis { op { rolling_restart { hosts: "n1" kill_after_ms: 80 } } }
    point_faults { fault { kind: "split" where: "n1>features2" ordinal: 4 } })");
  EXPECT_EQ(former, current);
  for (const char* expected :
       {"description: \"d\"", "operation: \"nap\"", "feature_workload.checks", "\"corrupt_tables\"",
        "background_faults {", "kill_after_ms: 70", "kill_after_ms: 80", "point_faults {",
        "n1>features2"}) {
    EXPECT_TRUE(current.contains(expected)) << expected << " in\n" << current;
  }
}

TEST(OldNames, BothNamesOfAScenarioFieldAreAnError) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"story", R"(story: "")"},
      {"weather", R"(weather { name: "split" } background_faults { name: "split" })"},
      {"mishaps", "mishaps {} point_faults {}"},
      {"verb", R"(workload { mix { verb: "add" operation: "add" } })"},
      {"patience_ms", "nemesis { op { sigterm { patience_ms: 1 kill_after_ms: 1 } } }"},
      {"tables_rot",
       R"(limit { name: "corrupt_tables" value: 1 } limit { name: "tables_rot" value: 1 })"},
  };
  for (const auto& [former, fields] : cases) {
    const std::string error = rewritten("description: \"d\" " + fields);
    EXPECT_TRUE(error.starts_with("file: '" + former + "' is the former name of '")) << error;
  }
}

TEST(OldNames, ATokenOfARenamedScenarioIsFound) {
  const auto seed = cli::find_seed("S1-00000000-log/slower_than_patience-7", /*force=*/true);
  ASSERT_TRUE(seed) << seed.error().detail;
  EXPECT_EQ(seed->plan.name, "log/disk_slower_than_timeouts");
  EXPECT_EQ(seed->token.seed, 7U);
}

TEST(OldNames, ARenamedHostIsFoundAndDrawsThePointFaultsOfItsFormerName) {
  Universe current({.seed = 5});
  Universe former({.seed = 5});
  const Host& host = current.add_host({.name = "features1", .helper = true});
  EXPECT_EQ(current.find_host("tourist1"), &host);
  for (int i = 0; i < 64; ++i) {
    EXPECT_EQ(current.mishaps.befalls(faults::Kind::split, "n1>features1", 0.5).has_value(),
              former.mishaps.befalls(faults::Kind::split, "n1>tourist1", 0.5).has_value());
  }
}

class ReportsTheEcho final : public SimulationTest {
 public:
  std::vector<sdk::Service> services() override {
    return {sdk::object("Echo").exclusive("seven", [](sdk::ObjectContext&) { return 7; })};
  }
  void client(Client& client, std::uint32_t /*number*/) override {
    answers_ += client.call("Echo/key/seven").body;
  }
  void check(Client& client) override { client.report("answers", "Echo", answers_); }

 private:
  std::string answers_;
};

TEST(OwnSimulation, CheckRunsAfterAllClients) {
  const Verdict verdict = simulation_test<ReportsTheEcho>("echo", "Echoes.").run({.seed = 1});
  EXPECT_EQ(verdict.finding.value_or(Finding{}).detail, "777");
}

}  // namespace
}  // namespace perdure::sim
