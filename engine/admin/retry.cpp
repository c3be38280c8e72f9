// PATCH /invocations/{id}/retry. retry_plan.h decides; this file reads the facts and submits.
#include "engine/admin/retry.h"

#include <map>
#include <utility>

#include "engine/admin/actions.h"
#include "engine/admin/invocation_request.h"
#include "engine/admin/repeated_work.h"
#include "engine/admin/requests.h"
#include "engine/admin/retry_plan.h"
#include "engine/admin/text.h"
#include "engine/base/bytes.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/wire/labels.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/scope.h"
#include "engine/wire/traffic_split.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::size_t unsettled_callees_max = 10'000, callee_depth_max = 16;
constexpr int retry_plans_max = 3;
constexpr Duration job_wait_max = std::chrono::seconds(10);

class RetryCall {
 public:
  RetryCall(Call& call, RetryRequest request, Destination to)
      : call_(call),
        request_(std::move(request)),
        to_(to),
        token_(
            (call.fixed != nullptr ? call.fixed->id.low : call.needs.random.draw("admin.retry")) |
            1) {}

  // Apply drops a Retry whose facts have changed, and the next round then finds the reason. A job
  // also waits for a busy object, which its own earlier retries may hold.
  MaybeReply run() {
    io::Fibers& fibers = call_.needs.fibers;
    const bool is_job = call_.fixed != nullptr && !call_.is_dry_run;
    const Instant waits_until = fibers.now() + (is_job ? job_wait_max : Duration());
    const WallTime listed_at = is_job ? call_.fixed->time : WallTime::max();
    std::uint32_t retries_at_first = 0;
    for (int plans = 0;; ++plans) {
      const Result<Look> look = read_stage(call_, request_.id);
      const bool is_gone = !look && look.error().code == Code::not_found;
      if (is_gone) return unknown_invocation(request_.id);
      if (!look) return unavailable(look.error());
      if (look->repair && look->repair->retry_token == token_) return empty(200);
      // A later retry replaces the token, so this request may have had its effect already.
      const wire::Repair repair = look->repair.value_or(wire::Repair());
      if (plans == 0) retries_at_first = repair.retries;
      if (plans > 0 && (repair.retries != retries_at_first || repair.retried_at >= listed_at))
        return refused(conflict("another request has retried it meanwhile.").error());
      PROBE_IF(plans > 0, "admin.retry_overtaken");
      OrRefused<wire::Retry> retry = plan(*look);
      const bool may_wait = fibers.now() < waits_until;
      if (!retry && retry.error().code == object_is_busy && may_wait) {
        if (!fibers.sleep_until(fibers.now() + call_.options.retry_pause)) return std::nullopt;
        continue;
      }
      if (!retry) return refused(retry.error().status, retry.error().message);
      if (call_.is_dry_run) return empty(200);
      if (plans >= retry_plans_max && !may_wait)
        return refused(conflict("it or its object changed meanwhile. Try again.").error());
      const Result<Submitted> submitted =
          submit_command(call_, request_.id.partition_key, {std::move(*retry)});
      if (!submitted && submitted.error().code == Code::invalid)
        return refused(too_long(submitted.error()).error());
      if (!submitted) return unavailable(submitted.error());
      if (submitted->began) return empty(200);
      call_.fixed = nullptr;  // A job's request id is used up. The token prevents a second retry.
    }
  }

 private:
  std::unexpected<Refused> refusal(int status, const std::string& why) const {
    return std::unexpected(Refused{
        .status = status,
        .message = "The invocation '" + request_.id.text() + "' cannot be retried: " + why});
  }
  std::unexpected<Refused> conflict(const std::string& why) const { return refusal(409, why); }
  std::unexpected<Refused> too_long(const Error& error) const {
    return refusal(413, "its journal is too long: " + error.detail);
  }
  std::unexpected<Refused> unread(const Error& error) const {
    if (error.code == Code::invalid) return too_long(error);
    if (error.code == Code::not_found) return conflict("it changed meanwhile. Try again.");
    return refusal(503, "a partition is not available: " + error.detail);
  }

  // A failed caller may be retried too, and both retries together could do the work twice.
  OrRefused<void> check_consumer(const Look& look) const {
    const std::string why =
        "a caller has received its failure, and would not receive the new result. ";
    if (look.invoked_by) {
      const Result<Look> caller = read_stage(call_, *look.invoked_by);
      if (!caller && caller.error().code != Code::not_found) return unread(caller.error());
      if (caller && caller->has_failed)
        return conflict(why + "Retry " + look.invoked_by->text() + " instead.");
    }
    if (request_.is_forced) return {};
    return conflict(why + "To retry it anyway, add force=true.");
  }

