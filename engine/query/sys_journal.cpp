// sys_journal: the entries of invocations, in their order.
#include <algorithm>

#include "engine/authz/visible.h"
#include "engine/query/invocations.h"
#include "engine/query/journal_json.h"
#include "engine/tables/history.h"
#include "engine/tables/payloads.h"

namespace perdure::query {
namespace {
namespace journal_table {  // Other files of the batch have columns of the same names.

struct Entry {
  const Invocation* invocation = nullptr;
  const JournalContext* context = nullptr;
  std::uint32_t index = 0;
  wire::FrameView frame;
  std::optional<WallTime> appended_at;
};

// Frames of live invocations, and of those completed whose journal is kept.
Result<std::string> stored_frames_of(const Reading& reading, const Invocation& of) {
  std::string frames;
  RawRows rows(reading, of.partition, tables::journal_range(of.id));
  while (true) {
    TRY(row, rows.next());
    if (row == nullptr) break;
    frames += row->second;
  }
  if (!of.completed_at) return frames;
  TRY(ended, read_row(reading, of.partition, tables::ended_key(of.id)));
  if (!ended) return std::string();
  TRY(where, wire::decode<tables::EndedRow>(*ended));
  if (!where.journal_until || *where.journal_until <= reading.now) return std::string();
  const tables::Key key = tables::kept_key(tables::bucket_of(*where.journal_until), of.id);
  TRY(tail, read_row(reading, of.partition, key));
  return frames + tail.value_or("");
}

// Empty if the journal is deleted while it is read.
Result<std::string> frames_of(const Reading& reading, const Invocation& of) {
  const auto read = [&](std::string_view key, const tables::UsePayload& use) -> Result<bool> {
    TRY(payload, read_row(reading, of.partition, key));
    if (payload) use(*payload);
    return payload.has_value();
  };
  TRY(frames, stored_frames_of(reading, of));
  TRY(is_whole, tables::resolve_references(frames, read));
  if (!is_whole) return std::string();
  if (reading.caller.may(authz::Right::admin, of.row.target.service)) return std::move(frames);
  return authz::with_masked_headers(frames);
}

// By entry index, up to the last entry that the invocation's row knows. Empty if none has a time.
Result<std::vector<std::optional<WallTime>>> entry_times_of(const Reading& reading,
                                                            const Invocation& of) {
  std::vector<std::optional<WallTime>> all;
  const auto add = [&](std::uint32_t entries, std::string_view encoded) {
    const std::vector<WallTime> times = tables::decode_entry_times(encoded, of.row.times.created);
    if (times.empty() || times.size() > entries || entries > of.row.journal.entries) return;
    all.resize(of.row.journal.entries);
    std::ranges::copy(times, all.begin() + entries - std::ssize(times));
  };
  add(of.row.journal.entries, of.row.journal.times);
  RawRows rows(reading, of.partition, tables::chunk_times_range(of.id));
  while (of.row.journal.chunks > 0) {
    TRY(row, rows.next());
    if (row == nullptr) break;
    TRY(chunk, wire::decode<tables::ChunkTimesRow>(row->second));
    add(chunk.entries, chunk.times);
  }
  return all;
}

class Entries {
 public:
  Entries(const Reading& reading, const Wanted& wanted)
      : reading_(reading),
        invocations_(reading, wanted, With::rows),
        context_{reading.schema(), callees_} {}

  Result<bool> next() {
    while (true) {
      const auto frame = wire::next_frame(rest_);
      // Entries that were appended after the invocation's row was read have no time yet.
      if (frame && (times_.empty() || index_ < times_.size())) {
        const auto appended_at = times_.empty() ? std::nullopt : times_[index_];
        entry_ = {.invocation = &invocations_.row(),
                  .context = &context_,
                  .index = index_++,
                  .frame = *frame,
                  .appended_at = appended_at};
        return true;
      }
      TRY(found, invocations_.next());
      if (!found) return false;
      TRY(frames, frames_of(reading_, invocations_.row()));
      frames_ = std::move(frames);
      TRY(times, entry_times_of(reading_, invocations_.row()));
      times_ = std::move(times);
      rest_ = frames_;
      index_ = 0;
      note_callees();
    }
  }
  const Entry& row() const { return entry_; }

 private:
  // A call does not say whom it reached; what came of it does.
  void note_callees() {
    callees_.clear();
    std::string_view rest = frames_;
    while (const auto frame = wire::next_frame(rest)) {
      if (frame->header.type != wire::MessageType::call_invocation_id_completion) continue;
      const auto told = wire::decode<wire::Notification>(frame->payload);
      const auto* id = told ? std::get_if<std::string>(&told->result) : nullptr;
      if (id != nullptr && told->id.index() == 1) callees_[std::get<1>(told->id)] = *id;
    }
  }

