// The grammar of the command line.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <optional>

#include "engine/query/table.h"
#include "host/input/arguments.h"
#include "net/config/arguments.h"
#include "net/config/commands.h"
#include "net/config/sources.h"
#include "net/options.h"
#include "net/verbs/client_commands.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"
#include "net/verbs/verbs.h"

namespace perdure::net {
namespace {

std::unexpected<Error> refuse(const std::string& detail) { return fail(Code::invalid, detail); }

// The program's grammar, and where CLI11 puts what it finds.
struct Grammar {
  explicit Grammar(std::string_view version);
  void add_serve();
  void add_dev();
  void add_snapshot();
  void add_config();
  void add_settings(CLI::App* command, bool listed);

  CLI::App app{
      "Perdure is a durable execution server, compatible with Restate's SDKs and HTTP APIs.",
      "perdure"};
  CLI::App* serve = nullptr;
  CLI::App* dev = nullptr;
  CLI::App* config = nullptr;
  CLI::App* check = nullptr;
  CLI::App* show = nullptr;
  CLI::App* translate = nullptr;
  CLI::App* snapshot = nullptr;
  std::vector<std::pair<CLI::App*, tools::SnapshotVerb>> snapshot_verbs;
  std::string snapshot_folder;
  std::optional<std::uint32_t> snapshot_partition;
  GivenValues flags;
  std::vector<std::string> dev_commands;
  std::string restate_file;
  bool markdown = false, json = false;
  std::function<int()> act;  // the verb that was said, if any
};

Grammar::Grammar(std::string_view version) {
  app.require_subcommand(0, 1);
  app.set_help_flag("-h,--help", "Print this help.");
  app.set_version_flag("--version", "perdure " + std::string(version), "Print the version.");
  set_help(&app, "Run 'perdure SUBCOMMAND --help' for the options of a subcommand.",
           {"perdure serve --data-dir ./data", "perdure cluster status"});
  add_serve();
  add_dev();
  add_client_commands(app, [this](Run run) { act = std::move(run); });
  add_verbs(app, [this](Run run) { act = std::move(run); });
  add_snapshot();
  for (CLI::App* const command : app.get_subcommands([](CLI::App*) { return true; })) {
    if (command != serve && command != dev) accept_all_spellings(*command);
  }
  add_config();
}

void Grammar::add_serve() {
  serve = app.add_subcommand("serve", "Run a server, alone or as a node of a cluster.");
  set_help(
      serve,
      "The server prints a line that starts with 'ready' once it accepts requests, and shuts down "
      "gracefully on SIGTERM or SIGINT.\n"
      "Each setting below can also be given as an environment variable (PERDURE_DATA_DIR for "
      "--data-dir) or in the --config file (data-dir = \"...\"). A flag overrides the environment, "
      "which overrides the file. Write a SIZE like 64MiB or 4096, and a DURATION like 500ms, 10s, "
      "5m, 24h or 7d. In HOST:PORT, an empty host means all interfaces and port 0 means any free "
      "port.",
      {"perdure serve --data-dir ./data",
       "perdure serve --node-name n1 --node :5122 --advertised-node 10.0.0.1:5122 --replication 2",
       "perdure serve --node-name n2 --node :5122 --advertised-node 10.0.0.2:5122 --join "
       "10.0.0.1:5122"});
  add_settings(serve, true);
}

void Grammar::add_dev() {
  dev = app.add_subcommand("dev", "Run a server and your services, for development.");
  set_help(dev,
           "It finds the ports of each command and registers its services. After a reload it "
           "registers them again, retries failing invocations at once, and names those that the "
           "edit broke. It prints a line for each invocation that ends, fails or pauses. Ctrl-C "
           "ends all processes.\n"
           "It also takes the settings of 'perdure serve', such as --data-dir, --ingress and "
           "--admin.",
           {R"(perdure dev --run "node --watch app.ts")",
            R"(perdure dev --run "npm start" --run 'uvicorn app:app --reload --port $PORT')"});
  dev->add_option("--run", dev_commands,
                  "Start services with this shell command, with PORT set to a free port. Repeat "
                  "the flag for each command.")
      ->type_name("COMMAND")
      ->allow_extra_args(false);
  add_settings(dev, false);
}

// Unless `listed`, the help page of `command` omits the settings.
void Grammar::add_settings(CLI::App* command, bool listed) {
  const auto add = [this, command](const std::string& name, const std::string& doc) {
    const auto keep = [this, name](const std::string& text) {
      flags[name] = {.origin = "--" + name, .text = text};
    };
    return command->add_option_function<std::string>("--" + name, keep, doc);
  };
  add("config", "Read settings from this TOML file.")->type_name("FILE");
  if (command->get_parent() == config) {
    const auto keep = [this](const std::string& path) { flags["config"] = {"FILE", path}; };
    command->add_option_function<std::string>("FILE", keep, "The same as --config FILE.")
        ->excludes("--config");
  }
  for (const Option& option : all_options()) {
    std::string doc = option.doc;
    if (!option.default_text.empty()) doc += " Default: " + option.default_text + ".";
    CLI::Option* const flag = add(option.name, doc)
                                  ->type_name(option.placeholder)
                                  ->group(listed ? option.section : unlisted_group);
    if (option.placeholder.ends_with(",..."))
      flag->multi_option_policy(CLI::MultiOptionPolicy::Join);
  }
}

void Grammar::add_config() {
  config = app.add_subcommand("config", "Check, show or translate settings.");
  set_help(config, "", {"perdure config check --config perdure.toml", "perdure config --markdown"});
  config->require_subcommand(0, 1);
  config->add_flag("--markdown", markdown, "Print the reference of all settings as Markdown.");

  check = config->add_subcommand("check", "Validate settings without starting a server.");
  set_help(check,
           "It takes the flags, environment variables and file of 'perdure serve', and also loads "
           "the keys, certificates and tokens that they name. It exits with 64 if the server would "
           "refuse the settings.",
           {"perdure config check --config perdure.toml"});
  add_settings(check, false);

  show = config->add_subcommand("show", "Print the effective value and source of each setting.");
  set_help(show,
           "It takes the flags, environment variables and file of 'perdure serve'. It prints no "
           "secrets.",
           {"perdure config show --config perdure.toml --shards 2"});
  show->add_flag("--json", json, "Print JSON instead of text.");
  add_settings(show, false);

  translate = config->add_subcommand("translate", "Convert Restate's settings to Perdure's.");
  set_help(translate,
           "It reads Restate's configuration file and RESTATE_* variables, and prints a file for "
           "'perdure serve --config'. Comments list the settings that have no counterpart.",
           {"perdure config translate restate.toml"});
  translate->add_option("FILE", restate_file,
                        "Restate's configuration file. Default: the value of RESTATE_CONFIG.");
}

void Grammar::add_snapshot() {
  snapshot =
      app.add_subcommand("snapshot", "List, export or restore the snapshots of a stopped server.");
  set_help(snapshot,
           "A snapshot is a copy of one partition's tables as of a log sequence number (LSN). The "
           "server creates snapshots automatically. They are stored in the data directory and "
           "share files with the tables, so they are not a backup.",
           {"perdure snapshot list --data-dir ./data"});
  snapshot->require_subcommand(1);
  const auto verb = [this](const char* name, const char* doc, tools::SnapshotVerb means) {
    CLI::App* made = snapshot->add_subcommand(name, doc);
    made->add_option("--data-dir", snapshot_folder, "Data directory of the stopped server.")
        ->type_name("DIR")
        ->required();
    made->add_option("--partition", snapshot_partition,
                     "Only this partition. Default: all partitions.")
        ->type_name("N");
    snapshot_verbs.emplace_back(made, means);
    return made;
  };
  set_help(
      verb("list", "List the snapshots and verify their checksums.", tools::SnapshotVerb::list), "",
      {"perdure snapshot list --data-dir ./data"});
  set_help(verb("export", "Create a snapshot of the tables as of their last checkpoint.",
                tools::SnapshotVerb::export_now),
           "The snapshot is written to the snapshots/ directory inside the data directory.",
           {"perdure snapshot export --data-dir ./data --partition 3"});
  set_help(
      verb("restore", "Replace the tables with the newest intact snapshot.",
           tools::SnapshotVerb::restore),
      "At its next start the server replays the log from the snapshot's LSN. If a partition has no "
      "intact snapshot, its tables are left unchanged and the command stops with an error.",
      {"perdure snapshot restore --data-dir ./data --partition 3"});
}

// Returns the last subcommand that was recognised on the command line, or `app` itself.
const CLI::App& innermost(const CLI::App& app) {
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  return *command;
}

Result<Command> serve_command(const Grammar& grammar, std::span<const std::string> environment,
                              std::string_view version) {
  TRY(serve, resolve_settings(grammar.flags, environment));
  serve.settings.node.version = version;
  if (grammar.dev->parsed()) serve.dev_commands = grammar.dev_commands;
  return std::move(serve);
}

Result<Command> config_command(const Grammar& grammar, std::span<const std::string> environment) {
  if (grammar.config->get_subcommands().empty()) {
    if (grammar.markdown) return Print{options_as_markdown()};
    return refuse("missing subcommand; see 'perdure config --help'");
  }
  // The files are read when the command runs.
  auto output = [translates = grammar.translate->parsed(), checks = grammar.check->parsed(),
                 json = grammar.json, flags = grammar.flags, file = grammar.restate_file,
                 variables =
                     std::vector(environment.begin(), environment.end())]() -> Result<std::string> {
    if (translates) return config_translate(file, variables);
    TRY(serve, resolve_settings(flags, variables));
    return checks ? config_check(serve, variables) : config_show(serve, json);
  };
  return Act{[output] {
    const Result<std::string> text = output();
    if (!text) return complain(text.error().detail, 64);
    std::fputs(text->c_str(), stdout);
    return 0;
  }};
}

HandleSnapshots snapshot_command(const Grammar& grammar) {
  HandleSnapshots command{.data_dir = grammar.snapshot_folder, .partition = {}};
  for (const auto& [verb, means] : grammar.snapshot_verbs) {
    if (verb->parsed()) command.verb = means;
  }
  if (grammar.snapshot_partition) command.partition = PartitionId(*grammar.snapshot_partition);
  return command;
}

}  // namespace

Result<Command> parse_command(std::span<const std::string> arguments,
                              std::span<const std::string> environment, std::string_view version) {
  Grammar grammar(version);
  if (arguments.size() == 1 && arguments.front() == "help") return Print{help_text(grammar.app)};
  try {
    TRY_VOID(host::parse_arguments(grammar.app, standard_arguments(arguments), environment));
  } catch (const CLI::CallForVersion& call) {
    return Print{std::string(call.what()) + "\n"};
  } catch (const CLI::CallForHelp&) {
    return Print{help_text(innermost(grammar.app))};
  } catch (const CLI::ParseError& error) {
    return refuse(usage_error(innermost(grammar.app), error.what()));
  }
  if (grammar.config->parsed()) return config_command(grammar, environment);
  if (grammar.act) return Act{std::move(grammar.act)};
  if (grammar.app.got_subcommand("sql")) return Print{query::tables_as_markdown()};
  if (grammar.snapshot->parsed()) return snapshot_command(grammar);
  if (grammar.serve->parsed() || grammar.dev->parsed())
    return serve_command(grammar, environment, version);
  return Print{help_text(grammar.app)};
}

}  // namespace perdure::net