  OrRefused<void> check_status(const Look& look) const {
    if (look.stage == Stage::paused) return conflict("it is paused. Resume it instead.");
    if (look.stage != Stage::completed) return conflict("it has not completed.");
    if (!look.has_failed) return conflict("it has succeeded.");
    if (!look.repair && look.invoked_by) {
      return conflict("it failed before the upgrade, so it is unknown whether its caller " +
                      look.invoked_by->text() + " has received the failure.");
    }
    if (look.repair && look.repair->is_consumed) TRY_VOID(check_consumer(look));
    const Result<std::string> superseded = why_superseded(call_, request_.id, look);
    if (!superseded) return unread(superseded.error());
    if (!superseded->empty()) return conflict(*superseded);
    return {};
  }

  OrRefused<wire::Retry> plan(const Look& look) {
    TRY_VOID(check_status(look));
    const Result<Past> past = read_past(call_, request_.id, whole_journal);
    if (!past) return unread(past.error());
    if (!past->failure) return conflict("it has succeeded.");
    callees_read_ = 0;
    TRY(retry, plan(request_, *past, /*depth=*/0));
    retry.may_be_consumed = request_.is_forced && look.repair && look.repair->is_consumed;
    return std::move(retry);
  }

  OrRefused<wire::Retry> plan(RetryRequest request, const Past& past, std::size_t depth) {
    std::map<wire::InvocationId, Past> failed_callees;
    OrRefused<void> done;
    request.status_of = [&](const wire::InvocationId& id, bool has_fixed_id) {
      const auto status =
          done ? read_callee(request.id, id, has_fixed_id, failed_callees) : CalleeStatus::gone;
      if (!status) done = std::unexpected(status.error());
      return status.value_or(CalleeStatus::gone);
    };
    OrRefused<wire::Retry> retry = plan_retry(request, past);
    TRY_VOID(done);
    if (!retry) return retry;
    retry->token = token_;
    for (wire::Reopened& step : retry->reopened) {
      // Of several calls to one callee, the first retries it.
      auto callee = failed_callees.extract(step.awaits_callee ? step.entry.callee.value().id
                                                              : wire::InvocationId());
      if (callee.empty()) continue;
      if (depth == callee_depth_max)
        return refusal(413, "its failed calls are nested more than 16 deep.");
      auto nested =
          plan({.id = callee.key(), .is_forced = request.is_forced}, callee.mapped(), depth + 1);
      if (!nested && depth == 0 && nested.error().status == 409)
        nested.error().message +=
            " It is a callee. To make the call anew, give the call's entry as 'from'.";
      if (!nested) return nested;
      step.callee_retry = wire::encode(*nested);
    }
    // A callee may be of a service that the given deployment lacks.
    const Destination to = depth > 0 && to_.given ? Destination{.newest = true} : to_;
    TRY_VOID(call_.needs.registry.read(
        [&](const wire::Schema& schema) { done = resolve(*retry, past, schema, to); }));
    TRY_VOID(done);
    return retry;
  }

  // Adds it to `retried` if that is its status.
  OrRefused<CalleeStatus> read_callee(const wire::InvocationId& caller,
                                      const wire::InvocationId& id, bool has_fixed_id,
                                      std::map<wire::InvocationId, Past>& retried) {
    if (++callees_read_ > unsettled_callees_max)
      return refusal(413, "it has more than " + std::to_string(unsettled_callees_max) +
                              " calls that have not succeeded.");
    const Result<Look> look = read_stage(call_, id);
    if (!look && look.error().code == Code::not_found) return CalleeStatus::gone;
    if (!look) return unread(look.error());
    if (!look->has_failed) return CalleeStatus::unfinished_or_succeeded;
    if (look->invoked_by != caller) return CalleeStatus::failed;
    if (look->repair && look->repair->restarted_as)
      return conflict("its callee " + id.text() + " was restarted as " +
                      look->repair->restarted_as->text() +
                      ". To call it again, purge it and add force=true.");
    Result<Past> past = read_past(call_, id, whole_journal);
    if (!past) return unread(past.error());
    if (past->journal.empty() && !has_fixed_id) return CalleeStatus::gone;
    if (!past->failure || !is_retried_with_caller(*past, has_fixed_id)) return CalleeStatus::failed;
    retried.emplace(id, std::move(*past));
    return CalleeStatus::retried;
  }

  OrRefused<void> resolve(wire::Retry& retry, const Past& past, const wire::Schema& schema,
                          const Destination& to) const {
    for (wire::Reopened& step : retry.reopened) {
      const wire::MessageType type = step.entry.type;
      if (type == wire::MessageType::call_command) TRY_VOID(resolve_call(step, schema));
      if (type == wire::MessageType::attach_invocation_command ||
          type == wire::MessageType::get_invocation_output_command)
        resolve_attach(step.entry, schema);
    }
    return choose_deployment(retry, past, schema, to);
  }

