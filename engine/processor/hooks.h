// How apply reports to hooks (wire/hooks.h). The record that makes an invocation fail, pause or
// become overdue also puts the hook's call in the outbox, so each event gets exactly one call.
// hook_copier.h is the leader's part. In a partition without hooks, nothing here reads a row.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "engine/processor/context.h"

namespace perdure::processor {

std::uint64_t digest_of(std::span<const wire::Hook> hooks);  // 0 exactly if there is none

// A report looks for its step in the end of the journal, which these rows hold.
struct ReportedRows {
  std::vector<tables::Key> frames;  // in order
  std::vector<std::uint64_t> payloads;
};
ReportedRows reported_rows(const wire::InvocationId& id, const tables::JournalRow& journal);

// Call this before the invocation's journal goes.
void report_failure(Context& context, const Live& live, const wire::Failure& failure,
                    wire::HookEvent event);
void report_pause(Context& context, const Live& live, const wire::Pause& pause);
void report_overdue(Context& context, Live& live);

// Sets the invocation's timer to the next time at which it becomes overdue for a hook.
void watch_deadline(Context& context, Live& live);
void drop_deadline(Context& context, Live& live);

}  // namespace perdure::processor
