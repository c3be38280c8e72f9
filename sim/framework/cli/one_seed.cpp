#include "sim/framework/cli/one_seed.h"

#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/report.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/scenario_texts.h"
#include "sim/framework/system.h"

namespace perdure::sim::cli {

Result<OneSeed> find_seed(const std::string& text, bool force) {
  if (!Token::looks_like_one(text)) {
    TRY(plan, open_plan(text));
    if (!plan.seed)
      return fail(Code::invalid, text +
                                     " is a scenario without a seed; give a replay token from "
                                     "`run`, or a schedule from `expand` or `shrink`");
    const Token token = Token::of_run(plan.name, *plan.seed, "");
    return OneSeed{.token = token, .plan = std::move(plan)};
  }
  TRY(token, Token::from_text(text));
  if (!force) TRY_VOID(check_source(token, source_id()));
  TRY(plan, open_plan(token.scenario));
  return OneSeed{.token = std::move(token), .plan = std::move(plan)};
}

std::string OneSeed::title() const {
  return fmt::format("{}: {}\nseed {}\n", plan.name, plan.story, token.seed);
}

Verdict OneSeed::run(Config config) const {
  config.seed = token.seed;
  return sim::run(plan, std::move(config));
}

Comparison compare_with_token(const Token& token, std::string_view digest, std::string_view source,
                              bool is_compiled_in) {
  if (token.digest.empty()) return {};
  if (digest.starts_with(token.digest)) {
    return {.text = "this run is identical to the one that printed the token\n"};
  }
  if (token.source == source && !token.libraries.empty() && token.libraries != libraries_id()) {
    return {.text = fmt::format(
                "this run differs from the one that printed the token: that program was built with "
                "other versions of its libraries. This one has {}. To repeat the run, use that "
                "program, or build on the same system\n",
                system_under_test().libraries)};
  }
  std::string_view why = "the same commit must give the same run, so this is nondeterminism";
  const bool same_code = token.source == source && is_exact(source);
  if (source == token.source && scenario_texts().empty()) {  // not Perdure's own simulator
    why = "the program has changed since then, or it is not deterministic";
  } else if (!same_code) {
    why = is_exact(token.source) && is_exact(source)
              ? "this program is from another commit"
              : "one of the two programs was built from a modified tree, or without git";
  } else if (!is_compiled_in) {
    why = "the scenario is not part of that commit, and may have changed";
  }
  return {.text = fmt::format("this run differs from the one that printed the token: {}\n", why),
          .is_nondeterminism = same_code && is_compiled_in};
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
  std::cout << fmt::format("failed: {} ({})\n{}\n{}{}0 passed, 1 failed\n", about.check,
                           about.subject, about.detail, about.context, about.departure);
  return exit_code_of(about);
}

int exit_code_of(const trace::About& about) {
  if (about.passed()) return all_passed;
  if (about.check.starts_with("unknown.")) return inconclusive;
  return about.check.starts_with("harness.") ? harness_error : check_failed;
}

}  // namespace perdure::sim::cli
