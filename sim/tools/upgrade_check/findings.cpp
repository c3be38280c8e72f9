#include "sim/tools/upgrade_check/findings.h"

#include <fmt/format.h>

#include <array>
#include <cctype>
#include <nlohmann/json.hpp>
#include <ranges>

#include "sim/framework/cli/report.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::upgrade_check {

void Findings::add(const StoredJournal& journal, const ReplayResult& result) {
  constexpr std::size_t ids_max = 3;
  const std::string handler = service_test::printable(journal.handler_name(), 200);
  ++counts_[result.fit];
  if (result.fit == Fit::compatible || result.fit == Fit::skipped) {
    ++(result.fit == Fit::skipped ? skipped_[result.cause] : compatible_[handler]);
    return;
  }
  std::string cause = result.cause;  // The names of steps often contain a counter.
  std::erase_if(cause, [](unsigned char letter) { return std::isdigit(letter) != 0; });
  Group& group = groups_.try_emplace({handler, cause}, Group{.first = result}).first->second;
  ++(journal.status == "completed" ? group.completed : group.unfinished);
  if (group.ids.size() < ids_max) group.ids.push_back(journal.id.text());
}

std::string Findings::Group::text(const std::string& handler) const {
  const std::uint64_t more = unfinished + completed - ids.size();
  return fmt::format("{}: {}{}\n  {} unfinished and {} completed: {}{}\n", handler, first.cause,
                     first.detail, unfinished, completed, fmt::join(ids, " "),
                     more > 0 ? fmt::format(" and {} more", more) : "");
}

std::string Findings::text() const {
  constexpr std::size_t groups_max = 30;
  std::string lines;
  for (const auto& [key, group] : groups_ | std::views::take(groups_max))
    lines += group.text(key.first);
  if (groups_.size() > groups_max) {
    lines += service_test::counted(groups_.size() - groups_max, "more cause") +
             "; --json lists every invocation\n";
  }
  for (const auto& [cause, count] : skipped_)
    lines += fmt::format("{} skipped: {}\n", count, cause);
  return lines;
}

std::string Findings::junit(double seconds) const {
  using cli::xml_escaped;
  std::string xml = fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
      "<testsuite name=\"check-upgrade\" tests=\"{}\" failures=\"{}\" errors=\"0\" "
      "time=\"{:.3f}\">\n",
      groups_.size() + compatible_.size(), groups_.size(), seconds);
  for (const auto& [key, group] : groups_) {
    xml += fmt::format(
        "<testcase classname=\"{0}\" name=\"{1}\"><failure type=\"{2}upgrade-mismatch\" "
        "message=\"{1}\">{3}</failure></testcase>\n",
        xml_escaped(key.first), xml_escaped(group.first.cause),
        group.first.fit == Fit::breaks ? "" : "unknown.", xml_escaped(group.text(key.first)));
  }
  for (const auto& [handler, count] : compatible_) {
    xml += fmt::format("<testcase classname=\"{}\" name=\"{} passed\"/>\n", xml_escaped(handler),
                       count);
  }
  return xml + "</testsuite>\n</testsuites>\n";
}

std::string json_line(const StoredJournal& journal, const ReplayResult& result) {
  constexpr std::array outcomes = {"passed", "failed", "unknown",
                                   "skipped"};  // in the order of Fit
  return nlohmann::json{
      {"id", journal.id.text()},  {"handler", journal.handler_name()},
      {"status", journal.status}, {"outcome", outcomes[static_cast<std::size_t>(result.fit)]},
      {"cause", result.cause},    {"detail", result.detail}}
      .dump();
}

}  // namespace perdure::sim::upgrade_check
