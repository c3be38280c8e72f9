#include "sim/framework/old_names.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace perdure::sim {
namespace {

struct Renamed {
  std::string_view former, current;
};

struct RenamedFlag {
  std::string_view subcommand;
  Renamed flag;
};

constexpr Renamed renamed_subcommand = {.former = "exam", .current = "mutate"};
constexpr Renamed renamed_scenario = {.former = "log/slower_than_patience",
                                      .current = "log/disk_slower_than_timeouts"};
constexpr Renamed renamed_host = {.former = "tourist", .current = "features"};  // plus a number

constexpr std::array<RenamedFlag, 3> renamed_flags = {{
    {.subcommand = "mutate", .flag = {.former = "--plants", .current = "--mutants"}},
    {.subcommand = "expand", .flag = {.former = "--mishaps", .current = "--point-faults"}},
    {.subcommand = "run", .flag = {.former = "--twins-one-in", .current = "--rerun-one-in"}},
}};

constexpr std::array<Renamed, 5> renamed_settings = {{
    {.former = "tour.tourists", .current = "feature_workload.clients"},
    {.former = "tour.sights", .current = "feature_workload.checks"},
    {.former = "tour.keys", .current = "feature_workload.keys"},
    {.former = "limit.reader_patience_ms", .current = "limit.reader_timeout_ms"},
    {.former = "limit.tables_rot", .current = "limit.corrupt_tables"},
}};

bool is_flag(std::string_view argument, std::string_view flag) {
  return argument.substr(0, argument.find('=')) == flag;
}

std::string with_host_prefix(std::string_view text, std::string_view from, std::string_view to) {
  const std::size_t arrow = text.find('>');
  const auto convert = [&](std::string_view host) {
    const bool matches = host.starts_with(from) && host.size() > from.size() &&
                         std::isdigit(static_cast<unsigned char>(host[from.size()])) != 0;
    return matches ? std::string(to).append(host.substr(from.size())) : std::string(host);
  };
  if (arrow == std::string_view::npos) return convert(text);
  return convert(text.substr(0, arrow)) + ">" + convert(text.substr(arrow + 1));
}

}  // namespace

Result<std::vector<std::string>> current_arguments(std::vector<std::string> arguments) {
  if (arguments.empty()) return arguments;
  if (arguments.front() == renamed_subcommand.former) {
    arguments.front() = renamed_subcommand.current;
  }
  for (const RenamedFlag& renamed : renamed_flags) {
    if (arguments.front() != renamed.subcommand) continue;
    const Renamed& flag = renamed.flag;
    const bool has_current = std::ranges::any_of(
        arguments, [&](const std::string& argument) { return is_flag(argument, flag.current); });
    for (std::string& argument : arguments) {
      if (!is_flag(argument, flag.former)) continue;
      if (has_current) {
        return fail(Code::invalid, std::string(flag.former) + " is the former name of " +
                                       std::string(flag.current) + "; give only " +
                                       std::string(flag.current));
      }
      argument.replace(0, flag.former.size(), flag.current);
    }
  }
  return arguments;
}

std::string_view current_scenario_name(std::string_view name) {
  return name == renamed_scenario.former ? renamed_scenario.current : name;
}

std::string setting_key(std::string_view name) {
  const auto* found = std::ranges::find(renamed_settings, name, &Renamed::current);
  return std::string(found == renamed_settings.end() ? name : found->former);
}

std::string current_setting_name(std::string_view key) {
  const auto* found = std::ranges::find(renamed_settings, key, &Renamed::former);
  return std::string(found == renamed_settings.end() ? key : found->current);
}

std::string current_host_names(std::string_view text) {
  return with_host_prefix(text, renamed_host.former, renamed_host.current);
}

std::string former_host_names(std::string_view text) {
  return with_host_prefix(text, renamed_host.current, renamed_host.former);
}

}  // namespace perdure::sim
