// sys_journal_events: the failed attempts and pauses of invocations, in Restate's JSON.
#include <algorithm>

#include "engine/query/journal_json.h"
#include "engine/query/raw_rows.h"
#include "engine/tables/history.h"
#include "engine/tables/rows.h"
#include "engine/wire/json.h"

namespace perdure::query {
namespace {

struct JournalEvent {
  wire::InvocationId id;
  tables::EventRow row;
};

class JournalEvents {
 public:
  JournalEvents(const Reading& reading, const Wanted& wanted)
      : reading_(reading), all_(reading, tables::event_kind) {
    if (!wanted.id) return;
    const auto id = wire::InvocationId::from_text(*wanted.id);
    is_done_ = !id;
    if (id) one_.emplace(reading, partition_of(*id), tables::event_range(*id));
  }

  Result<bool> next() {
    if (!events_.empty()) events_.pop_back();
    while (events_.empty() && (!is_done_ || ahead_)) TRY_VOID(read_invocation());
    return !events_.empty();
  }
  const JournalEvent& row() const { return events_.back(); }

 private:
  PartitionId partition_of(const wire::InvocationId& id) const {
    return wire::partition_of(id.partition_key, reading_.source.partitions());
  }

  Result<void> read_invocation() {
    if (ahead_) events_.push_back(*std::exchange(ahead_, std::nullopt));
    while (!is_done_ && !ahead_) {
      TRY(raw, one_ ? one_->next() : all_.next());
      is_done_ = raw == nullptr;
      if (is_done_) break;
      TRY(row, wire::decode<tables::EventRow>(raw->second));
      JournalEvent event{.id = tables::id_in_live(raw->first), .row = std::move(row)};
      if (events_.empty() || events_.back().id == event.id) {
        events_.push_back(std::move(event));
      } else {
        ahead_ = std::move(event);
      }
    }
    if (events_.empty()) return {};
    TRY(is_shown, is_journal_kept(events_.back().id));
    if (!is_shown) events_.clear();
    std::ranges::sort(events_, std::greater{}, [](const JournalEvent& e) { return e.row.number; });
    return {};
  }

  // The rows of an expired journal stay until their hour is swept.
  Result<bool> is_journal_kept(const wire::InvocationId& id) {
    TRY(bytes, read_row(reading_, partition_of(id), tables::ended_key(id)));
    if (!bytes) return true;
    TRY(ended, wire::decode<tables::EndedRow>(*bytes));
    return ended.journal_until && *ended.journal_until > reading_.now;
  }

  const Reading reading_;
  RawRowsOfAll all_;
  std::optional<RawRows> one_;
  bool is_done_ = false;
  std::vector<JournalEvent> events_;   // of one invocation; the current one is the last
  std::optional<JournalEvent> ahead_;  // the first of the next invocation
};

std::string error_members(const wire::AttemptError& error) {
  std::string json = "\"error_code\":" + std::to_string(error.code);
  const auto add = [&json](std::string_view name, std::string_view text) {
    json.append(",\"").append(name).append("\":");
    wire::append_json(json, text);
  };
  add("error_message", error.message);
  if (!error.stacktrace.empty()) add("error_stacktrace", error.stacktrace);
  if (!error.restate_code.empty()) add("restate_doc_error_code", error.restate_code);
  if (error.command_index) {
    json += ",\"related_command_index\":" + std::to_string(*error.command_index);
  }
  if (error.command_name) add("related_command_name", *error.command_name);
  if (error.command_type) {
    const std::string type = entry_type(*error.command_type);  // "Command: Run"
    add("related_command_type", type.substr(type.find(' ') + 1));
  }
  return json;
}

Value event_type(const JournalEvent& event) {
  if (event.row.type == tables::retried_event) return "Retried";
  return event.row.type == tables::EventType::paused ? "Paused" : "TransientError";
}

Value event_json(const JournalEvent& event) {
  const std::string head = R"({"ty":")" + std::get<std::string>(event_type(event)) + "\"";
  if (!event.row.error) return head + "}";
  const std::string members = error_members(*event.row.error);
  if (event.row.type == tables::EventType::transient_error) return head + "," + members + "}";
  return head + R"(,"last_failure":{)" + members + "}}";
}

using EventCell = Cell<JournalEvent>;
constexpr std::array event_cells = {
    EventCell{{"partition_key", Type::key, "Partition key of the invocation."},
              [](const JournalEvent& e) { return key_value(e.id.partition_key); }},
    EventCell{{"id", Type::text, "ID of the invocation."},
              [](const JournalEvent& e) -> Value { return e.id.text(); }},
    EventCell{{"after_journal_entry_index", Type::uint32,
               "Index of the last journal entry at the time of the event."},
              [](const JournalEvent& e) -> Value { return std::int64_t{e.row.after_entry}; }},
    EventCell{{"appended_at", Type::time, "When the event was stored."},
              [](const JournalEvent& e) { return time_or_null(e.row.at); }},
    EventCell{
        {"event_type", Type::text,
         "`TransientError` for a failed attempt, `Paused`, or `Retried` for a retry in place."},
        event_type},
    EventCell{{"event_json", Type::text,
               "The event as JSON, with the first 4 KiB of a failure's message and stack trace."},
              event_json}};
constexpr auto event_columns = columns_of(event_cells);

}  // namespace

constexpr Table sys_journal_events = {
    "sys_journal_events",
    "The failed attempts, pauses and retries of invocations. A failure that repeats the previous "
    "one is not "
    "stored again. An invocation keeps its first 4 and its latest 28 events, as long as its "
    "journal.",
    "id, after_journal_entry_index, appended_at, event_json", event_columns,
    open_cells<JournalEvents, event_cells>};

}  // namespace perdure::query
