#include "engine/jobs/selection.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::jobs {
namespace {

constexpr Duration query_timeout = std::chrono::minutes(2);
constexpr std::string_view blanks = " \t\r\n";

bool starts_with_where(std::string_view text) {
  constexpr std::string_view word = "where";
  if (text.size() <= word.size()) return false;
  for (std::size_t i = 0; i < word.size(); ++i) {
    if ((text[i] | ' ') != word[i]) return false;
  }
  return blanks.contains(text[word.size()]) || text[word.size()] == '(';
}

std::string status_condition(admin::Action action) {
  using enum admin::Action;
  if (action == admin::retry_action)
    return "status = 'completed' AND completion_result = 'failure'";
  const bool is_for_completed = action == restart || action == purge || action == purge_journal;
  return is_for_completed ? "status = 'completed'" : "status != 'completed'";
}

std::string time_literal(WallTime time) { return "'" + wire::instant_text(time, 3, "Z") + "'"; }

WallTime time_in(const nlohmann::json& row, const std::string& column) {
  return WallTime(std::chrono::milliseconds(row.value(column, std::int64_t{0})));
}

// A caller must end before its callee, whose failure it would otherwise handle.
void mark_holders(const nlohmann::json& rows, std::vector<Match>& matches) {
  const auto waits = [](const nlohmann::json& row) {
    const std::string status = row.value("status", "");
    return status == "pending" || status == "ready";
  };
  if (std::ranges::none_of(rows, waits)) return;
  std::set<std::string> callers;
  for (const nlohmann::json& row : rows) callers.insert(row.value("invoked_by_id", ""));
  for (std::size_t i = 0; i < rows.size(); ++i) {
    matches[i].holds_others_back = !waits(rows[i]) && rows[i].value("status", "") != "scheduled" &&
                                   !callers.contains(rows[i].value("id", ""));
  }
}

Result<nlohmann::json> rows_in(std::string_view answer) {
  TRY(json, wire::json_from_text<nlohmann::json>(answer));
  return std::move(json["rows"]);
}

}  // namespace

Result<std::string> condition_in(std::string_view filter) {
  if (filter.size() > filter_bytes_max) {
    return fail(Code::invalid, "it has " + std::to_string(filter.size()) + " bytes; the limit is " +
                                   std::to_string(filter_bytes_max));
  }
  filter.remove_prefix(std::min(filter.find_first_not_of(blanks), filter.size()));
  if (starts_with_where(filter)) filter.remove_prefix(std::string_view("where").size());
  filter.remove_prefix(std::min(filter.find_first_not_of(blanks), filter.size()));
  filter = filter.substr(0, filter.find_last_not_of(std::string(blanks) + ";") + 1);
  if (filter.empty()) return fail(Code::invalid, "it is empty; \"true\" matches every invocation");
  return std::string(filter);
}

bool is_final(const Error& error) {
  return error.code == Code::invalid || error.code == Code::full;
}

// A line break follows the condition everywhere, because the condition may end in a comment.
Selection::Selection(io::World& world, admin::Queries& queries, admin::Action action,
                     std::string condition, std::string_view permissions)
    : world_(world),
      queries_(queries),
      condition_(std::move(condition)),
      from_where_(" FROM sys_invocation WHERE (" + condition_ + "\n) AND " +
                  status_condition(action)),
      ends_invocations_(action == admin::Action::kill || action == admin::Action::cancel),
      permissions_(authz::Permissions::from_text(permissions)),
      is_limited_(!permissions.empty()) {}

Result<Census> Selection::count() {
  // "a) OR (b" parses between parentheses, where it would escape the other conditions.
  TRY_VOID(run("SELECT id FROM sys_invocation WHERE " + condition_ + "\nLIMIT 0"));
  TRY(answer,
      run("SELECT count(*) AS matched, CAST(max(created_at) AS BIGINT) AS newest" + from_where_));
  TRY(rows, rows_in(answer));
  if (rows.size() != 1) return fail(Code::invalid, "it is not one condition");
  return Census{.matched = rows[0].value("matched", std::uint64_t{0}),
                .newest = time_in(rows[0], "newest")};
}

Result<std::vector<Match>> Selection::list(WallTime newest, const std::optional<Position>& after,
                                           std::size_t size) {
  std::string sql = "SELECT id, CAST(created_at AS BIGINT) AS created, restarted_from";
  if (ends_invocations_) sql += ", status, invoked_by_id";
  sql += from_where_ + " AND created_at <= " + time_literal(newest);
  if (after) {
    PROBE("jobs.listing_continued");
    const std::string time = time_literal(after->created_at);
    sql += " AND created_at >= " + time + " AND (created_at > " + time + " OR id > '" +
           after->id.text() + "')";
  }
  TRY(answer, run(sql + " ORDER BY created_at, id LIMIT " + std::to_string(size)));
  TRY(rows, rows_in(answer));
  std::vector<Match> matches;
  for (const nlohmann::json& row : rows) {
    TRY(id, wire::InvocationId::from_text(row.value("id", "")));
    const auto origin = wire::InvocationId::from_text(row.value("restarted_from", ""));
    matches.push_back({.position = {.created_at = time_in(row, "created"), .id = id},
                       .restarted_from = origin ? std::optional(*origin) : std::nullopt});
  }
  if (ends_invocations_) mark_holders(rows, matches);
  return matches;
}

Result<std::string> Selection::run(const std::string& sql) {
  return queries_.query_as(authz::Caller(is_limited_ ? &permissions_ : nullptr), sql, true,
                           world_.clock.steady() + query_timeout);
}

}  // namespace perdure::jobs
