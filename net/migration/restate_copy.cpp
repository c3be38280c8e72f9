#include "net/migration/restate_copy.h"

#include <nlohmann/json.hpp>

#include "engine/base/number.h"
#include "engine/processor/context.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

// "\x01" id suffix: a part of an invocation. "\x02" id: it is unfinished.
constexpr std::string_view copy_prefix = "\x01", unfinished_prefix = "\x02";
constexpr PartitionId copy_partition{0};

// Restate 1.6 keeps an input in this form until the invocation's first step.
struct OldInput {
  std::vector<wire::KeyValue> headers;
  std::string value;
  static constexpr auto fields = wire::list(wire::field(1, "headers", &OldInput::headers),
                                            wire::field(14, "value", &OldInput::value));
};

std::uint64_t milliseconds_of(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

// The table does not say whether a handler is shared. For one that has started, its lock decides.
wire::HandlerType handler_type_of(const wire::Schema& schema, const tables::InvocationRow& row) {
  const wire::Target& target = row.target;
  std::optional<wire::HandlerType> type;
  for (const wire::Deployment& deployment : schema.deployments) {
    const auto service =
        std::ranges::find(deployment.services, target.service, &wire::Service::name);
    if (service == deployment.services.end() || service->type != target.service_type) continue;
    if (const wire::Handler* handler = wire::find_handler(*service, target.handler))
      type = handler->type;
    if (deployment.id == row.deployment) break;
  }
  return type.value_or(wire::HandlerType::exclusive);
}

void read_target(const json& from, const wire::Schema& schema, Invocation& item) {
  wire::Target& target = item.row.target;
  target = {.service = from.at("target_service_name"),
            .key = text_in(from, "target_service_key"),
            .handler = from.at("target_handler_name"),
            .scope = text_in(from, "scope"),
            .limit_key = text_in(from, "limit_key")};
  if (from.at("target_service_ty") == "virtual_object") {
    target.service_type = wire::ServiceType::virtual_object;
    target.handler_type = handler_type_of(schema, item.row);
  } else if (from.at("target_service_ty") == "workflow") {
    const bool is_run =
        item.id.uuid == wire::workflow_id(target.service, target.key, target.scope).uuid;
    target.service_type = wire::ServiceType::workflow;
    target.handler_type = is_run ? wire::HandlerType::workflow : wire::HandlerType::shared;
  }
}

void read_origin(const json& from, const wire::Schema& schema, tables::InvocationRow& row) {
  if (has(from, "idempotency_key")) row.idempotency_key = text_in(from, "idempotency_key");
  if (has(from, "restarted_from")) row.restarted_from = id_in(from, "restarted_from");
  if (has(from, "invoked_by_subscription_id"))
    row.trigger = {.name = from.at("invoked_by_subscription_id")};
  if (!has(from, "invoked_by_id")) return;
  row.invoked_by = id_in(from, "invoked_by_id");
  const std::string text = from.at("invoked_by_target");
  const std::size_t first = text.find('/'), last = text.rfind('/');
  wire::Target& caller = row.invoked_by_target.emplace(
      wire::Target{.service = text.substr(0, first), .handler = text.substr(last + 1)});
  if (first == last) return;
  const wire::Service* const service = schema.find_service(caller.service);
  caller.service_type = service != nullptr ? service->type : wire::ServiceType::virtual_object;
  caller.key = text.substr(first + 1, last - first - 1);
}

void read_status(const json& from, CopiedInvocation& copied) {
  tables::InvocationRow& row = copied.item.row;
  const std::string status = from.at("status");
  copied.is_admitted = status != "scheduled" && status != "inboxed";
  if (status == "scheduled") {
    row.status = tables::Scheduled{row.times.due};
  } else if (status == "inboxed" || status == "invoked") {
    row.status = tables::Active();
  } else if (status == "suspended") {
    row.status = tables::Suspended{future_of(json_in(from, "suspended_waiting_future_json"))};
  } else if (status == "paused") {
    row.status = tables::Paused();
  } else if (status == "completed") {
    const WallTime at = row.times.modified = time_in(from, "completed_at");
    copied.item.completed = {at + std::max(row.retention.completion, row.retention.journal),
                             at + row.retention.journal};
    if (has(from, "completion_failure")) row.output = failure_in(from, "completion_failure");
  } else {
    throw MalformedValue(copied.item.id.text() + " has an unknown status");
  }
}

CopiedInvocation invocation_in(const json& from, const wire::Schema& schema) {
  constexpr std::chrono::milliseconds none(0);
  CopiedInvocation copied{
      .item = {.id = id_in(from, "id")},
      .has_status = true,
      .has_unique_seed = is_at_least_1(text_in(from, "created_using_restate_version"), 8)};
  tables::InvocationRow& row = copied.item.row;
  row.born = restate_generation;
  row.retention = {duration_in(from, "completion_retention").value_or(none),
                   duration_in(from, "journal_retention").value_or(none)};
  row.times = {time_in(from, "created_at"),   time_in(from, "modified_at"),
               time_in(from, "scheduled_at"), time_in(from, "inboxed_at"),
               time_in(from, "running_at"),   time_in(from, "scheduled_start_at")};
  if (has(from, "journal_size")) row.journal.entries = from.at("journal_size");
  if (has(from, "pinned_deployment_id")) {
    row.deployment = deployment_in(from, "pinned_deployment_id");
    row.protocol_version = from.at("pinned_service_protocol_version");
  }
  read_target(from, schema, copied.item);
  read_origin(from, schema, row);
  read_status(from, copied);
  return copied;
}

}  // namespace

