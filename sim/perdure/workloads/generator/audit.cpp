#include "sim/perdure/workloads/generator/audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::generator {
namespace {

std::chrono::milliseconds retention_or_default(bool is_declared, std::uint32_t ms) {
  return is_declared ? std::chrono::milliseconds(ms) : std::chrono::hours(24);
}

}  // namespace

void Audit::follow(const CommittedRecord& committed) {
  const reference::State& state = committed.model->state();
  const reference::Effects& effects = committed.model->effects();
  if (committed.replaces_partitions()) partitions_.clear();
  partitions_[committed.partition] = &state;
  read_indexes_.follow(committed);
  repairs_.follow(committed);
  for (const reference::Invocation& each : effects.retried) created_.push_back(each.id());
  for (const reference::Arrival& arrival : effects.arrivals) {
    const wire::Invoke& request = arrival.request;
    const auto declared =
        find_handler(application_, request.target.service, request.target.handler);
    if (!declared) continue;
    check_request(arrival, committed.model->feature_level());
    check_id(*declared, request);
    if (!arrival.is_new) continue;
    if (!request.inherited) check_retention(*declared, request);
    check_seed(request);
    generations_[request.id].push_back({universe_.loop.now(), request});
    created_.push_back(request.id);
  }
  for (const reference::ObjectName& name : effects.objects) {
    std::vector<Version>& versions = versions_.try_emplace(name, 1).first->second;
    const reference::ObjectState& current = state.objects.at(name).state;
    if (versions.back().state != current) versions.push_back({universe_.loop.now(), current});
  }
  for (const wire::Command& command : committed.record.commands) {
    if (const auto* failed = std::get_if<wire::Fail>(&command.body))
      check_giving_up(failed->id, true);
    if (std::holds_alternative<wire::ExpireState>(command.body) && !effects.objects.empty())
      universe_.recorder.count("check.state_expired", 1);
    const auto* paused = std::get_if<wire::Pause>(&command.body);
    if (paused != nullptr && paused->last_failure) check_giving_up(paused->id, false);
  }
  for (const reference::Invocation& each : effects.completed) count_features(each, state);
}

void Audit::forget_log() {
  for (auto& [label, request] : requests_)
    request = {.operation = request.operation, .sent_at = request.sent_at};
  partitions_.clear();
  generations_.clear();
  created_.clear();
  seeds_.clear();
  versions_.clear();
  settings_.forget_cluster();
  repairs_.forget_log();
  read_indexes_.forget_log();
}

// --- requests ---

std::string Audit::add_request(const Operation& operation) {
  const std::string label = fmt::format("r{}", requests_.size());
  requests_[label] = {.operation = &operation, .sent_at = universe_.loop.now()};
  return payload(label, operation.bytes());
}

bool Audit::has_arrived(std::string_view input) const {
  return requests_.find(label_of(input))->second.has_arrived;
}

bool Audit::have_all_records_arrived() const {
  return std::ranges::all_of(std::views::values(requests_), [](const Request& request) {
    return request.has_arrived || request.operation->kind() != Operation::PRODUCE;
  });
}

void Audit::check_request(const reference::Arrival& arrival, std::uint32_t feature_level) {
  const wire::Invoke& invoke = arrival.request;
  const bool is_from_server =
      invoke.trigger && invoke.trigger->kind != wire::TriggerKind::subscription;
  if (invoke.invoked_by || invoke.inherited || is_from_server) return;
  const auto found = requests_.find(label_of(invoke.input));
  if (found == requests_.end()) {
    return report("request-matches-log", "unknown", "no client has sent " + wire::show(invoke));
  }
  auto& [label, request] = *found;
  const Operation& operation = *request.operation;
  const bool is_record = operation.kind() == Operation::PRODUCE;
  const text::Target& sent = operation.target();
  const text::Target& named = is_record ? application_.kafka_sink() : sent;
  const wire::Target& target = invoke.target;
  const bool has_key = !sent.idempotency_key().empty();  // Otherwise the ingress makes one up.
  if (target.service != named.service() || target.handler != named.handler() ||
      target.key != sent.key() || target.scope != sent.scope() ||
      target.limit_key != sent.limit_key() ||
      (has_key && invoke.idempotency_key != sent.idempotency_key()) ||
      invoke.due.has_value() != (operation.delay_ms() > 0) ||
      invoke.input != payload(label, operation.bytes())) {
    report("request-matches-log", "content",
           fmt::format("{{ {} }} arrived as {}", operation.ShortDebugString(), wire::show(invoke)));
  }
  request.has_arrived = true;
  // Below level 7, a request without a request id is forgotten with its invocation.
  const bool is_remembered = invoke.submitted_at == WallTime() || feature_level >= wire::release_7;
  if (!arrival.is_new || !is_remembered) return;
  // The client repeats a request with a key, and each try may find the result of the last one gone.
  const std::string one_try = has_key ? std::to_string(invoke.random_seed) : "";
  if (request.started_by.insert(is_record ? invoke.trigger->name : one_try).second) return;
  report("request-matches-log", "repeat",
         fmt::format("{{ {} }} started a second invocation, {}", operation.ShortDebugString(),
                     invoke.id.text()));
}

