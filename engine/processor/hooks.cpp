#include "engine/processor/hooks.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/tables/hooks.h"
#include "engine/tables/payloads.h"
#include "engine/wire/journal_steps.h"

namespace perdure::processor {
namespace {

using wire::HookEvent;

tables::HooksRow stored_hooks(Context& context) {
  if (context.partition.hooks_digest == 0) return {};
  return decoded<tables::HooksRow>(context.store.get(tables::hooks_key())).value();
}

std::vector<wire::Hook> hooks_for(Context& context, const Live& live, HookEvent event) {
  if (live.row.is_hook_work) return {};
  std::vector<wire::Hook> hooks = stored_hooks(context).hooks;
  std::erase_if(hooks, [&](const wire::Hook& hook) {
    return !hook.reports(event) || !hook.watches(live.row.target.service, live.row.target.handler);
  });
  return hooks;
}

// Older large frames are empty.
std::string recent_frames(Context& context, const Live& live) {
  const ReportedRows rows = reported_rows(live.id, live.row.journal);
  std::string frames, buffer;
  for (const tables::Key& key : rows.frames) {
    const std::string* row = context.store.get(key);
    std::string_view rest = row != nullptr ? *row : std::string_view();
    while (std::optional<wire::FrameView> frame = wire::next_frame(rest)) {
      if (const std::optional<std::uint64_t> number = tables::referenced_payload(*frame)) {
        const std::string* payload = std::ranges::count(rows.payloads, *number) > 0
                                         ? context.store.get(tables::payload_key(*number))
                                         : nullptr;
        frame->payload = payload != nullptr ? tables::payload_in_row(*payload, buffer).value() : "";
      }
      wire::put_frame(frames, frame->header.type, frame->payload);
    }
  }
  return frames;
}

// The step that failed, or else the first that has no result.
void name_step(Context& context, const Live& live, wire::HookReport& report) {
  const std::string frames = recent_frames(context, live);
  const wire::JournalSteps journal(frames);
  const wire::JournalStep* step = nullptr;
  if (report.event == HookEvent::failed) {
    const wire::FailurePoint point = journal.failure_point(*report.error);
    if (!point.is_guess) step = point.step;
  }
  const auto is_open = [&live](const wire::JournalStep& each) {
    return each.is_open() && !live.row.journal.completions.contains(each.completion_id);
  };
  // The timer of a race that was won stays open, so it counts only if nothing else is.
  for (const wire::JournalStep& each : journal.steps() | std::views::filter(is_open)) {
    const bool is_sleep =
        step != nullptr && step->command.header.type == wire::MessageType::sleep_command;
    if (step == nullptr || (is_sleep && step->is_open())) step = &each;
  }
  if (step == nullptr) return;
  report.step = step->name();
  report.step_index =
      live.row.journal.entries - static_cast<std::uint32_t>(journal.frames().size()) + step->index;
}

void send_reports(Context& context, const Live& live, std::span<const wire::Hook> hooks,
                  HookEvent event, const wire::Failure* error) {
  if (hooks.empty()) return;
  wire::HookReport report{.event = event,
                          .id = live.id,
                          .target = live.row.target,
                          .labels = live.row.labels,
                          .at = context.at,
                          .error = error};
  name_step(context, live, report);
  for (const wire::Hook& hook : hooks) {
    wire::Invoke call = wire::hook_call(hook, report, context.partition.outbox_next);
    const wire::InvocationId callee = call.id;
    context.send_by_outbox(callee, {.body = std::move(call)});
  }
}

WallTime overdue_at(const tables::InvocationRow& row, const wire::Hook& hook) {
  const WallTime retried = row.repair ? row.repair->retried_at : WallTime();
  return std::max({row.times.created, tables::due_of(row).value_or(WallTime()), retried}) +
         hook.after;
}

std::vector<wire::Hook> hooks_awaiting_deadline(Context& context, const Live& live) {
  if (!context.partition.has_deadlines) return {};
  std::vector<wire::Hook> hooks = hooks_for(context, live, HookEvent::overdue);
  std::erase_if(hooks, [&live](const wire::Hook& hook) {
    return live.row.deadline && std::ranges::count(live.row.deadline->reported, hook.name) > 0;
  });
  return hooks;
}

// A deadline does not change the invocation's `modified` time.
void set_deadline(Context& context, Live& live, WallTime next) {
  const WallTime before = live.row.deadline ? live.row.deadline->next : WallTime();
  if (next == before) return;
  tables::Timer timer{.due = before, .kind = wire::overdue_timer, .id = live.id};
  if (before != WallTime()) context.remove_timer(timer);
  timer.due = next;
  if (next != WallTime()) context.add_timer(timer);
  (live.row.deadline ? *live.row.deadline : live.row.deadline.emplace()).next = next;
  live.changed = true;
}

bool have_same_deadlines(const std::vector<wire::Hook>& one, const std::vector<wire::Hook>& other) {
  const auto overdue =
      std::views::filter([](const wire::Hook& hook) { return hook.reports(HookEvent::overdue); });
  return std::ranges::equal(one | overdue, other | overdue, [](const auto& a, const auto& b) {
    return a.name == b.name && a.service == b.service && a.handler == b.handler &&
           a.after == b.after;
  });
}

}  // namespace

std::uint64_t digest_of(std::span<const wire::Hook> hooks) {
  std::uint64_t digest = 0;
  for (const wire::Hook& hook : hooks) digest = hash64(wire::encode(hook), digest) | 1;
  return digest;
}

ReportedRows reported_rows(const wire::InvocationId& id, const tables::JournalRow& journal) {
  constexpr std::uint32_t chunks_max = 8;
  constexpr std::size_t payloads_max = 4;
  ReportedRows rows{.payloads = tables::decode_payload_numbers(journal.payloads)};
  if (rows.payloads.size() > payloads_max)
    rows.payloads.erase(rows.payloads.begin(), rows.payloads.end() - payloads_max);
  for (std::uint32_t chunk = journal.chunks - std::min(journal.chunks, chunks_max);
       chunk < journal.chunks; ++chunk)
    rows.frames.push_back(tables::journal_chunk_key(id, chunk));
  rows.frames.push_back(tables::journal_tail_key(id));
  return rows;
}

void report_failure(Context& context, const Live& live, const wire::Failure& failure,
                    HookEvent event) {
  const std::vector<wire::Hook> hooks = hooks_for(context, live, event);
  PROBE_IF(!hooks.empty(), "processor.failure_reported");
  send_reports(context, live, hooks, event, &failure);
}

void report_pause(Context& context, const Live& live, const wire::Pause& pause) {
  send_reports(context, live, hooks_for(context, live, HookEvent::paused), HookEvent::paused,
               pause.last_failure ? &*pause.last_failure : nullptr);
}

void report_overdue(Context& context, Live& live) {
  CHECK(live.row.deadline.has_value());
  live.row.deadline->next = {};  // Its timer has fired.
  live.changed = true;
  std::vector<wire::Hook> hooks = hooks_awaiting_deadline(context, live);
  std::erase_if(hooks,
                [&](const wire::Hook& hook) { return overdue_at(live.row, hook) > context.at; });
  PROBE_IF(!hooks.empty(), "processor.overdue_reported");
  for (const wire::Hook& hook : hooks) live.row.deadline->reported.push_back(hook.name);
  const auto* paused = std::get_if<tables::Paused>(&live.row.status);
  send_reports(context, live, hooks, HookEvent::overdue,
               paused != nullptr && paused->last_failure ? &*paused->last_failure : nullptr);
  watch_deadline(context, live);
}

void watch_deadline(Context& context, Live& live) {
  if (!context.partition.has_deadlines) return;
  WallTime next = WallTime::max();
  for (const wire::Hook& hook : hooks_awaiting_deadline(context, live))
    next = std::min(next, overdue_at(live.row, hook));
  set_deadline(context, live, next == WallTime::max() ? WallTime() : next);
}

void drop_deadline(Context& context, Live& live) {
  if (!live.row.deadline) return;
  set_deadline(context, live, WallTime());
  live.row.deadline.reset();
}

void reads(Gather& gather, const wire::SetHooks& /*command*/) { gather.have(tables::hooks_key()); }

void on(Context& context, const wire::SetHooks& command) {
  if (context.by_leader == nullptr || !context.is_single_command) return;
  tables::HooksRow row = stored_hooks(context);
  tables::PartitionRow& partition = context.partition;
  partition.hooks_digest = digest_of(command.hooks);
  partition.hooks_version = command.schema_version;
  partition.has_deadlines = std::ranges::any_of(
      command.hooks, [](const wire::Hook& hook) { return hook.reports(HookEvent::overdue); });
  if (command.hooks.empty()) return context.store.erase(tables::hooks_key());
  if (!have_same_deadlines(row.hooks, command.hooks))
    row.search_at = partition.has_deadlines ? tables::all_of(tables::Kind::live).from : "";
  row.hooks = command.hooks;
  context.store.put(tables::hooks_key(), wire::encode(row));
}

void reads(Gather& gather, const wire::WatchDeadlines& command) {
  gather.have(tables::hooks_key());
  for (const wire::InvocationId& id : command.ids) gather.have(tables::live_key(id));
}

void on(Context& context, const wire::WatchDeadlines& command) {
  tables::HooksRow row = stored_hooks(context);
  if (row.search_at.empty() || row.search_at != command.from) return;
  for (const wire::InvocationId& id : command.ids) {
    PROBE("processor.deadline_set_later");
    if (Live* live = context.live(id)) watch_deadline(context, *live);
  }
  row.search_at = command.to;
  context.store.put(tables::hooks_key(), wire::encode(row));
}

}  // namespace perdure::processor