bool is_at_least_1(std::string_view version, unsigned minor) {
  const std::size_t dot = version.find('.');
  const std::string_view rest = version.substr(dot + 1);
  return std::pair(number_in<unsigned>(version.substr(0, dot)).value_or(0),
                   number_in<unsigned>(rest.substr(0, rest.find('.'))).value_or(0)) >=
         std::pair(1U, minor);
}

std::optional<wire::InvocationId> id_by_key(const tables::InvocationRow& row, bool has_older_ids) {
  const wire::Target& target = row.target;
  if (!row.idempotency_key || row.restarted_from || processor::is_workflow_run(target))
    return std::nullopt;
  wire::IdempotentCall call{.service = target.service,
                            .handler = target.handler,
                            .idempotency_key = *row.idempotency_key,
                            .scope = target.scope,
                            .has_older_id = has_older_ids};
  if (processor::has_state(target)) call.key = target.key;
  return wire::idempotent_id(call);
}

// Timers move invocations from a queue to its lock meanwhile. So the queues are read before the
// statuses, and the locks after them: whatever waits has its place, and whatever runs has its lock.
Result<RestateCopy::Found> RestateCopy::fill(const ServerClient& admin, const wire::Schema& schema,
                                             RestateTraits traits) {
  Found found;
  TRY_VOID(admin.scan({"SELECT id, sequence_number FROM sys_inbox", "id"},
                      std::bind_front(&RestateCopy::add_order, this)));
  TRY_VOID(admin.scan(
      {"SELECT entry_id AS id, entry_kind, run_at, sequence_number FROM sys_vqueues", "entry_id",
       "stage = 'inbox'"},
      [&](const json& row) -> Result<void> {
        if (row.at("entry_kind") == "invocation") return add_order(row);
        found.omissions[row.at("id")] =
            "this change of state waits for its object, and the API hides its contents; repeat it";
        return {};
      }));
  TRY_VOID(admin.scan({"SELECT * FROM sys_invocation_status", "id"}, [&](const json& row) {
    CopiedInvocation copied = invocation_in(row, schema);
    const Invocation& item = copied.item;
    copied.has_unique_seed |= traits.has_unique_seeds;
    if (!found.has_older_ids && item.row.target.service_type == wire::ServiceType::service)
      found.has_older_ids = id_by_key(item.row, true) == item.id && item.row.target.scope.empty();
    if (!item.completed)
      scratch_.store(copy_partition).put(tables::Key().append(unfinished_prefix).id(item.id), {});
    return add("", copied);
  }));
  const auto add_holder = std::bind_front(&RestateCopy::add_holder, this);
  TRY_VOID(admin.scan({"SELECT acquired_by AS id FROM sys_locks", "acquired_by"}, add_holder));
  if (!traits.has_only_queues) {
    TRY_VOID(admin.scan(
        {"SELECT invocation_id AS id FROM sys_keyed_service_status", "invocation_id"}, add_holder));
  }
  TRY_VOID(
      admin.scan({"SELECT id, index, entry_type, raw, appended_at FROM sys_journal", "id, index"},
                 std::bind_front(&RestateCopy::add_entry, this)));
  TRY_VOID(admin.scan({"SELECT * FROM sys_journal_events", "id, appended_at",
                       "event_type IN ('TransientError', 'Paused')"},
                      std::bind_front(&RestateCopy::add_event, this)));
  TRY_VOID(scratch_.flush());
  return found;
}

