#include "sim/perdure/workloads/generator/repair_rules.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::generator {
namespace {

using reference::JournalEntry;

bool shows_failure(const JournalEntry& entry) {
  if (entry.type == wire::MessageType::output_command) return true;
  if (!wire::is_notification(entry.type)) return false;
  const auto notification = wire::decode<wire::Notification>(entry.payload).value();
  const auto* signal = std::get_if<2>(&notification.id);
  return std::holds_alternative<wire::Failure>(notification.result) ||
         (signal != nullptr && *signal == wire::cancel_signal);
}

// A step that awaits a result may be discarded with the id of its callee.
bool is_settled(const JournalEntry& entry) {
  using enum wire::MessageType;
  if (wire::is_notification(entry.type)) return entry.type != call_invocation_id_completion;
  return entry.type == input_command || entry.type == set_state_command ||
         entry.type == clear_state_command || entry.type == clear_all_state_command ||
         entry.type == one_way_call_command || entry.type == send_signal_command;
}

}  // namespace

void RepairRules::follow(const CommittedRecord& committed) {
  const reference::Effects& effects = committed.model->effects();
  const bool may_call = !effects.invocations.empty() || !effects.messages.empty();
  has_seen_upgrade_ |= may_call && committed.model->feature_level() < wire::invocation_labels;
  for (const reference::Arrival& arrival : effects.arrivals) {
    if (arrival.is_new) failed_journals_.erase(arrival.request.id);
    check_labels(arrival.request);
  }
  for (const reference::Invocation& each : effects.retried) check_retry(each);
  for (const reference::Invocation& each : effects.completed) {
    if (std::holds_alternative<wire::Failure>(each.output))
      failed_journals_[each.id()] = each.journal;
  }
}

void RepairRules::forget_log() {
  failed_journals_.clear();
  retries_.clear();
}

bool RepairRules::was_retried_since(const Id& id, Nanos from) const {
  return retries_.contains(id) &&
         std::ranges::any_of(retries_.at(id), [from](Nanos at) { return at >= from; });
}

void RepairRules::check_labels(const wire::Invoke& request) {
  const auto header = std::ranges::find(request.headers, "x-perdure-label", &wire::KeyValue::key);
  if (header == request.headers.end() || (request.invoked_by && has_seen_upgrade_)) return;
  const auto is_written = [&header](const wire::KeyValue& label) {
    return label.key + "=" + label.value == header->value;
  };
  if (std::ranges::any_of(request.labels, is_written)) return;
  universe_.loop.report({.check = "labels-match-request",
                         .subject = "header",
                         .detail = "the label is missing from " + wire::show(request)});
}

void RepairRules::check_retry(const reference::Invocation& retried) {
  const Id& id = retried.id();
  universe_.recorder.count("generated.retries", 1);
  std::vector<std::uint32_t> starts = asked_[id.text()];
  std::ranges::copy(asked_[retried.target().service], std::back_inserter(starts));
  const bool is_with_caller = !retried.waiters.empty();
  if (is_with_caller) universe_.recorder.count("generated.callees_retried", 1);
  std::vector<Nanos>& times = retries_[id];
  if (!is_with_caller) times.push_back(universe_.loop.now());
  if (times.size() > starts.size()) {
    return universe_.loop.report({.check = "retry-was-asked",
                                  .subject = "retry",
                                  .detail = fmt::format("{} requests retried {} {} times",
                                                        starts.size(), id.text(), times.size())});
  }
  const std::vector<JournalEntry> before = std::move(failed_journals_[id]);
  failed_journals_.erase(id);
  for (std::uint32_t index = 0; index < before.size(); ++index) {
    const JournalEntry& entry = before[index];
    if (shows_failure(entry) || (index > 0 && std::ranges::count(starts, index) > 0)) return;
    const auto is_same = [&entry](const JournalEntry& kept) {
      return kept.type == entry.type && kept.payload == entry.payload;
    };
    if (!is_settled(entry) || std::ranges::any_of(retried.journal, is_same)) continue;
    return universe_.loop.report({.check = "retry-keeps-steps",
                                  .subject = "retry",
                                  .detail = fmt::format("{} has lost its entry {}, a {}", id.text(),
                                                        index, name_of(entry.type))});
  }
}

bool has_current_hooks(const reference::State& state, const wire::Schema& schema) {
  const auto definition = [](wire::Hook hook) {
    hook.retention = {};
    return wire::encode(hook);
  };
  return state.deadline_search_at.empty() &&
         std::ranges::equal(state.hooks, schema.hooks, {}, definition, definition);
}

}  // namespace perdure::sim::generator
