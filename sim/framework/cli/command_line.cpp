#include "sim/framework/cli/command_line.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <utility>

#include "host/input/arguments.h"
#include "sim/framework/cli/extension.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/verb.h"
#include "sim/framework/old_names.h"
#include "sim/framework/scenario_texts.h"

namespace perdure::sim::cli {

namespace {

constexpr std::string_view overview =
    R"(Run `perdure-sim SUBCOMMAND --help` for the options of a subcommand.

Examples:
  perdure-sim run --seeds 100 --jobs 2   search for a failure
  perdure-sim sweep --branches 50        try a second fault at single steps
  perdure-sim replay TOKEN               repeat one, by the token that `run` printed
  perdure-sim shrink TOKEN               reduce it to a few faults
)";

constexpr std::string_view exit_codes = R"(
Exit codes:
  0   success
  1   a check failed
  2   a check was inconclusive within its budget
  3   two runs of one seed differed
  4   the simulator failed, or a seed crashed or ran out of time or memory
  5   no seed reached a required mark
  64  invalid command line or scenario file)";

// The help texts are written for perdure-sim and its scenarios.
std::string for_this_program(std::string text) {
  const auto replace = [&text](std::string_view from, std::string_view to) {
    for (std::size_t at = text.find(from); at != std::string::npos;
         at = text.find(from, at + to.size())) {
      text.replace(at, from.size(), to);
    }
  };
  if (scenario_texts().empty()) {
    replace("log/torn_tail", default_scenario());
    replace("single_node", default_scenario());
  }
  replace("perdure-sim", self().name);
  return text;
}

// Lists each option as "--name VALUE   description (default: x)".
class PlainHelp final : public CLI::Formatter {
 public:
  std::string make_option_name(const CLI::Option* option, bool is_positional) const override {
    const std::string name = Formatter::make_option_name(option, is_positional);
    return name.substr(0, name.find('{'));  // CLI11 appends "{false}" to a negating flag
  }
  std::string make_option_opts(const CLI::Option* option) const override {
    if (option->get_positional() || option->get_items_expected_max() == 0) return "";
    const std::string type = option->get_type_name();  // "N:validator"
    return " " + type.substr(0, type.find(':'));
  }
  std::string make_option_desc(const CLI::Option* option) const override {
    const std::string value = option->get_default_str();
    if (value.empty() || option->get_items_expected_max() == 0) return option->get_description();
    return option->get_description() + " (default: " + value + ")";
  }
};

}  // namespace

int run_command_line(const Program& program, std::vector<std::string> given) {
  auto arguments = current_arguments(given);
  if (!arguments) {
    std::cerr << arguments.error().detail << "\n";
    return bad_usage;
  }
  CLI::App app(program.description, self().name);
  app.formatter(std::make_shared<PlainHelp>());
  app.get_formatter()->column_width(26);
  app.set_help_flag("-h,--help", "Print this help");
  if (!program.version.empty()) {
    app.set_version_flag("--version", program.version, "Print the version and the commit");
  }
  app.footer(for_this_program(std::string(overview).append(program.examples).append(exit_codes)));
  app.require_subcommand(1);
  struct Parsed {
    CLI::App* command;
    std::unique_ptr<cli::Verb> verb;
  };
  std::vector<Parsed> parsed;
  std::vector<VerbEntry> entries = extension().verbs;
  entries.insert(entries.end(), verbs().begin(), verbs().end());
  entries.insert(entries.end(), program.subcommands.begin(), program.subcommands.end());
  for (const VerbEntry& entry : entries) {
    CLI::App* command = app.add_subcommand(std::string(entry.name), std::string(entry.story));
    if (entry.story.empty()) command->group("");
    command->footer(entry.examples.empty()
                        ? ""
                        : for_this_program(std::string(entry.details) + "\n\nExamples:\n" +
                                           std::string(entry.examples)));
    parsed.push_back({.command = command, .verb = entry.make(*command)});
    if (extension().wrap) extension().wrap(*command, parsed.back().verb);
  }
  std::vector<std::string> environment;
  for (char** each = environ; *each != nullptr; ++each) environment.emplace_back(*each);
  try {
    if (const Result<void> valid = host::parse_arguments(app, *arguments, environment); !valid) {
      std::cerr << valid.error().detail << "\n";
      return bad_usage;
    }
  } catch (const CLI::ParseError& error) {
    if (app.get_subcommands().empty() && error.get_exit_code() != 0 && !given.empty()) {
      std::cerr << "unknown subcommand '" << given.front() << "'; `" << command_text({"--help"})
                << "` lists the subcommands\n";
      return bad_usage;
    }
    return app.exit(error) == 0 ? all_passed : bad_usage;
  }
  for (const Parsed& each : parsed) {
    if (each.command->parsed()) return each.verb->run();
  }
  return bad_usage;
}

}  // namespace perdure::sim::cli
