// Drives retry_plan.h from text.
//
//   journal ENTRY...      starts another failed invocation; its input is entry 0
//       run:N call:N workflow:N sleep:N    a step named N; a call is followed by its callee's id
//       ok:N fail:N                        the result of that step
//       get:KEY:VALUE set:KEY:VALUE keys   use of state; `keys` finds none
//       signal_to:N                        a signal to the callee of N
//       signal cancel                      arrives from outside
//       throw:MESSAGE                      the output; a failed step's message is its name
//   object [locked] [KEY=VALUE...]         it is an exclusive handler of this object
//   callee N=gone|failed|running|retried   `failed` unless given
//   retry [from=INDEX] [force]
//   with_caller [fixed_id]                 whether a caller's retry would include it
#include "engine/admin/retry_plan.h"

#include <map>
#include <string>
#include <vector>

#include "engine/wire/journal_steps.h"
#include "engine/wire/scope.h"
#include "tests/support/script_fields.h"

namespace perdure::admin {
namespace {

using enum wire::MessageType;

constexpr wire::InvocationId failed_id{.partition_key = 1, .uuid = {.high = 2, .low = 3}};

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    if (c.verb == "retry") return retry(c);
    if (c.verb == "with_caller")
      return tests::yes_or_no(is_retried_with_caller(past_, tests::has_word(c, "fixed_id")));
    if (c.verb == "journal") {
      *this = Driver();
      past_.failure = wire::Failure{.code = 409, .message = "killed"};
      if (!c.words.empty()) put("input", input_command, wire::InputCommand());
      for (const std::string& word : c.words) add(word);
    } else if (c.verb == "object") {
      set_object(c);
    } else if (c.verb == "callee") {
      for (const auto& [name, status] : c.fields) statuses_[steps_.at(name).callee] = status;
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  struct Step {
    std::uint32_t completion = 0;
    wire::MessageType result = run_completion;
    wire::InvocationId callee = {};
  };

  void put(const std::string& word, wire::MessageType type, const auto& message) {
    std::string frame;
    wire::put_message(frame, type, message);
    words_[frame] = word;
    past_.journal += frame;
  }

  void add(const std::string& word) {
    const std::string kind = word.substr(0, word.find(':'));
    const std::string name = kind == word ? "" : word.substr(kind.size() + 1);
    const std::string key = name.substr(0, name.find(':'));
    const wire::Value value{.content = name.substr(name.find(':') + 1)};
    const std::uint32_t code = name == "cancelled" ? 409 : name == "timeout" ? 408 : 500;
    const wire::Failure failure{.code = code, .message = name};
    const auto result = [&](wire::NotificationResult what) {
      const Step& step = steps_.at(name);
      put(word, step.result, wire::Notification::of_completion(step.completion, std::move(what)));
    };
    if (kind == "ok") return result(wire::Value());
    if (kind == "fail") return result(failure);
    if (kind == "get")
      return put(word, get_eager_state_command,
                 wire::GetEagerStateCommand{.key = key, .result = value});
    if (kind == "set")
      return put(word, set_state_command, wire::SetStateCommand{.key = key, .value = value});
    if (kind == "keys") return put(word, get_eager_state_keys_command, wire::InputCommand());
    if (kind == "signal_to")
      return put(word, send_signal_command,
                 wire::SendSignalCommand{.target_invocation_id = steps_.at(name).callee.text(),
                                         .signal = std::string("go")});
    if (kind == "signal" || kind == "cancel") {
      const std::uint32_t index =
          kind == "cancel" ? wire::cancel_signal : wire::first_awakeable_signal;
      return put(word, signal_notification, wire::Notification::of_signal(index, wire::Void()));
    }
    if (kind != "throw") return add_step(word, kind, name);
    past_.failure = failure;
    put(word, output_command, wire::OutputCommand{.result = failure});
  }

  void add_step(const std::string& word, const std::string& kind, const std::string& name) {
    const auto id = static_cast<std::uint32_t>(2 * (steps_.size() + 1));
    Step& step = steps_[name] = {.completion = id};
    if (kind == "run")
      return put(word, run_command,
                 wire::CompletableCommand{.result_completion_id = id, .name = name});
    if (kind == "sleep") {
      step.result = sleep_completion;
      return put(word, sleep_command, wire::SleepCommand{.result_completion_id = id, .name = name});
    }
    CHECK(kind == "call" || kind == "workflow");
    step.result = call_completion;
    step.callee = kind == "workflow" ? wire::workflow_id("Callee", name, "")
                                     : wire::InvocationId{.partition_key = id, .uuid = {1, 1}};
    put(word, call_command,
        wire::CallCommand{.service_name = "Callee",
                          .key = name,
                          .invocation_id_notification_idx = id - 1,
                          .result_completion_id = id,
                          .name = name});
    put("id:" + name, call_invocation_id_completion,
        wire::Notification::of_completion(id - 1, step.callee.text()));
  }

  void set_object(const tests::Command& c) {
    past_.target.handler_type = wire::HandlerType::exclusive;
    past_.is_locked = tests::has_word(c, "locked");
    past_.state.clear();
    past_.state_keys = 0;
    for (const auto& [key, value] : c.fields) {
      past_.state.push_back({key, wire::state_hash(value)});
      past_.state_keys += wire::state_hash(key);
    }
  }

  CalleeStatus status_of(const wire::InvocationId& callee) {
    const std::string& status = statuses_[callee];
    return status == "gone"      ? CalleeStatus::gone
           : status == "running" ? CalleeStatus::unfinished_or_succeeded
           : status == "retried" ? CalleeStatus::retried
                                 : CalleeStatus::failed;
  }

  std::string word_of(wire::MessageType type, std::string_view payload) const {
    std::string frame;
    wire::put_frame(frame, type, payload);
    return words_.at(frame);
  }

  std::string retry(const tests::Command& c) {
    RetryRequest request{
        .id = failed_id,
        .is_forced = tests::has_word(c, "force"),
        .status_of = [this](const wire::InvocationId& id, bool) { return status_of(id); }};
    if (c.fields.contains("from")) request.from = tests::number(c, "from");
    const OrRefused<wire::Retry> plan = plan_retry(request, past_);
    if (!plan) {
      const std::string& message = plan.error().message;
      return std::to_string(plan.error().status) + message.substr(message.find(':')) + "\n";
    }
    std::string text = "keeps";
    const wire::JournalSteps kept(plan->journal);
    for (const wire::FrameView& frame : kept.frames())
      text += " " + word_of(frame.header.type, frame.payload);
    for (const wire::Reopened& step : plan->reopened)
      text += (step.awaits_callee ? "\nawaits " : "\nrepeats ") +
              word_of(step.entry.type, step.entry.payload);
    for (const wire::StateDigest& entry : plan->state) text += "\nexpects the state " + entry.key;
    return text + (plan->state_keys ? "\nexpects the same keys\n" : "\n");
  }

  Past past_;
  std::map<std::string, std::string> words_;  // by frame
  std::map<std::string, Step> steps_;
  std::map<wire::InvocationId, std::string> statuses_;
};

}  // namespace
}  // namespace perdure::admin

int main(int argc, char** argv) { return tests::script_main(argc, argv, perdure::admin::Driver()); }