// Requests share an id exactly if they name one workflow, or one target and idempotency key.
void Audit::check_id(const DeclaredHandler& declared, const wire::Invoke& request) {
  const std::string name =
      fmt::format("{} in scope '{}' with key '{}'", request.target.text(), request.target.scope,
                  declared.is_workflow_run() ? "" : request.idempotency_key.value_or(""));
  // Some rows are found by the id without its partition key.
  const std::string& first = names_.emplace(Id{.uuid = request.id.uuid}, name).first->second;
  if (first != name) report("request-matches-log", "id", name + " has the id of " + first);
  if (request.inherited || (!request.idempotency_key && !declared.is_workflow_run())) return;
  if (ids_.emplace(name, request.id).first->second != request.id)
    report("request-matches-log", "id", name + " has two ids");
}

// --- options ---

void Audit::check_retention(const DeclaredHandler& declared, const wire::Invoke& request) {
  const text::HandlerOptions options = declared.options();
  const auto journal =
      retention_or_default(options.has_journal_retention_ms(), options.journal_retention_ms());
  auto result = journal;
  if (declared.is_workflow_run()) {
    result = retention_or_default(declared.handler.has_workflow_retention_ms(),
                                  declared.handler.workflow_retention_ms());
  } else if (request.idempotency_key) {
    result = retention_or_default(options.has_idempotency_retention_ms(),
                                  options.idempotency_retention_ms());
  }
  const wire::Retention& given = request.retention;
  const bool keeps_failures = given.failure.count() == options.failure_retention_ms() ||
                              (repairs_.has_seen_upgrade() && given.failure.count() == 0);
  if (given.completion == result && given.journal == std::min(journal, result) && keeps_failures)
    return;
  report("handler-options", "retention",
         fmt::format("{} has the retention {}, but declares {} ms for results, {} ms for journals "
                     "and {} ms for failures",
                     request.target.text(), wire::show(given), result.count(), journal.count(),
                     options.failure_retention_ms()));
}

// The steps of an inherited journal must draw the same random numbers again.
void Audit::check_seed(const wire::Invoke& request) {
  std::string_view steps = request.inherited ? request.inherited->journal : std::string_view();
  wire::next_frame(steps);  // the input
  const bool is_reused =
      seeds_.emplace(request.random_seed, request.id).first->second != request.id;
  if (steps.empty() ? !is_reused || request.inherited : is_reused) return;
  report("start-matches-log", "seed",
         request.id.text() + (is_reused ? " has the random seed of another invocation"
                                        : " inherits steps, but not their random seed"));
}

void Audit::check_giving_up(const Id& id, bool is_killed) {
  if (!generations_.contains(id)) return;
  const wire::Target& target = target_of(id);
  // A pause that an operator has asked for takes effect when the attempt ends, also by a failure.
  if (!is_killed && (pauses_.contains(id.text()) || pauses_.contains(target.service))) return;
  const auto options = find_handler(application_, target.service, target.handler)->options();
  universe_.recorder.count("generated.attempts_exhausted", 1);
  if (options.has_max_attempts() && options.kill_at_max_attempts() == is_killed) return;
  report("handler-options", "retries",
         fmt::format("{} was {} after a failed attempt, but declares {{ {} }}", target.text(),
                     is_killed ? "killed" : "paused", options.ShortDebugString()));
}