  const Reading reading_;
  Invocations invocations_;
  std::map<std::uint32_t, std::string> callees_;
  const JournalContext context_;
  std::string frames_;
  std::vector<std::optional<WallTime>> times_;
  std::string_view rest_;
  std::uint32_t index_ = 0;
  Entry entry_;
};

using Cell = query::Cell<Entry>;
using E = Entry;

// Every command has its name in the same field.
struct Named {
  std::string name;
  static constexpr auto fields = wire::list(wire::field(12, "name", &Named::name));
};

template <class Command, class Of>
Value of_command(const E& e, wire::MessageType type, Of of) {
  if (e.frame.header.type != type) return {};
  const auto command = wire::decode<Command>(e.frame.payload);
  return command ? of(*command) : Value();
}

template <class Of>
Value of_call(const E& e, Of of) {
  const Value called = of_command<wire::CallCommand>(e, wire::MessageType::call_command, of);
  if (called.index() != 0) return called;
  return of_command<wire::OneWayCallCommand>(e, wire::MessageType::one_way_call_command, of);
}

constexpr std::array cells = {
    Cell{{"partition_key", Type::key, "Partition key of the invocation."},
         [](const E& e) -> Value { return key_value(e.invocation->id.partition_key); }},
    Cell{{"id", Type::text, "ID of the invocation."},
         [](const E& e) -> Value { return e.invocation->id.text(); }},
    Cell{{"index", Type::uint32,
          "Position in the journal, starting at 0. Commands and notifications both count."},
         [](const E& e) -> Value { return std::int64_t{e.index}; }},
    Cell{{"entry_type", Type::text, "For example `Command: Run` or `Notification: Run`."},
         [](const E& e) -> Value { return entry_type(e.frame.header.type); }},
    Cell{{"name", Type::text, "The name that the handler gave the command."},
         [](const E& e) -> Value {
           if (!wire::is_command(e.frame.header.type)) return {};
           const auto named = wire::decode<Named>(e.frame.payload);
           return named ? Value(named->name) : Value();
         }},
    Cell{{"completed", Type::truth, "Always null: a completion is a separate notification entry."},
         [](const E&) -> Value { return {}; }},
    Cell{{"invoked_id", Type::text, "For a call, the ID of the invocation it started."},
         [](const E& e) {
           return of_call(e, [&e](const auto& call) -> Value {
             const auto callee = e.context->callees.find(call.invocation_id_notification_idx);
             return callee == e.context->callees.end() ? Value() : Value(callee->second);
           });
         }},
    Cell{{"invoked_target", Type::text,
          "For a call, its target: `Service/handler` or `Object/key/handler`."},
         [](const E& e) {
           return of_call(e, [](const auto& call) -> Value {
             const std::string key = call.key.empty() ? "" : call.key + "/";
             return call.service_name + "/" + key + call.handler_name;
           });
         }},
    Cell{{"sleep_wakeup_at", Type::time, "For a sleep, when it ends."},
         [](const E& e) {
           return of_command<wire::SleepCommand>(
               e, wire::MessageType::sleep_command, [](const wire::SleepCommand& sleep) {
                 return time_or_null(WallTime(
                     std::chrono::milliseconds(static_cast<std::int64_t>(sleep.wake_up_time))));
               });
         }},
    Cell{{"promise_name", Type::text,
          "For a command that awaits a promise, the name of the promise."},
         [](const E& e) {
           return of_command<wire::PromiseCommand>(
               e, wire::MessageType::get_promise_command,
               [](const wire::PromiseCommand& get) -> Value { return get.key; });
         }},
    Cell{{"raw", Type::bytes, "The entry in the service protocol's encoding."},
         [](const E& e) -> Value {
           if (e.invocation->hides_payloads) return {};
           return Blob{std::string(e.frame.payload)};
         }},
    Cell{{"raw_length", Type::uint64, "Size of `raw` in bytes."},
         [](const E& e) -> Value { return static_cast<std::int64_t>(e.frame.payload.size()); }},
    Cell{{"version", Type::uint32, "Version of the journal format; always 2."},
         [](const E&) -> Value { return std::int64_t{2}; }},
    Cell{{"entry_json", Type::text, "The entry as JSON, with each payload truncated to 64 KiB."},
         [](const E& e) -> Value {
           if (e.invocation->hides_payloads) return {};
           return entry_as_json(e.frame, *e.context, Detail::all);
         }},
    Cell{{"entry_lite_json", Type::text, "The entry as JSON, without payloads."},
         [](const E& e) -> Value { return entry_as_json(e.frame, *e.context, Detail::lite); }},
    Cell{{"appended_at", Type::time,
          "When the entry was stored. Null if a release that did not keep the time stored it."},
         [](const E& e) { return time_or_null(e.appended_at); }}};
constexpr auto columns = columns_of(cells);

}  // namespace journal_table
}  // namespace

constexpr Table sys_journal = {"sys_journal", "The journal entries of invocations.",
                               "id, \"index\"", journal_table::columns,
                               open_cells<journal_table::Entries, journal_table::cells>};

}  // namespace perdure::query
