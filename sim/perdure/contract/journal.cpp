// Plays a workflow that sends every command of the service protocol, in a drawn order and with
// drawn fields. It checks the results, the replay and the journal's rows in SQL.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "engine/wire/ids.h"
#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

using wire::MessageType;

constexpr Rule has_result = {"concepts.md#how-a-call-runs", "Each step gets its result."};
constexpr Rule replays = {"concepts.md#how-a-call-runs",
                          "The next attempt gets the journal as the handler has reported it."};
constexpr Rule passes_values = {"flow_control.md#scopes-and-limit-keys",
                                "A callee gets the values that its caller has passed."};
constexpr Rule lists_entries = {"sql.md#sys_journal", "Each entry has a row, with its name."};
constexpr Rule returns_outcome = {"concepts.md#errors",
                                  "The output or the terminal error is returned to the caller."};

// The manual names no time. A call's result passes through two partitions, and each may be late.
constexpr Duration result_within = 2 * lateness_max;

std::string shown_result(const wire::NotificationResult& result) {
  return wire::show(wire::Notification::of_completion(0, result));
}

class JournalCase {
 public:
  explicit JournalCase(Session& session) : s_(session) {}

  void run() {
    Json workflow = service_of(s_.name, "WORKFLOW", Json::array({handler_of("run", "WORKFLOW")}));
    workflow["enableLazyState"] = s_.one_in(2);
    s_.deploy(
        {workflow, service_of(callee_, "VIRTUAL_OBJECT", Json::array({handler_of("auto")})),
         service_of(s_.name + "Flow", "WORKFLOW", Json::array({handler_of("auto", "WORKFLOW")}))},
        s_.one_of({5, 6, 7, 7}));
    id_ = s_.send(s_.name + "/key/run", "input", "", {{"x-from", "client"}});
    attempt_ = s_.expect_attempt(has_result, "run");
    s_.expect_equal(passes_values,
                    {attempt_->input.value.content, attempt_->input_header("x-from")},
                    {"input", "client"});
    using Step = void (JournalCase::*)();
    for (int steps = 0; steps < 12; ++steps) {
      (this->*s_.one_of<Step>({&JournalCase::write_state, &JournalCase::read_state,
                               &JournalCase::use_promise, &JournalCase::run_closure,
                               &JournalCase::sleep, &JournalCase::call, &JournalCase::call,
                               &JournalCase::signal}))();
    }
    wait_for_signal();
    complete();
  }

 private:
  template <class Command>
  void command(MessageType type, const Command& message) {
    attempt_->send(type, message);
    commands_.push_back(attempt_->sent.back());
  }
  std::string label() { return names_.emplace_back(fmt::format("step {}", names_.size())); }
  std::string text() { return fmt::format("text {}", s_.below(1000)); }
  wire::Failure failure() {
    return {.code = 418, .message = text(), .metadata = {{"why", text()}}};
  }

  template <std::size_t index = 1, class Id = std::uint32_t>
  wire::NotificationResult result_of(const Id& id) {
    s_.expect(has_result,
              s_.wait_for([&] { return attempt_->notification<index>(id).has_value(); },
                          s_.now() + result_within),
              fmt::format("{} has none after {}", id, wire::name_of(commands_.back().type)));
    return *attempt_->notification<index>(id);
  }
  void expect_result(const wire::NotificationResult& observed,
                     const wire::NotificationResult& promised) {
    s_.expect_equal(has_result, shown_result(observed), shown_result(promised));
  }
  // Sets `field`, a variant, to a value or a failure, and returns that.
  template <class Field>
  wire::NotificationResult draw_outcome(Field& field) {
    if (s_.one_in(2)) return field.template emplace<wire::Failure>(failure());
    return field.template emplace<wire::Value>(text());
  }

  void write_state() {
    const std::string key = s_.one_of({"x", "y"});
    if (s_.one_in(5)) {
      command(MessageType::clear_all_state_command, wire::CompletableCommand{.name = label()});
      state_.clear();
    } else if (s_.one_in(4)) {
      command(MessageType::clear_state_command, wire::ClearStateCommand{key, label()});
      state_.erase(key);
    } else {
      state_[key] = text();
      command(MessageType::set_state_command, wire::SetStateCommand{key, {state_[key]}, label()});
    }
  }

