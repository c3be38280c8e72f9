#include "sim/cli/one_seed.h"

#include <iostream>

#include <fmt/format.h>

#include "sim/cli/report.h"
#include "sim/scenario_file.h"

namespace perdure::sim::cli {

Result<OneSeed> find_seed(const std::string& text, bool force) {
  if (!text.starts_with("S1-")) {
    TRY(plan, open_plan(text));
    if (!plan.seed)
      return fail(Code::invalid, text +
                                     " is a scenario without a seed; give a replay token from "
                                     "`run`, or a schedule from `expand` or `shrink`");
    const Token token = {.build = build_id(), .scenario = plan.name, .seed = *plan.seed};
    return OneSeed{.token = token, .plan = std::move(plan)};
  }
  TRY(token, Token::from_text(text));
  TRY(plan, open_plan(token.scenario));
  if (token.build != build_id() && !force) {
    return fail(Code::invalid, fmt::format("the token is from build {}, but this is build {}; use "
                                           "that build, or pass --force (the run may differ)",
                                           token.build, build_id()));
  }
  return OneSeed{.token = std::move(token), .plan = std::move(plan)};
}

std::string OneSeed::title() const {
  return fmt::format("{}: {}\nseed {}\n", plan.name, plan.story, token.seed);
}

Verdict OneSeed::run(Config config) const {
  config.seed = token.seed;
  return sim::run(plan, std::move(config));
}

int print_verdict(const trace::About& about) {
  std::cout << fmt::format(
      "setup: {}\n"
      "{} events, {:.3f} simulated seconds, digest {}\n",
      about.drawn, about.events, static_cast<double>(about.time) / 1e9, about.digest);
  if (about.passed()) {
    std::cout << "passed\n1 passed, 0 failed\n";
    return all_passed;
  }
  std::cout << fmt::format("failed: {} ({})\n{}\n0 passed, 1 failed\n", about.check, about.subject,
                           about.detail);
  if (about.check.starts_with("unknown.")) return inconclusive;
  return about.check.starts_with("harness.") ? harness_error : check_failed;
}

}  // namespace perdure::sim::cli