Result<void> RestateCopy::add(std::string_view suffix, const CopiedInvocation& part) {
  scratch_.store(copy_partition)
      .put(tables::Key().append(copy_prefix).id(part.item.id).append(suffix), wire::encode(part));
  return scratch_.relieve();
}

Result<void> RestateCopy::add_order(const json& row) {
  const auto sequence = row.at("sequence_number").get<std::uint64_t>();
  const tables::Key order = tables::Key().be(milliseconds_of(time_in(row, "run_at"))).be(sequence);
  return add("o",
             {.item = {.id = id_in(row, "id")}, .order = order.str(), .sequence = sequence + 1});
}

// A change of state may hold a lock too.
Result<void> RestateCopy::add_holder(const json& row) {
  if (!text_in(row, "id").starts_with("inv_")) return {};
  return add("l", {.item = {.id = id_in(row, "id")}, .holds_lock = true});
}

Result<void> RestateCopy::add_entry(const json& row) {
  const bool is_old_input = row.at("entry_type") == "Input";
  const std::optional<wire::MessageType> type =
      is_old_input ? wire::MessageType::input_command : entry_type_named(row.at("entry_type"));
  CopiedInvocation part{.item = {.id = id_in(row, "id")}, .has_unreadable_entry = !type};
  const auto at =
      has(row, "appended_at") ? std::optional(time_in(row, "appended_at")) : std::nullopt;
  std::string payload = type ? bytes_in(row, "raw") : "";
  if (is_old_input) {
    OldInput old = or_malformed(wire::decode<OldInput>(payload));
    payload = wire::encode(
        wire::InputCommand{.headers = std::move(old.headers), .value = {std::move(old.value)}});
  }
  if (type) part.item.entries.push_back({*type, at, std::move(payload)});
  return add(tables::Key().append("j").be(row.at("index").get<std::uint32_t>()), part);
}

Result<void> RestateCopy::add_event(const json& row) {
  const bool is_pause = row.at("event_type") == "Paused";
  tables::EventRow event{
      .at = time_in(row, "appended_at"),
      .after_entry = row.at("after_journal_entry_index"),
      .type = is_pause ? tables::EventType::paused : tables::EventType::transient_error};
  const json details = json_in(row, "event_json");
  if (const json error = is_pause ? details.value("last_failure", json()) : details;
      has(error, "error_code")) {
    event.error = {.code = error.at("error_code"),
                   .message = text_in(error, "error_message"),
                   .stacktrace = text_in(error, "error_stacktrace"),
                   .restate_code = text_in(error, "restate_doc_error_code")};
  }
  return add(
      tables::Key().append("e").be(milliseconds_of(event.at)).be(std::to_underlying(event.type)),
      {.item = {.id = id_in(row, "id"), .events = {event}}});
}

Result<void> RestateCopy::add_waiter(const wire::InvocationId& awaited,
                                     const wire::Waiter& waiter) {
  return add("w" + wire::encode(waiter), {.item = {.id = awaited, .row = {.waiters = {waiter}}}});
}

Result<CopiedInvocation> RestateCopy::find(const wire::InvocationId& id) {
  std::string parts;
  TRY_VOID(scratch_.each_row(copy_partition,
                             tables::range_of_prefix(tables::Key().append(copy_prefix).id(id)),
                             [&parts](std::string_view, std::string& part) {
                               parts += part;
                               return Result<void>();
                             }));
  return wire::decode<CopiedInvocation>(parts);
}

Result<void> RestateCopy::each(const Visit& visit) {
  wire::InvocationId current;
  std::string parts;
  const auto pass_on = [&]() -> Result<void> {
    if (parts.empty()) return {};
    TRY(copied, wire::decode<CopiedInvocation>(std::exchange(parts, {})));
    return visit(copied);
  };
  TRY_VOID(scratch_.each_row(copy_partition, tables::range_of_prefix(copy_prefix),
                             [&](std::string_view key, std::string& part) -> Result<void> {
                               if (const wire::InvocationId id = tables::id_in_live(key);
                                   std::exchange(current, id) != id)
                                 TRY_VOID(pass_on());
                               parts += part;
                               return {};
                             }));
  return pass_on();
}

Result<void> RestateCopy::each_unfinished(const Visit& visit) {
  return scratch_.each_row(copy_partition, tables::range_of_prefix(unfinished_prefix),
                           [&](std::string_view key, std::string&) -> Result<void> {
                             TRY(copied, find(tables::id_in_live(key)));
                             return visit(copied);
                           });
}

}  // namespace perdure::migration
