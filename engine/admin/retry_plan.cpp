#include "engine/admin/retry_plan.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <string>

#include "engine/admin/late_signals.h"
#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/wire/journal_steps.h"
#include "engine/wire/json.h"

namespace perdure::admin {
namespace {

using wire::JournalStep;
using wire::MessageType;

constexpr std::size_t recorded_text_bytes_max = 4 << 10, quoted_name_bytes_max = 100;

std::string quoted_name(std::string_view name) {
  return "'" + wire::utf8_text(std::string(name.substr(0, quoted_name_bytes_max))) + "'";
}

std::string described(const JournalStep& step) {
  return "step " + quoted_name(step.name()) + " (entry " + std::to_string(step.index) + ")";
}

// SDKs pass a cancellation on to their callees by themselves.
bool has_effect(const JournalStep& step) {
  using enum MessageType;
  const MessageType type = step.command.header.type;
  if (type == send_signal_command) {
    const auto send = wire::decode<wire::SendSignalCommand>(step.command.payload);
    return send && send->signal != decltype(send->signal)(wire::cancel_signal);
  }
  return type == run_command || type == call_command || type == one_way_call_command ||
         type == set_state_command || type == clear_state_command ||
         type == clear_all_state_command || type == complete_promise_command ||
         type == complete_awakeable_command;
}

// The handler repeats a run by itself, and the other commands get their result at once.
bool needs_reopening(MessageType type) {
  using enum MessageType;
  return type == sleep_command || type == get_promise_command || type == call_command ||
         type == attach_invocation_command || type == get_invocation_output_command;
}

bool has_fixed_id(const JournalStep& step, const wire::InvocationId& callee) {
  const auto call = wire::decode<wire::CallCommand>(step.command.payload).value();
  return call.idempotency_key ||
         callee == wire::workflow_id(call.service_name, call.key, call.scope.value_or(""));
}

class RetryPlanner {
 public:
  RetryPlanner(const RetryRequest& request, const Past& past)
      : request_(request),
        past_(past),
        journal_(past.journal),
        failure_(journal_.failure_point(past.failure.value())),
        from_(request.from) {}

  OrRefused<wire::Retry> plan() {
    if (past_.journal.empty()) {
      return refusal(410,
                     "its journal is no longer kept. Set failure_retention to keep it longer.");
    }
    // Keeping a compensation only makes it fail again, but discarding a step could repeat it.
    if (!from_ && request_.is_forced && failure_.is_guess &&
        first_effect_from(failure_.index) != nullptr)
      from_ = end();
    if (from_) {
      TRY_VOID(take_given_cut(*from_));
    } else {
      find_cut();
    }
    CHECK(cut_ >= 1 && cut_ <= size());  // The input is always kept.
    if (!request_.is_forced) TRY_VOID(check_compensations());
    if (!request_.is_forced) TRY_VOID(check_callees());
    TRY_VOID(check_callee_ids());
    wire::Retry retry{.id = request_.id,
                      .born = past_.born,
                      .reopened = reopened_steps(),
                      .failure = recorded_failure()};
    keep_entries(retry);
    if (!request_.is_forced) TRY_VOID(expect_state(retry));
    if (past_.target.handler_type == wire::HandlerType::exclusive && past_.is_locked &&
        retry.depends_on_object()) {
      auto busy = refusal(409,
                          "another invocation holds its object, and may change what the kept steps "
                          "rely on. Try again when the object is idle.");
      busy.error().code = object_is_busy;
      return busy;
    }
    return retry;
  }

 private:
  std::unexpected<Refused> refusal(int status, const std::string& why) const {
    return std::unexpected(Refused{
        .status = status,
        .message = "The invocation '" + request_.id.text() + "' cannot be retried: " + why});
  }

  std::uint32_t size() const { return static_cast<std::uint32_t>(journal_.frames().size()); }

  std::uint32_t end() const {
    const JournalStep& last = journal_.steps().back();
    return last.command.header.type == MessageType::output_command ? last.index : size();
  }

  const JournalStep* first_effect_from(std::uint32_t index) const {
    const auto found = std::ranges::find_if(journal_.steps(), [index](const JournalStep& step) {
      return step.index >= index && has_effect(step);
    });
    return found != journal_.steps().end() ? &*found : nullptr;
  }

  OrRefused<void> take_given_cut(std::uint32_t from) {
    cut_ = std::max(from, 1U);
    if (cut_ > end())
      return refusal(
          400, "'from' must be at most " + std::to_string(end()) + ", where its journal ends.");
    if (cut_ == end() || wire::is_command(journal_.frames()[cut_].header.type)) return {};
    return refusal(
        400, "entry " + std::to_string(cut_) +
                 " is a result or a signal. Give the index of the step that should run again.");
  }

