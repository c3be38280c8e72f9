// `perdure invocations`
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "engine/base/number.h"
#include "engine/s3/signature.h"
#include "engine/wire/id_text.h"
#include "engine/wire/values.h"
#include "net/client/commands.h"
#include "net/client/terminal.h"
#include "net/client/text.h"
#include "net/verbs/table.h"

namespace perdure::net::client {
namespace {

constexpr std::size_t failure_bytes_listed = 100;
constexpr std::size_t journal_entries_shown = 1000;
constexpr std::array<std::string_view, 10> status_names = {
    "scheduled", "pending", "ready",     "running",   "backing-off",
    "suspended", "paused",  "completed", "succeeded", "failed"};

Result<std::string> status_condition(const std::string& typed) {
  const std::string status = wire::keyword_of(typed);
  if (status == "succeeded") return "completion_result = 'success'";
  if (status == "failed") return "completion_result = 'failure'";
  if (std::ranges::count(status_names, status) > 0) return "status = " + sql_literal(status);
  return fail(Code::invalid, fmt::format("unknown --status '{}'; use one of {}", one_line(typed),
                                         fmt::join(status_names, ", ")));
}

Result<std::string> where_clause_of(const ListInvocations& list) {
  std::vector<std::string> all, statuses;
  for (const std::string& argument : list.statuses) {
    const std::vector<std::string> words = wire::list_value(argument);
    for (const std::string& word : words.empty() ? std::vector{argument} : words) {
      TRY(condition, status_condition(word));
      statuses.push_back(std::move(condition));
    }
  }
  if (!statuses.empty()) all.push_back(fmt::format("({})", fmt::join(statuses, " OR ")));
  if (list.service) all.push_back("target_service_name = " + sql_literal(*list.service));
  if (list.handler) all.push_back("target_handler_name = " + sql_literal(*list.handler));
  if (list.key) all.push_back("target_service_key = " + sql_literal(*list.key));
  for (const std::string& label : list.labels) {
    const std::size_t sign = label.find('=');
    all.push_back(sign == std::string::npos ? "has_label_value(" + sql_literal(label) + ")"
                                            : "label(" + sql_literal(label.substr(0, sign)) +
                                                  ") = " + sql_literal(label.substr(sign + 1)));
  }
  return all.empty() ? "" : fmt::format(" WHERE {}", fmt::join(all, " AND "));
}

std::string status_of(const nlohmann::json& row) {
  const std::string result = member_text(row, "completion_result");
  if (result.empty()) return one_line(member_text(row, "status"));
  return result == "success" ? "succeeded" : "failed";
}

std::string failure_of(const nlohmann::json& row) {
  return member_text(row,
                     row.contains("completion_result") ? "completion_failure" : "last_failure");
}

Result<std::string> checked_id(const std::string& typed) {
  const auto id = wire::invocation_id_from_client(wire::bare_value(typed));
  if (id) return id->text();
  return fail(Code::invalid, "'" + one_line(typed) + "' is not an invocation id (inv_1...): " +
                                 one_line(id.error().detail));
}

void print_invocation(const nlohmann::json& row) {
  constexpr std::array<std::pair<const char*, const char*>, 17> labels = {{
      {"Target", "target"},
      {"Labels", "labels"},
      {"Scope", "scope"},
      {"Idempotency key", "idempotency_key"},
      {"Invoked by", "invoked_by"},
      {"Caller", "invoked_by_id"},
      {"Restarted from", "restarted_from"},
      {"Restarted as", "restarted_as"},
      {"Hook", "invoked_by_hook"},
      {"Deployment", "pinned_deployment_id"},
      {"Created", "created_at"},
      {"Starts", "scheduled_start_at"},
      {"Completed", "completed_at"},
      {"Attempts", "retry_count"},
      {"Next attempt", "next_retry_at"},
      {"Awaits", "last_awaiting_on_future_json"},
      {"Awaits", "suspended_waiting_future_json"},
  }};
  const auto print_field = [](const std::string& label, const std::string& value) {
    if (!value.empty()) print(fmt::format("{:<16} {}\n", label + ":", value));
  };
  print_field("Invocation", one_line(member_text(row, "id")));
  print_field("Status", status_of(row));
  for (const auto& [label, column] : labels) print_field(label, one_line(member_text(row, column)));
  if (const std::string retries = member_text(row, "retries_in_place"); retries != "0")
    print_field("Retries in place", one_line(retries));
  print_field("Failure", printable_lines(failure_of(row)));
}

void print_journal(const nlohmann::json& entries) {
  Table table({"INDEX", "TIME", "ENTRY", "DETAILS"});
  for (const nlohmann::json& entry : entries) {
    std::string details;
    for (const char* const column :
         {"name", "invoked_target", "invoked_id", "promise_name", "sleep_wakeup_at"}) {
      const std::string value = member_text(entry, column);
      if (!value.empty()) details.append(details.empty() ? "" : " ").append(value);
    }
    table.add({one_line(member_text(entry, "index")), one_line(member_text(entry, "appended_at")),
               one_line(member_text(entry, "entry_type")), one_line(details)});
  }
  if (!entries.empty()) print("\n" + table.text());
}

std::string query_string_of(const ActOnInvocations& act) {
  std::string query;
  if (act.deployment) query += "&deployment=" + s3::uri_encode(*act.deployment);
  if (act.from) query += "&from=" + s3::uri_encode(*act.from);
  if (act.force) query += "&force=true";
  return query.empty() ? query : query.replace(0, 1, "?");
}

// Returns the invocation's item in the JSON output.
Result<nlohmann::json> act_on(const ApiClient& admin, const ActOnInvocations& act,
                              const std::string& id) {
  TRY(answer, admin.send_json("PATCH", fmt::format("/invocations/{}/{}{}", id, act.action,
                                                   query_string_of(act))));
  TRY(body, admin.json_of(answer.body));
  nlohmann::json outcome = {{"invocation_id", id}};
  if (const std::string new_id = member_text(body, "new_invocation_id"); !new_id.empty())
    outcome["new_invocation_id"] = new_id;
  if (const std::string* const warning = io::find_header(answer.headers, "x-perdure-warning"))
    outcome["warning"] = *warning;
  return outcome;
}

std::string outcome_text(const ActOnInvocations& act, const nlohmann::json& outcome) {
  if (outcome.contains("new_invocation_id"))
    return "restarted as " + one_line(member_text(outcome, "new_invocation_id"));
  if (outcome.contains("warning")) return one_line(member_text(outcome, "warning"));
  return act.action + " accepted";
}

}  // namespace

Result<void> run(const ApiClient& admin, const ListInvocations& list, Output output) {
  TRY(where, where_clause_of(list));
  TRY(rows, admin.rows(fmt::format(
                "SELECT id, target, status, created_at, completion_result, completion_failure, "
                "last_failure FROM sys_invocation{} ORDER BY created_at DESC, id LIMIT {}",
                where, list.limit + 1)));
  const bool has_more = rows.size() > list.limit;
  if (has_more) rows.erase(rows.size() - 1);
  Table table({"ID", "TARGET", "STATUS", "CREATED", "FAILURE"});
  for (const nlohmann::json& row : rows) {
    const std::string failure = failure_of(row);
    table.add({one_line(member_text(row, "id")), one_line(member_text(row, "target")),
               status_of(row), one_line(member_text(row, "created_at")),
               one_line(failure.substr(0, failure.find('\n')), failure_bytes_listed)});
  }
  print(output == Output::json ? json_text({{"rows", rows}}) + "\n" : table.text());
  if (rows.empty() && list.service) {
    const auto service = admin.text("GET", "/services/" + s3::uri_encode(*list.service));
    if (!service) print_note(service.error().detail);
  }
  if (has_more) print_note(fmt::format("These are the newest {}. --limit shows more.", list.limit));
  return {};
}

Result<void> run(const ApiClient& admin, const ShowInvocation& show, Output output) {
  TRY(id, checked_id(show.id));
  TRY(rows, admin.rows("SELECT * FROM sys_invocation WHERE id = " + sql_literal(id)));
  if (rows.empty() || !rows.front().is_object())
    return fail(Code::conflict, "the invocation " + id + " does not exist, or is no longer kept");
  TRY(journal, admin.rows(fmt::format(
                   "SELECT index, appended_at, entry_type, name, invoked_target, invoked_id, "
                   "promise_name, sleep_wakeup_at FROM sys_journal WHERE id = {} ORDER BY index "
                   "DESC LIMIT {}",
                   sql_literal(id), journal_entries_shown)));
  std::reverse(journal.begin(), journal.end());
  if (output == Output::json) {
    rows.front()["journal"] = journal;
    print(json_text(rows.front()) + "\n");
  } else {
    print_invocation(rows.front());
    print_journal(journal);
  }
  if (!journal.empty() && member(journal.front(), "index") != 0)
    print_note("The table sys_journal has the earlier entries.");
  return {};
}

Result<void> run(const ApiClient& admin, const ActOnInvocations& act, Output output) {
  std::vector<std::string> ids;  // A wrong word stops the command before its first request.
  for (const std::string& argument : act.ids) {
    const std::vector<std::string> words = wire::list_value(argument);
    for (const std::string& word : words.empty() ? std::vector{argument} : words) {
      TRY(id, checked_id(word));
      ids.push_back(std::move(id));
    }
  }
  nlohmann::json succeeded = nlohmann::json::array(), failed = nlohmann::json::array();
  Result<void> result;
  for (const std::string& id : ids) {
    const auto response = act_on(admin, act, id);
    if (response) {
      succeeded.push_back(*response);
      if (output == Output::text) print(id + ": " + outcome_text(act, *response) + "\n");
      continue;
    }
    failed.push_back({{"invocation_id", id}, {"error", response.error().detail}});
    result = std::unexpected(response.error());
    if (ids.size() == 1 || response.error().code != Code::conflict) break;
    print_note(id + ": " + response.error().detail);
    result = fail(Code::conflict, fmt::format("{} failed for {} of {} invocations", act.action,
                                              failed.size(), ids.size()));
  }
  if (output == Output::json)
    print(json_text({{"succeeded", succeeded}, {"failed", failed}}) + "\n");
  return result;
}

Result<void> run(const ApiClient& admin, const SignalInvocation& signal, Output output) {
  TRY(id, checked_id(signal.id));
  nlohmann::json body = {{"name", signal.signal}};
  if (const auto index = number_in<std::uint32_t>(signal.signal)) body = {{"index", *index}};
  if (signal.failure) body["failure"] = *signal.failure;
  if (signal.value) {
    body["value"] = nlohmann::json::parse(*signal.value, nullptr, /*allow_exceptions=*/false);
    if (body["value"].is_discarded())
      return fail(Code::invalid, "the value is not JSON; write a string as '\"text\"'");
  }
  TRY_VOID(admin.send_json("POST", "/invocations/" + id + "/signals", json_text(body)));
  print((output == Output::json ? json_text({{"invocation_id", id}}) : id + ": signal sent") +
        "\n");
  return {};
}

}  // namespace perdure::net::client