void Audit::check_start(const DeclaredHandler& declared, const wire::StartMessage& start,
                        std::uint32_t protocol_version) {
  const text::HandlerOptions options = declared.options();
  std::uint32_t attempts_max = options.max_attempts();
  for (const Step& step : declared.handler.step()) {
    if (step.kind() == Step::ERROR && step.ms() > 0)
      attempts_max += 2;  // A delay that is asked for is free.
  }
  const bool is_one_too_many =
      options.has_max_attempts() && start.retry_count_since_last_stored_entry >= attempts_max;
  const auto is_lazy = [&](const wire::KeyValue& entry) {
    return options.lazy_state() && entry.key != options.eager_key();
  };
  if (is_one_too_many || std::ranges::any_of(start.state_map, is_lazy)) {
    return report("handler-options", "attempt",
                  fmt::format("a handler that declares {{ {} }} was started with {}",
                              options.ShortDebugString(), wire::show(start)));
  }
  const auto matches = [&](const Generation& generation) {
    const wire::Invoke& request = generation.request;
    const wire::Target& target = request.target;
    // An attempt on a follower may arrive late, and lacks the key that the ingress has made up.
    const bool has_key = start.idempotency_key == request.idempotency_key ||
                         (!start.idempotency_key && !declared.handler.reads().empty());
    return target.service == declared.service.name() && target.handler == declared.handler.name() &&
           start.key == target.key && start.random_seed == request.random_seed &&
           (protocol_version < 7 || (start.scope.value_or("") == target.scope &&
                                     start.limit_key.value_or("") == target.limit_key && has_key));
  };
  // A read on a follower is not in the log.
  const auto known = generations_.find(Id::from_bytes(start.id).value());
  if (known == generations_.end() ? !declared.handler.reads().empty()
                                  : std::ranges::any_of(known->second, matches)) {
    return;
  }
  report("start-matches-log", "attempt", "no invocation in the log matches " + wire::show(start));
}

// --- state ---

bool Audit::had_state(const reference::ObjectName& object, Nanos from, const StateTest& matches) {
  for (const Version& version :
       std::views::reverse(versions_.try_emplace(object, 1).first->second)) {
    if (matches(version.state)) return true;
    if (version.since < from) break;
  }
  return false;
}

// A handler that may write also sees its own uncommitted writes. The model checks its reads.
void Audit::check_read(const DeclaredHandler& declared, const wire::StartMessage& start,
                       std::string_view input, const StateTest& matches) {
  if (!declared.handler.shared()) return;
  reference::ObjectName object = {.service = declared.service.name(), .key = start.key};
  Nanos from = universe_.loop.now();
  if (const auto known = generations_.find(Id::from_bytes(start.id).value());
      known != generations_.end()) {
    const Generation& first = known->second.front();
    object.scope = first.request.target.scope;
    from = first.request.inherited ? 0 : first.created_at;
  }
  if (const auto request = requests_.find(label_of(input));
      request != requests_.end() && !declared.handler.reads().empty()) {
    from = std::min(from, request->second.sent_at);
    if (declared.handler.reads() == "stale") from -= std::min(from, read_staleness_max);
  }
  if (!object.scope.empty()) universe_.recorder.count("check.scoped_reads", 1);
  if (had_state(object, from, matches)) return;
  report("state-matches-log", "handler",
         fmt::format("{} read a state that {}/{} has not had since {} ms", start.debug_id,
                     object.service, object.key, from / millisecond));
}

// A scan is not a snapshot, so each entry is checked by itself.
void Audit::check_query(const std::string& service, const std::string& object_key, States found,
                        Nanos from) {
  for (const auto& [object, versions] : versions_) {
    if (object.service != service || (!object_key.empty() && object.key != object_key)) continue;
    for (const auto& [key, value] : versions.back().state) found[object].try_emplace(key);
  }
  for (const auto& [object, entries] : found) {
    for (const auto& [key, value] : entries) {
      const auto matches = [&](const reference::ObjectState& state) {
        return (state.contains(key) ? state.at(key) : "") == value;
      };
      if (had_state(object, from, matches)) continue;
      report("state-matches-log", "query",
             fmt::format("a query returned '{}' for {} of {}/{} in scope '{}'", label_of(value),
                         key, service, object.key, object.scope));
    }
  }
}

// --- invocations ---

bool Audit::is_restart(const wire::StartMessage& start) const {
  const auto known = generations_.find(Id::from_bytes(start.id).value());
  return known != generations_.end() && known->second.front().request.inherited;
}

const wire::Target& Audit::target_of(const Id& id) const {
  return generations_.at(id).back().request.target;
}

const reference::Invocation* Audit::find_unfinished(const Id& id) const {
  for (const auto& [number, state] : partitions_) {
    if (const auto found = state->live.find(id); found != state->live.end()) return &found->second;
  }
  return nullptr;
}

// Of flow control, Kafka, schedules and state expiry.
void Audit::count_features(const reference::Invocation& invocation, const reference::State& state) {
  const int features = int{invocation.slot != reference::Slot::unlimited} +
                       int{invocation.request.trigger.has_value()} +
                       int{state.times_to_live.contains(invocation.target().service)};
  universe_.recorder.count("generated.completed", 1);
  if (features >= 2) universe_.recorder.count("generated.met_two_features", 1);
}

void Audit::report(std::string check, std::string subject, std::string detail) {
  universe_.loop.report(
      {.check = std::move(check), .subject = std::move(subject), .detail = std::move(detail)});
}

}  // namespace perdure::sim::generator