  void read_state() {
    const std::string key = s_.one_of({"x", "y"});
    wire::GetEagerStateCommand eager = {.key = key, .result = wire::Void(), .name = label()};
    wire::NotificationResult value = wire::Void();
    if (state_.contains(key)) value = eager.result.emplace<wire::Value>(state_[key]);
    command(MessageType::get_eager_state_command, eager);
    command(MessageType::get_lazy_state_command,
            wire::GetLazyStateCommand{key, ++completions_, label()});
    expect_result(result_of(completions_), value);
    wire::StateKeys keys;
    for (const auto& [name, stored] : state_) keys.keys.push_back(name);
    command(MessageType::get_lazy_state_keys_command,
            wire::CompletableCommand{++completions_, label()});
    expect_result(result_of(completions_), keys);
    if (state_.empty())
      command(MessageType::get_eager_state_keys_command, wire::CompletableCommand{.name = label()});
  }

  void use_promise() {
    const std::string key = fmt::format("promise {}", completions_);
    command(MessageType::peek_promise_command, wire::PromiseCommand{key, ++completions_, label()});
    expect_result(result_of(completions_), wire::Void());
    const std::uint32_t awaited = ++completions_;
    command(MessageType::get_promise_command, wire::PromiseCommand{key, awaited, label()});
    wire::CompletePromiseCommand completion = {
        .key = key, .result_completion_id = ++completions_, .name = label()};
    const wire::NotificationResult outcome = draw_outcome(completion.completion);
    command(MessageType::complete_promise_command, completion);
    expect_result(result_of(completions_), wire::Void());
    expect_result(result_of(awaited), outcome);
    ++promises_;
  }

  void run_closure() {
    command(MessageType::run_command, wire::CompletableCommand{++completions_, label()});
    wire::ProposeRunCompletionMessage proposal = {.result_completion_id = completions_};
    wire::NotificationResult outcome = wire::Value{proposal.result.emplace<std::string>(text())};
    if (s_.one_in(2)) outcome = proposal.result.emplace<wire::Failure>(failure());
    attempt_->send(MessageType::propose_run_completion, proposal);
    expect_result(result_of(completions_), outcome);
  }

  void sleep() {
    const auto now = static_cast<std::uint64_t>(s_.wall().time_since_epoch().count());
    command(MessageType::sleep_command, wire::SleepCommand{now, ++completions_, label()});
    expect_result(result_of(completions_), wire::Void());
  }

  void call() {
    if (s_.one_in(2)) {
      auto message = draw_call<wire::CallCommand>();
      message.result_completion_id = ++completions_;
      command(MessageType::call_command, message);
      check_callee(message);
      expect_result(result_of(message.result_completion_id), wire::Value{message.parameter});
    } else {
      const auto message = draw_call<wire::OneWayCallCommand>();
      command(MessageType::one_way_call_command, message);
      check_callee(message);
    }
  }

  template <class Call>
  Call draw_call() {
    const bool is_workflow = s_.one_in(3);
    Call message = {.service_name = is_workflow ? s_.name + "Flow" : callee_,
                    .handler_name = "auto",
                    .parameter = text(),
                    .headers = {{"x-from", text()}},
                    .key = fmt::format("key{}", completions_),
                    .invocation_id_notification_idx = ++completions_,
                    .name = label()};
    if (!is_workflow && s_.one_in(2)) message.idempotency_key = text();
    if (attempt_->version < 7 || s_.draw_scope().empty()) return message;
    message.scope = s_.name;
    if (s_.one_in(2)) message.limit_key = "eu/batch";
    return message;
  }

  template <class Call>
  void check_callee(const Call& message) {
    const AttemptPtr callee = s_.expect_attempt(passes_values, "auto");
    const wire::StartMessage& start = callee->start;
    s_.expect_equal(
        passes_values,
        {callee->service, start.key, callee->input.value.content, callee->input_header("x-from"),
         start.scope.value_or(""), start.limit_key.value_or("")},
        {message.service_name, message.key, message.parameter, message.headers[0].value,
         message.scope.value_or(""), message.limit_key.value_or("")});
    expect_result(result_of(message.invocation_id_notification_idx), callee->id());
    wire::AttachCommand attach = {.target = callee->id()};
    if (message.service_name != callee_) {
      attach.target = wire::WorkflowTarget{message.service_name, message.key, message.scope};
    } else if (message.idempotency_key) {
      attach.target = wire::IdempotentRequestTarget{callee_, message.key, "auto",
                                                    *message.idempotency_key, message.scope};
    }
    for (const MessageType type :
         {MessageType::attach_invocation_command, MessageType::get_invocation_output_command}) {
      attach.result_completion_id = ++completions_;
      attach.name = label();
      command(type, attach);
      expect_result(result_of(completions_), wire::Value{message.parameter});
    }
    s_.expect_members(passes_values, s_.invocation(callee->id(), "*"),
                      {{"invoked_by", "service"}, {"invoked_by_id", id_}});
  }

