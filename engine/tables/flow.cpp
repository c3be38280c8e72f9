#include "engine/tables/flow.h"

#include "engine/base/bytes.h"

namespace perdure::tables {
namespace {

constexpr std::size_t ticket_bytes = sizeof(std::uint64_t);
constexpr std::size_t lane_header_bytes = 1 + sizeof(std::uint32_t);  // kind, length

Key flow_key(Kind kind) {
  Key key;
  key.be(static_cast<std::uint8_t>(kind));
  return key;
}

}  // namespace

Lane lane_of(const wire::Target& target, const FlowState& state) {
  return {.scope = target.scope,
          .limit_key = target.limit_key,
          .service = target.service,
          .handler = target.handler,
          .deployment = state.deployment,
          .has_started = state.has_started,
          .paused_queue = state.paused_queue,
          .lacks_lock = state.lacks_lock};
}

wire::Target target_of(const Lane& lane, const WaitingRow& row) {
  return {.service_type = row.service_type,
          .handler_type = row.handler_type,
          .service = lane.service,
          .key = row.key,
          .handler = lane.handler,
          .scope = lane.scope,
          .limit_key = lane.limit_key};
}

std::string lane_prefix(const Lane& lane) {
  return flow_key(waiting_kind).text(wire::encode(lane)).str();
}

Key waiting_key(std::string_view lane_prefix, std::uint64_t ticket) {
  return Key().append(lane_prefix).be(ticket);
}

Key slot_key(const wire::InvocationId& id) { return flow_key(slot_kind).id(id); }

Key permit_key(const wire::InvocationId& id, std::uint64_t ticket) {
  return flow_key(permit_kind).id(id).be(ticket);
}

Key rate_key(std::string_view counter) { return flow_key(rate_kind).append(counter); }

Key held_queue_key(const ObjectName& object, std::string_view limit_key) {
  return flow_key(held_queue_kind)
      .append(std::string_view(lock_key(object)).substr(1))
      .append(limit_key);
}

KeyRange held_queue_range(const ObjectName& object) {
  return range_of_prefix(held_queue_key(object, ""));
}

Kind kind_of(std::string_view key) {
  CHECK(!key.empty());
  return Kind{static_cast<std::uint8_t>(key.front())};
}

std::string_view lane_prefix_in(std::string_view waiting_key) {
  CHECK(waiting_key.size() >= lane_header_bytes + ticket_bytes);
  return waiting_key.substr(0, waiting_key.size() - ticket_bytes);
}

Result<Lane> lane_in(std::string_view lane_prefix) {
  CHECK(lane_prefix.size() >= lane_header_bytes);
  return wire::decode<Lane>(lane_prefix.substr(lane_header_bytes));
}

std::uint64_t ticket_in(std::string_view waiting_or_permit_key) {
  CHECK(waiting_or_permit_key.size() > ticket_bytes);
  return get_be<std::uint64_t>(
      waiting_or_permit_key.substr(waiting_or_permit_key.size() - ticket_bytes));
}

wire::InvocationId id_in_slot_or_permit(std::string_view key) {
  return id_in_live(key.substr(0, 1 + wire::InvocationId::bytes_size));
}

std::string_view counter_in(std::string_view rate_key) { return rate_key.substr(1); }

}  // namespace perdure::tables