  // Steps at the end are discarded, so that the fixed code may replace them. One that other steps
  // have overtaken, or whose callee goes on, keeps its place and loses only its result. A
  // failure after which the handler took no step has not been handled, so it is repeated too.
  void find_cut() {
    cut_ = failure_.index;
    bool is_last = true;
    std::uint32_t last_step = 0;
    for (const JournalStep& step : std::views::reverse(journal_.steps())) {
      if (step.index >= failure_.index) continue;
      last_step = std::max(last_step, step.index);
      const std::uint32_t unhandled_from = failure_.step != nullptr ? last_step : failure_.index;
      const bool has_failed =
          &step == failure_.step || (step.has_failed && step.result_at >= unhandled_from);
      if (has_failed && can_repeat_in_place(step)) repeated_.insert(step.index);
      is_last = is_last && (has_failed || step.is_open()) && !awaits_callee(step);
      if (is_last) cut_ = step.index;
      PROBE_IF(!is_last && has_failed, "admin.retry_repeats_parallel_step");
    }
  }

  static bool can_repeat_in_place(const JournalStep& step) {
    const MessageType type = step.command.header.type;
    return type == MessageType::run_command || needs_reopening(type);
  }

  bool needs_result(const JournalStep& step) const {
    return step.is_open() || repeated_.contains(step.index);
  }

  // Absent unless the step is a call that needs a result.
  std::optional<CalleeStatus> callee_status(const JournalStep& step) const {
    const std::optional<wire::InvocationId> callee = journal_.callee_of(step);
    if (!callee || step.command.header.type != MessageType::call_command || !needs_result(step))
      return std::nullopt;
    return status_of(*callee, has_fixed_id(step, *callee));
  }

  CalleeStatus status_of(const wire::InvocationId& callee, bool has_fixed_id) const {
    if (!statuses_.contains(callee)) statuses_[callee] = request_.status_of(callee, has_fixed_id);
    return statuses_.at(callee);
  }

  bool awaits_callee(const JournalStep& step) const {
    const std::optional<CalleeStatus> status = callee_status(step);
    return status == CalleeStatus::retried || status == CalleeStatus::unfinished_or_succeeded;
  }

  bool runs_again(const JournalStep& step) const {
    return step.index >= cut_ || (needs_result(step) && !awaits_callee(step));
  }

  OrRefused<void> check_compensations() const {
    const JournalStep* effect = first_effect_from(std::max(failure_.index, cut_));
    if (effect == nullptr) return {};
    PROBE("admin.retry_refused_after_compensation");
    const std::string ran = "it ran " + described(*effect) + " after ";
    if (from_ || !failure_.is_guess) {
      return refusal(409,
                     ran +
                         "the failure, which may have undone earlier steps. If it undid nothing, "
                         "add force=true; the steps after the failure are then discarded.");
    }
    return refusal(
        409, ran +
                 (failure_.step != nullptr ? "the failure of " + described(*failure_.step)
                                           : "a cancellation or rejection") +
                 ", and then ended with another error. If it had recovered, add force=true, which "
                 "keeps all steps. To repeat an earlier step, also give its entry as 'from'.");
  }

  // A call to a workflow, or with an idempotency key, would find the same failed invocation.
  OrRefused<void> check_callees() const {
    for (const JournalStep& step : journal_.steps()) {
      const std::optional<wire::InvocationId> callee = journal_.callee_of(step);
      if ((step.index < cut_ || !from_) && callee_status(step) == CalleeStatus::gone) {
        return refusal(409, "the callee of " + described(step) +
                                " is no longer kept, so it is unknown what that has done. To call "
                                "it again, add force=true.");
      }
      if (step.command.header.type != MessageType::call_command || !callee || !runs_again(step) ||
          !has_fixed_id(step, *callee) || !(step.has_failed || step.is_open()))
        continue;
      const CalleeStatus status = status_of(*callee, /*has_fixed_id=*/true);
      if (status != CalleeStatus::failed && status != CalleeStatus::retried) continue;
      return refusal(409, described(step) + " would find its callee " + callee->text() +
                              " again, which has failed. Repair that invocation first, or purge it "
                              "and add force=true.");
    }
    return {};
  }

  // A call that is made again gets a new callee. A kept step that names the old one could not be
  // replayed, or would hand out an id that leads nowhere.
  OrRefused<void> check_callee_ids() const {
    std::map<std::string, const JournalStep*, std::less<>> replaced;
    for (const JournalStep& step : journal_.steps()) {
      if (step.index >= cut_) break;
      const std::string_view payload = step.command.payload;
      for (std::size_t at = 0;
           !replaced.empty() && (at = payload.find("inv_1", at)) != std::string_view::npos; ++at) {
        const std::string_view id = payload.substr(at, replaced.begin()->first.size());
        const auto call = replaced.find(id);
        if (call == replaced.end()) continue;
        return refusal(409, described(*call->second) + " would get a new callee, but " +
                                described(step) +
                                " has used the id of the old one. Retry it from entry " +
                                std::to_string(step.index) + " or earlier.");
      }
      const std::optional<wire::InvocationId> callee = journal_.callee_of(step);
      if (callee && step.command.header.type == MessageType::call_command && runs_again(step) &&
          !has_fixed_id(step, *callee))
        replaced[callee->text()] = &step;
    }
    return {};
  }

