#include "net/migration/journal_summary.h"

#include <map>

#include "engine/processor/context.h"
#include "engine/processor/entries.h"

namespace perdure::migration {
namespace {

class Summarizer {
 public:
  Summarizer(const Invocation& invocation, bool has_older_ids)
      : invocation_(invocation), has_older_ids_(has_older_ids) {}

  Result<JournalSummary> run() {
    for (const Entry& entry : invocation_.entries) {
      ++summary_.journal.entries;
      if (wire::is_notification(entry.type)) TRY_VOID(add_notification(entry));
    }
    for (const Entry& entry : invocation_.entries) {
      if (wire::is_command(entry.type)) TRY_VOID(add_command(entry));
    }
    return std::move(summary_);
  }

 private:
  // A handler has seen, or will see in its next replay, every cancellation and named signal.
  Result<void> add_notification(const Entry& entry) {
    TRY(notification, wire::decode<wire::Notification>(entry.payload));
    tables::JournalRow& journal = summary_.journal;
    const bool has_failed = std::holds_alternative<wire::Failure>(notification.result);
    if (const auto* completion = std::get_if<1>(&notification.id)) {
      journal.completions.insert(*completion);
      if (has_failed) journal.failures.insert(*completion);
      if (const auto* callee = std::get_if<std::string>(&notification.result))
        callees_[*completion] = *callee;
    } else if (const auto* signal = std::get_if<2>(&notification.id);
               signal != nullptr && *signal != wire::cancel_signal) {
      journal.signals.insert(*signal);
      if (has_failed) journal.failed_signals.insert(*signal);
    } else if (const auto* name = std::get_if<3>(&notification.id)) {
      std::erase_if(journal.named_signals,
                    [name](const tables::NamedSignal& each) { return each.name == *name; });
      journal.named_signals.push_back({.name = *name, .failed = has_failed, .heard = true});
    }
    return {};
  }

  Result<void> add_command(const Entry& entry) {
    ++summary_.journal.commands;
    if (entry.type == wire::MessageType::output_command) {
      TRY(output, wire::decode<wire::OutputCommand>(entry.payload));
      summary_.output = std::move(output.result);
    }
    if (invocation_.completed) return {};
    TRY(command, wire::decode<wire::CompletableCommand>(entry.payload));
    const std::uint32_t completion = command.result_completion_id;
    return completion == 0 || summary_.journal.completions.contains(completion)
               ? Result<void>()
               : add_open_command(entry, completion);
  }

  Result<void> add_open_command(const Entry& entry, std::uint32_t completion) {
    using enum wire::MessageType;
    const auto waiter = [&](wire::MessageType type) {
      return wire::Waiter{invocation_.id, type, completion, invocation_.row.born};
    };
    if (entry.type == sleep_command) {
      TRY(sleep, wire::decode<wire::SleepCommand>(entry.payload));
      summary_.open_sleeps.push_back({processor::date_of(sleep.wake_up_time), completion});
    } else if (entry.type == call_command) {
      TRY(call, wire::decode<wire::CallCommand>(entry.payload));
      const auto callee =
          wire::InvocationId::from_text(callees_[call.invocation_id_notification_idx]);
      if (!callee) return fail(Code::corrupt, "a call lacks the id of its callee");
      summary_.open_calls.push_back({*callee, completion});
      summary_.awaited_invocations.emplace_back(*callee, waiter(call_completion));
    } else if (entry.type == attach_invocation_command) {
      TRY(attach, wire::decode<wire::AttachCommand>(entry.payload));
      const auto* const request = std::get_if<wire::IdempotentRequestTarget>(&attach.target);
      summary_.awaited_invocations.emplace_back(
          request != nullptr ? wire::attached_id(*request, has_older_ids_)
                             : processor::target_of(attach).value_or(wire::InvocationId()),
          waiter(attach_invocation_completion));
    } else if (entry.type == get_promise_command) {
      TRY(promise, wire::decode<wire::PromiseCommand>(entry.payload));
      summary_.awaited_promises.emplace_back(promise.key, waiter(get_promise_completion));
    } else if (entry.type != run_command) {
      return fail(Code::corrupt, "the response to its " + std::string(wire::name_of(entry.type)) +
                                     " is on its way between partitions");
    }
    return {};
  }

  const Invocation& invocation_;
  const bool has_older_ids_;
  JournalSummary summary_;
  std::map<std::uint32_t, std::string> callees_;  // by completion id
};

}  // namespace

Result<JournalSummary> summarize(const Invocation& invocation, bool has_older_ids) {
  const std::vector<Entry>& entries = invocation.entries;
  if (entries.empty() && !invocation.completed)
    return fail(Code::corrupt, "the API hides its input, which Restate 1.8 shows");
  if (entries.empty() || entries.front().type != wire::MessageType::input_command ||
      entries.size() < invocation.row.journal.entries)
    return fail(Code::corrupt, "the API does not show its whole journal");
  return Summarizer(invocation, has_older_ids).run();
}

}  // namespace perdure::migration
