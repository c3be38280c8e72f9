// The three ways a setting comes in: flags, environment, file.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <map>
#include <optional>
#include <sstream>

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "engine/query/table.h"
#include "net/options.h"
#include "net/verbs/help.h"
#include "net/verbs/verbs.h"

namespace perdure::net {
namespace {

constexpr std::string_view variable_prefix = "PERDURE_";

// Where each value was given, in the order in which a later one wins.
struct Given {
  std::string origin;  // for people: "--shards", "PERDURE_SHARDS", "p.toml: shards"
  std::string text;
};
using Values = std::map<std::string, Given>;

std::unexpected<Error> refuse(const std::string& detail) { return fail(Code::invalid, detail); }

std::vector<std::string> option_names() {
  std::vector<std::string> names = {"config"};
  for (const Option& option : all_options()) names.push_back(option.name);
  return names;
}

bool known(const std::string& name) {
  const std::vector<std::string> names = option_names();
  return std::ranges::find(names, name) != names.end();
}

std::string variable_of(std::string_view name) {
  std::string variable(variable_prefix);
  for (const char c : name) {
    variable += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return variable;
}

// What Kubernetes tells every pod of a namespace about a Service that is called "perdure".
bool is_of_a_service(std::string_view variable, std::string_view entry) {
  return variable.ends_with("_SERVICE_HOST") || variable.find("_SERVICE_PORT") != variable.npos ||
         variable.find("_PORT_") != variable.npos ||
         (variable.ends_with("_PORT") && entry.find("://") != entry.npos);
}

Result<Values> from_environment(std::span<const std::string> environment) {
  std::map<std::string, std::string> names;
  std::vector<std::string> variables;
  for (const std::string& name : option_names()) {
    variables.push_back(variable_of(name));
    names[variables.back()] = name;
  }
  Values values;
  for (const std::string& entry : environment) {
    if (!entry.starts_with(variable_prefix)) continue;
    const std::string variable = entry.substr(0, entry.find('='));
    if (!names.contains(variable)) {
      if (is_of_a_service(variable, entry)) continue;
      return refuse("unknown environment variable " + variable +
                    " (closest match: " + nearest(variable, variables) + ")");
    }
    const std::string text = entry.substr(std::min(entry.size(), variable.size() + 1));
    values[names[variable]] = {.origin = variable, .text = text};
  }
  return values;
}

// A value of the file as the text that a flag would have; nullopt for a table.
std::optional<std::string> text_of(const toml::node& node) {
  if (const auto text = node.value_exact<std::string>()) return *text;
  if (const auto number = node.value_exact<std::int64_t>()) return std::to_string(*number);
  if (const auto truth = node.value_exact<bool>()) return *truth ? "true" : "false";
  const toml::array* const list = node.as_array();
  if (list == nullptr) return std::nullopt;
  std::string joined;
  for (const toml::node& item : *list) {
    const auto text = text_of(item);
    if (!text) return std::nullopt;
    joined += (joined.empty() ? "" : ",") + *text;
  }
  return joined;
}

Result<Values> from_file(const std::string& path) {
  const toml::parse_result parsed = toml::parse_file(path);
  if (!parsed) {
    std::ostringstream where;
    // A file that could not be opened has no position.
    if (parsed.error().source().begin) where << " at " << parsed.error().source().begin;
    return refuse("configuration file '" + path +
                  "': " + std::string(parsed.error().description()) + where.str());
  }
  Values values;
  for (const auto& [key, node] : parsed.table()) {
    const std::string name(key.str());
    if (!known(name) || name == "config") {
      return refuse("configuration file '" + path + "': unknown setting '" + name +
                    "' (closest match: " + nearest(name, option_names()) + ")");
    }
    const auto text = text_of(node);
    if (!text) {
      return refuse("configuration file '" + path + "': '" + name +
                    "' must be a string, an integer, a boolean or an array of these");
    }
    values[name] = {.origin = path + ": " + name, .text = *text};
  }
  return values;
}

// The program's grammar, and where CLI11 puts what it finds.
struct Grammar {
  explicit Grammar(std::string_view version);
  void add_serve();
  void add_snapshot();

  CLI::App app{
      "Perdure is a durable execution server, compatible with Restate's SDKs and HTTP APIs.",
      "perdure"};
  CLI::App* serve = nullptr;
  CLI::App* config = nullptr;
  CLI::App* sql = nullptr;
  CLI::App* snapshot = nullptr;
  std::vector<std::pair<CLI::App*, tools::SnapshotVerb>> snapshot_verbs;
  std::string snapshot_folder;
  std::optional<std::uint32_t> snapshot_partition;
  std::map<std::string, std::string> texts;
  std::map<std::string, CLI::Option*> flags;
  bool markdown = false;
  std::function<int()> act;  // the verb that was said, if any
};

Grammar::Grammar(std::string_view version) {
  app.require_subcommand(0, 1);
  app.set_help_flag("-h,--help", "Print this help.");
  app.set_version_flag("--version", "perdure " + std::string(version), "Print the version.");
  set_help(&app, "Run 'perdure SUBCOMMAND --help' for the options of a subcommand.",
           {"perdure serve --data-dir ./data", "perdure cluster status"});
  add_serve();
  add_verbs(app, [this](Run run) { act = std::move(run); });
  add_snapshot();
  config = app.add_subcommand("config", "Print the reference of all settings.");
  set_help(config, "", {"perdure config --markdown"});
  config->add_flag("--markdown", markdown, "Print it as Markdown, the only format.")->required();
  sql = app.add_subcommand("sql", "Print the reference of all SQL tables.");
  set_help(sql, "This command does not run queries. Send those to POST /query on the admin API.",
           {"perdure sql --markdown"});
  sql->add_flag("--markdown", markdown, "Print it as Markdown, the only format.")->required();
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
  flags["config"] =
      serve->add_option("--config", texts["config"], "Read settings from this TOML file.")
          ->type_name("FILE");
  for (const Option& option : all_options()) {
    std::string doc = option.doc;
    if (!option.default_text.empty()) doc += " Default: " + option.default_text + ".";
    flags[option.name] = serve->add_option("--" + option.name, texts[option.name], doc)
                             ->type_name(option.placeholder)
                             ->group(option.section);
  }
}

void Grammar::add_snapshot() {
  snapshot =
      app.add_subcommand("snapshot", "List, create or restore the snapshots of a stopped server.");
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

Values from_flags(const Grammar& grammar) {
  Values values;
  for (const auto& [name, flag] : grammar.flags) {
    if (flag->count() == 0) continue;
    values[name] = {.origin = "--" + name, .text = grammar.texts.at(name)};
  }
  return values;
}

// Later ones win.
void overlay(Values& values, const Values& above) {
  for (const auto& [name, given] : above) values[name] = given;
}

Result<Command> serve_command(const Grammar& grammar, std::span<const std::string> environment,
                              std::string_view version) {
  const Values flags = from_flags(grammar);
  TRY(variables, from_environment(environment));
  Values above = variables;
  overlay(above, flags);
  Values values;
  if (const auto file = above.find("config"); file != above.end()) {
    TRY(written, from_file(file->second.text));
    values = written;
  }
  overlay(values, above);
  Serve serve;
  serve.settings.node.version = version;
  for (const Option& option : all_options()) {
    const auto given = values.find(option.name);
    if (given == values.end()) continue;
    const Result<void> set = option.set(serve.settings, given->second.text);
    if (!set) return refuse(given->second.origin + ": " + set.error().detail);
  }
  return serve;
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
  std::vector<std::string> backwards(arguments.rbegin(), arguments.rend());  // as CLI11 takes them
  try {
    grammar.app.parse(backwards);
  } catch (const CLI::CallForVersion& call) {
    return Print{std::string(call.what()) + "\n"};
  } catch (const CLI::CallForHelp&) {
    return Print{help_text(innermost(grammar.app))};
  } catch (const CLI::ParseError& error) {
    return refuse(usage_error(innermost(grammar.app), error.what()));
  }
  if (grammar.config->parsed()) return Print{options_as_markdown()};
  if (grammar.sql->parsed()) return Print{query::tables_as_markdown()};
  if (grammar.act) return Act{std::move(grammar.act)};
  if (grammar.snapshot->parsed()) return snapshot_command(grammar);
  if (grammar.serve->parsed()) return serve_command(grammar, environment, version);
  return Print{help_text(grammar.app)};
}

}  // namespace perdure::net