  void signal() {
    const std::uint32_t number = ++signals_;
    if (s_.one_in(3)) {
      wire::CompleteAwakeableCommand message = {
          .awakeable_id =
              wire::AwakeableId{wire::InvocationId::from_text(id_).value(), number}.text(),
          .name = label()};
      const wire::NotificationResult outcome = draw_outcome(message.result);
      command(MessageType::complete_awakeable_command, message);
      return expect_result(result_of<2>(number), outcome);
    }
    wire::SendSignalCommand message = {.target_invocation_id = id_,
                                       .signal = number,
                                       .result = wire::Void(),
                                       .entry_name = label()};
    const wire::NotificationResult outcome =
        s_.one_in(3) ? wire::Void() : draw_outcome(message.result);
    const bool is_named = s_.one_in(2);
    if (is_named) message.signal = std::to_string(number);
    command(MessageType::send_signal_command, message);
    expect_result(is_named ? result_of<3>(std::to_string(number)) : result_of<2>(number), outcome);
  }

  void wait_for_signal() {
    command(MessageType::get_promise_command,
            wire::PromiseCommand{"never", ++completions_, label()});
    attempt_->suspend({.completions = {completions_},
                       .signals = {wire::first_awakeable_signal},
                       .named_signals = {"never"},
                       .combinator = wire::Combinator::first_completed});
    s_.eventually(has_result, [this] { return s_.status_of(id_); }, "suspended");
    std::vector<std::string> names;
    for (const Json& row :
         s_.rows("SELECT name FROM sys_journal WHERE id = '" + id_ + "' ORDER BY index")) {
      if (!row.value("name", "").empty()) names.push_back(row.at("name"));
    }
    s_.expect_equal(lists_entries, names, names_);
    s_.expect_equal(lists_entries,
                    s_.rows("SELECT key FROM sys_promise WHERE completed AND service_name = '" +
                            s_.name + "' AND service_key = 'key'")
                        .size(),
                    promises_);
    s_.resolve_awakeable(id_);
    attempt_ = s_.expect_attempt(has_result, "run");
    std::vector<Frame> replayed;
    std::ranges::copy_if(attempt_->received, std::back_inserter(replayed), [](const Frame& frame) {
      return wire::is_command(frame.type) && frame.type != MessageType::input_command;
    });
    const auto content = [](const Frame& frame) { return std::pair(frame.type, frame.payload); };
    s_.expect(
        replays, std::ranges::equal(replayed, commands_, {}, content, content),
        fmt::format("{} commands differ from the {} sent", replayed.size(), commands_.size()));
  }

  void complete() {
    wire::OutputCommand output = {.name = "output"};
    const wire::NotificationResult outcome = draw_outcome(output.result);
    attempt_->complete(output);
    const Response response = s_.ingress("GET /restate/workflow/" + s_.name + "/key/attach");
    if (const auto* value = std::get_if<wire::Value>(&outcome))
      return s_.expect_equal(returns_outcome, response.body, value->content);
    const auto& failed = std::get<wire::Failure>(outcome);
    s_.expect_status(returns_outcome, response, static_cast<int>(failed.code));
    s_.expect_members(
        returns_outcome, response.json,
        {{"message", failed.message}, {"metadata", {{"why", failed.metadata[0].value}}}});
  }

  Session& s_;
  const std::string callee_ = s_.name + "Callee";
  std::string id_;
  AttemptPtr attempt_;
  std::vector<Frame> commands_;
  std::vector<std::string> names_;  // of the commands
  std::map<std::string, std::string> state_;
  std::uint32_t completions_ = 0, promises_ = 0, signals_ = wire::first_awakeable_signal;
};

}  // namespace

void check_journal(Session& session) { JournalCase(session).run(); }

}  // namespace perdure::sim::contract