  void keep_entries(wire::Retry& retry) const {
    std::vector<bool> is_kept(size());
    LateSignals late(request_.id);
    for (std::uint32_t index = 0; index < size(); ++index) {
      const wire::FrameView& frame = journal_.frames()[index];
      if (index < cut_) late.see_in_prefix(frame);
      const bool is_early = index < cut_ || late.belongs_to_prefix(frame);
      if (frame.header.type != MessageType::signal_notification) continue;
      is_kept[index] = from_ ? is_early : index != failure_.index && !journal_.is_cancel(index);
    }
    for (const JournalStep& step : journal_.steps()) {
      is_kept[step.index] = step.index < cut_;
      if (step.callee_id_at) is_kept[*step.callee_id_at] = !runs_again(step);
      if (step.result_at) is_kept[*step.result_at] = step.index < cut_ && !needs_result(step);
    }
    for (std::uint32_t index = 0; index < size(); ++index) {
      if (!is_kept[index]) continue;
      const wire::FrameView& frame = journal_.frames()[index];
      wire::put_frame(retry.journal, frame.header.type, frame.payload);
      if (index < past_.entry_times.size()) retry.entry_times.push_back(past_.entry_times[index]);
    }
  }

  std::vector<wire::Reopened> reopened_steps() const {
    std::vector<wire::Reopened> steps;
    for (const JournalStep& step : journal_.steps()) {
      const MessageType type = step.command.header.type;
      if (step.index >= cut_ || !needs_reopening(type) || !needs_result(step)) continue;
      wire::Entry entry{
          .id = request_.id, .type = type, .payload = std::string(step.command.payload)};
      if (const auto callee = journal_.callee_of(step)) entry.callee = wire::Callee{.id = *callee};
      steps.push_back({.entry = std::move(entry), .awaits_callee = awaits_callee(step)});
    }
    return steps;
  }

  OrRefused<void> expect_state(wire::Retry& retry) const {
    const wire::StateUse use = journal_.state_use(cut_);
    const std::string advice = " Retry it from an earlier step, or add force=true.";
    for (const auto& [key, hash] : use.values) {
      retry.state.push_back({key, hash});
      const auto now = std::ranges::lower_bound(past_.state, key, {}, &wire::StateDigest::key);
      if (now != past_.state.end() && *now == retry.state.back()) continue;
      PROBE("admin.retry_refused_for_changed_state");
      return refusal(409, "the kept steps used the state " + quoted_name(key) +
                              ", which has changed since." + advice);
    }
    if (use.knows_all_keys) retry.state_keys = use.keys;
    if (!use.knows_all_keys || use.keys == past_.state_keys) return {};
    return refusal(409,
                   "the kept steps used the set of state keys, which has changed since." + advice);
  }

  wire::AttemptError recorded_failure() const {
    const auto shortened = [](const std::string& text) {
      return wire::utf8_text(text.substr(0, recorded_text_bytes_max));
    };
    wire::AttemptError error{.code = past_.failure.value().code,
                             .message = shortened(past_.failure.value().message),
                             .stacktrace = shortened(past_.stacktrace)};
    if (const JournalStep* step = failure_.is_guess ? nullptr : failure_.step) {
      error.command_index = static_cast<std::uint32_t>(step - journal_.steps().data());
      error.command_name = shortened(step->name());
      error.command_type = step->command.header.type;
    }
    return error;
  }

  const RetryRequest& request_;
  const Past& past_;
  const wire::JournalSteps journal_;
  const wire::FailurePoint failure_;
  std::optional<std::uint32_t> from_;
  std::uint32_t cut_ = 1;             // The steps from this index on are discarded.
  std::set<std::uint32_t> repeated_;  // the steps whose failure is discarded
  mutable std::map<wire::InvocationId, CalleeStatus> statuses_;
};

}  // namespace

bool is_retried_with_caller(const Past& callee, bool has_fixed_id) {
  const wire::JournalSteps journal(callee.journal);
  const bool has_work = std::ranges::any_of(journal.steps(), [](const JournalStep& step) {
    return has_effect(step) &&
           (!step.has_failed || step.command.header.type != MessageType::run_command);
  });
  return !callee.journal.empty() && (has_work || has_fixed_id);
}

OrRefused<wire::Retry> plan_retry(const RetryRequest& request, const Past& past) {
  return RetryPlanner(request, past).plan();
}

}  // namespace perdure::admin
