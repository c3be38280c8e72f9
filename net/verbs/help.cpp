#include "net/verbs/help.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstddef>
#include <sstream>
#include <vector>

#include "net/options.h"

namespace perdure::net {
namespace {

constexpr std::size_t page_width = 100;
constexpr std::size_t description_column = 30;

// Appends `text` as wrapped lines that start at column `indent`. `line` is the start of the
// first line and must not be longer than `indent`.
void append_wrapped(std::string& page, std::string line, std::size_t indent,
                    const std::string& text) {
  line.resize(indent, ' ');
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > indent && line.size() + 1 + word.size() > page_width) {
      page += line + "\n";
      line.assign(indent, ' ');
    }
    if (line.size() > indent) line += ' ';
    line += word;
  }
  page += line + "\n";
}

void append_entry(std::string& page, const std::string& name, const std::string& description) {
  std::string line = "  " + name;
  if (line.size() + 2 > description_column) {
    page += line + "\n";
    line.clear();
  }
  append_wrapped(page, line, description_column, description);
}

// Returns the words that select `command`, such as "perdure cluster status".
std::string path_of(const CLI::App& command) {
  std::string path = command.get_name();
  for (const CLI::App* parent = command.get_parent(); parent != nullptr;
       parent = parent->get_parent()) {
    path.insert(0, parent->get_name() + " ");
  }
  return path;
}

std::vector<const CLI::App*> subcommands_of(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App*) { return true; });
}

std::vector<const CLI::Option*> visible_options(const CLI::App& command) {
  return command.get_options([](const CLI::Option* option) {
    return !option->get_group().empty() && option->get_group() != unlisted_group;
  });
}

// Returns "--partition N", "-h, --help" or "KEY".
std::string synopsis_of(const CLI::Option& option) {
  std::string text = option.get_name();
  if (option.get_positional()) return text;
  if (!option.get_snames().empty()) text.insert(0, "-" + option.get_snames().front() + ", ");
  if (option.get_expected_min() == 0) return text;
  // CLI11 appends the descriptions of validators to the type name, each after a colon.
  const std::string type = option.get_type_name();
  text += " " + type.substr(0, std::min(type.find(":INT"), type.find(":FLOAT")));
  return option.get_expected_max() > 1 && option.get_allow_extra_args() ? text + "..." : text;
}

std::string usage_of(const CLI::App& command) {
  std::string usage = "Usage: " + path_of(command);
  if (!subcommands_of(command).empty()) return usage + " SUBCOMMAND [OPTIONS]\n";
  bool has_optional = false;
  for (const CLI::Option* option : visible_options(command)) {
    if (option->get_required()) {
      usage += " " + synopsis_of(*option);
    } else if (option->get_positional()) {
      usage += " [" + synopsis_of(*option) + "]";
    } else if (option != command.get_help_ptr()) {
      has_optional = true;
    }
  }
  return usage + (has_optional ? " [OPTIONS]\n" : "\n");
}

std::string heading_of(const CLI::Option& option) {
  return option.get_positional() ? "Arguments" : option.get_group();
}

void append_options(std::string& page, const CLI::App& command) {
  const std::vector<const CLI::Option*> options = visible_options(command);
  std::vector<std::string> headings = {"Arguments"};
  for (const CLI::Option* option : options) {
    const std::string heading = heading_of(*option);
    if (std::ranges::find(headings, heading) == headings.end()) headings.push_back(heading);
  }
  for (const std::string& heading : headings) {
    std::string entries;
    for (const CLI::Option* option : options) {
      if (heading_of(*option) != heading) continue;
      append_entry(entries, synopsis_of(*option), option->get_description());
    }
    if (!entries.empty()) page.append("\n").append(heading).append(":\n").append(entries);
  }
}

// Explains the first argument that `command` did not recognise.
std::string unknown_argument(const CLI::App& command, const std::string& argument) {
  std::vector<std::string> known;
  if (argument.starts_with('-')) {
    for (const CLI::Option* option : command.get_options()) {
      if (option->nonpositional() && !option->get_group().empty())
        known.push_back(option->get_name());
    }
    const std::string flag = argument.substr(0, argument.find('='));
    return "unknown flag " + flag + " (closest match: " + nearest(flag, known) + ")";
  }
  for (const CLI::App* subcommand : subcommands_of(command)) {
    known.push_back(subcommand->get_name());
  }
  if (known.empty()) return "unexpected argument '" + argument + "'";
  return "unknown subcommand '" + argument + "' (closest match: " + nearest(argument, known) + ")";
}

}  // namespace

void set_help(CLI::App* command, std::string_view details,
              std::initializer_list<std::string_view> examples) {
  if (!details.empty()) {
    command->description(command->get_description() + "\n" + std::string(details));
  }
  std::string footer = examples.size() == 1 ? "Example:\n" : "Examples:\n";
  for (const std::string_view example : examples) footer.append("  ").append(example).append("\n");
  command->footer(footer);
}

std::string help_text(const CLI::App& command) {
  std::string page;
  std::istringstream paragraphs(command.get_description());
  for (std::string paragraph; std::getline(paragraphs, paragraph);) {
    append_wrapped(page, "", 0, paragraph);
    page += '\n';
  }
  page += usage_of(command);
  const std::vector<const CLI::App*> subcommands = subcommands_of(command);
  if (!subcommands.empty()) page += "\nSubcommands:\n";
  for (const CLI::App* subcommand : subcommands) {
    const std::string description = subcommand->get_description();
    append_entry(page, subcommand->get_name(), description.substr(0, description.find('\n')));
  }
  append_options(page, command);
  return page + "\n" + command.get_footer();
}

std::string usage_error(const CLI::App& command, std::string_view parse_error) {
  std::string message(parse_error);
  if (const std::vector<std::string> unknown = command.remaining(); !unknown.empty()) {
    message = unknown_argument(command, unknown.front());
  } else if (command.get_require_subcommand_min() > 0) {
    message = "missing subcommand";
  } else if (message.ends_with(" missing")) {  // CLI11 writes "--flag: 1 required N missing".
    message = message.substr(0, message.find(':')) + " needs a value";
  } else if (message.contains(": At Most 1 required")) {
    message = message.substr(0, message.find(':')) + " is given more than once";
  } else if (message.starts_with("Could not convert: ")) {
    message.replace(0, message.find(':'), "invalid value");
  }
  return message + "; see '" + path_of(command) + " --help'";
}

}  // namespace perdure::net