  OrRefused<void> resolve_call(wire::Reopened& step, const wire::Schema& schema) const {
    const auto command = wire::decode<wire::CallCommand>(step.entry.payload).value();
    if (!step.entry.callee) return refusal(422, "its journal lacks the id of a callee.");
    if (step.awaits_callee) return {};
    const wire::Service* service = schema.find_service(command.service_name);
    const wire::Handler* handler =
        service != nullptr ? wire::find_handler(*service, command.handler_name) : nullptr;
    if (handler == nullptr) {
      return conflict("it would call " + command.service_name + "/" + command.handler_name +
                      " again, which is no longer registered.");
    }
    wire::Callee& callee = *step.entry.callee;
    callee.target = wire::target_of(*service, *handler, command.key);
    callee.target.scope = command.scope.value_or("");
    callee.target.limit_key = wire::canonical_limit_key(command.limit_key.value_or(""));
    if (handler->type != wire::HandlerType::workflow && !command.idempotency_key) {
      const std::uint64_t low = hash64(callee.id.bytes(), token_);
      callee.id.uuid = wire::ulid(call_.needs.clock.wall(), hash64(callee.id.bytes(), low), low);
    }
    if (service->type != wire::ServiceType::service)
      callee.id.partition_key = wire::partition_key_of(callee.target.scope, command.key);
    callee.retention = wire::retention_of(*service, *handler, call_.options.handler_defaults,
                                          command.idempotency_key.has_value());
    callee.random_seed = hash64(callee.id.bytes());
    callee.labels = wire::labels_in_headers(command.headers).value_or(wire::Labels());
    wire::add_labels_from_input(callee.labels, *service, *handler, command.parameter);
    return {};
  }

  static void resolve_attach(wire::Entry& entry, const wire::Schema& schema) {
    const auto command = wire::decode<wire::AttachCommand>(entry.payload).value();
    if (const auto* workflow = std::get_if<wire::WorkflowTarget>(&command.target))
      entry.callee = wire::Callee{.id = wire::attached_id(*workflow)};
    if (const auto* request = std::get_if<wire::IdempotentRequestTarget>(&command.target))
      entry.callee =
          wire::Callee{.id = wire::attached_id(*request, schema.has_older_ids && !request->scope)};
  }

  // An invocation that was never pinned runs where a new one would.
  OrRefused<void> choose_deployment(wire::Retry& retry, const Past& past,
                                    const wire::Schema& schema, const Destination& to) const {
    const std::string& service = past.target.service;
    const wire::Deployment* newest = deployment_at(call_, {.newest = true}, schema, service);
    const wire::Deployment* deployment = !to.newest && !to.given && past.pinned
                                             ? schema.find_deployment(*past.pinned)
                                             : deployment_at(call_, to, schema, service);
    if (deployment == nullptr) return refusal(400, "the deployment does not exist.");
    const std::string name = "the deployment " + deployment->id.text();
    const wire::Service* revision = wire::find_revision(schema, deployment->id, service);
    const wire::Handler* handler =
        revision != nullptr ? wire::find_handler(*revision, past.target.handler) : nullptr;
    if (handler == nullptr || handler->type != past.target.handler_type)
      return refusal(400, name + " does not have the handler " + service + "/" +
                              past.target.handler + " of its type.");
    if (!past.pinned && deployment != newest)
      return conflict("it never started, so it can run only on the latest deployment.");
    if (!past.pinned) return {};
    if (past.protocol_version < deployment->min_protocol_version ||
        past.protocol_version > deployment->max_protocol_version)
      return refusal(400, name + " does not support its protocol version " +
                              std::to_string(past.protocol_version) + ".");
    retry.deployment = deployment->id;
    return {};
  }

  Call& call_;
  const RetryRequest request_;
  const Destination to_;
  const std::uint64_t token_;
  std::size_t callees_read_ = 0;
};

Reply invalid_parameter(std::string_view name, const Error& error) {
  return refused(
      400, "The query parameter '" + std::string(name) + "' is invalid. Reason: " + error.detail);
}

}  // namespace

Result<std::optional<std::uint32_t>> retry_start_in(std::string_view text) {
  const std::string word = wire::keyword_of(text);
  if (word == "failed") return std::nullopt;
  if (word == "start") return 1;
  const Result<std::uint64_t> index = wire::integer_value(text);
  if (index && std::in_range<std::uint32_t>(*index)) return static_cast<std::uint32_t>(*index);
  return fail(Code::invalid, "expected failed, start or the index of a journal entry");
}

MaybeReply retry_invocation(Call& call) {
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto to = destination(call, {.newest = true});
  if (const auto* instead = std::get_if<Reply>(&to)) return *instead;
  const auto from = retry_start_in(query_parameter(call.query, "from").value_or("failed"));
  if (!from) return invalid_parameter("from", from.error());
  const Result<bool> force =
      wire::boolean_value(query_parameter(call.query, "force").value_or("false"));
  if (!force) return invalid_parameter("force", force.error());
  if (!call.needs.uses(wire::repairs)) return needs_upgrade("A retry in place");
  return RetryCall(call,
                   {.id = std::get<wire::InvocationId>(id), .from = *from, .is_forced = *force},
                   std::get<Destination>(to))
      .run();
}

}  // namespace perdure::admin
