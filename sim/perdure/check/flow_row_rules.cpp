#include "sim/perdure/check/flow_row_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/tables/flow.h"

namespace perdure::sim {
namespace {

using tables::FlowStage;

bool is_mirrored_flow_row(std::string_view key) {
  const tables::Kind kind = tables::kind_of(key);
  return kind == tables::waiting_kind || kind == tables::slot_kind || kind == tables::permit_kind;
}

std::string_view flow_row_name(std::string_view key) {
  if (tables::kind_of(key) == tables::waiting_kind) return "waiting row";
  return tables::kind_of(key) == tables::slot_kind ? "slot row" : "permit row";
}

std::string_view wrong_flow_stage(const tables::InvocationRow& row, const tables::FlowState& flow) {
  const bool is_active = std::holds_alternative<tables::Active>(row.status);
  if (is_active && flow.stage == FlowStage::idle) return "is active, but in no lane and no slot";
  if (!is_active && flow.stage != FlowStage::idle) return "is not active, but in a lane or a slot";
  if (flow.stage == FlowStage::requesting && !flow.has_permit) return "has requested no permit";
  if (flow.stage == FlowStage::running && !flow.has_started) return "runs, but has not started";
  const bool has_slot = flow.stage == FlowStage::requesting || flow.stage == FlowStage::running;
  return flow.has_permit && !has_slot ? "has a permit without a slot" : "";
}

// The key and the value; the key is empty if the stage has no row.
std::pair<std::string, std::string> flow_row_of(const wire::InvocationId& id,
                                                const wire::Target& target,
                                                const tables::FlowState& flow) {
  if (flow.stage == FlowStage::waiting) {
    const std::string lane = tables::lane_prefix(tables::lane_of(target, flow));
    return {tables::waiting_key(lane, flow.ticket).str(),
            wire::encode(tables::WaitingRow{.id = id,
                                            .service_type = target.service_type,
                                            .handler_type = target.handler_type,
                                            .key = target.key})};
  }
  if (flow.stage != FlowStage::requesting && flow.stage != FlowStage::running) return {};
  tables::SlotRow slot{.ticket = flow.ticket, .scope = target.scope, .limit_key = target.limit_key};
  if (flow.stage == FlowStage::requesting) {
    slot.requesting = {.service = target.service,
                       .handler = target.handler,
                       .deployment = flow.deployment.value_or(wire::DeploymentId()),
                       .is_start = !flow.has_started};
  }
  return {tables::slot_key(id).str(), wire::encode(slot)};
}

bool is_same_flow_row(const std::map<std::string, std::string>& rows, const std::string& key,
                      const std::string* value) {
  const auto found = rows.find(key);
  return found == rows.end() ? value == nullptr : value != nullptr && *value == found->second;
}

}  // namespace

const std::string* FlowRowRules::row_at(std::string_view key) const {
  const auto found = rows_.find(key);
  return found == rows_.end() ? nullptr : &found->second;
}

std::string FlowRowRules::broken_after(const std::set<std::string>& written,
                                       const processor::Changes& changes) {
  for (const processor::Change& change : changes.list) {
    const auto* told = std::get_if<processor::RowChanged>(&change);
    if (told == nullptr || !is_mirrored_flow_row(told->key)) continue;
    to_compare_.insert(told->key);
    told_.erase(told->key);
    if (told->value) told_.emplace(told->key, *told->value);
  }
  for (const std::string& key : written) {
    if (is_mirrored_flow_row(key)) to_compare_.insert(key);
  }
  if (last_ticket_ == 0 && to_compare_.empty()) return "";  // Flow control was never used here.
  const std::uint64_t last_ticket = last_ticket_;
  for (const std::string& key : written) {
    if (tables::kind_of(key) != tables::Kind::live) continue;
    const std::string wrong = follow_live_row(key, last_ticket);
    if (!wrong.empty()) return tables::id_in_live(key).text() + " " + wrong;
  }
  if (to_compare_.empty()) return "";
  for (const std::string& key : std::exchange(to_compare_, {})) {
    if (std::string wrong = compare(key); !wrong.empty()) return wrong;
  }
  const std::string* const bytes = row_at(tables::partition_row_key());
  const auto partition = wire::decode<tables::PartitionRow>(bytes != nullptr ? *bytes : "");
  const std::uint64_t counted = partition ? partition->waiting : 0;
  if (counted == waiting_) return "";
  return fmt::format("the partition counts {} waiting rows, but has {}", counted, waiting_);
}

std::string FlowRowRules::broken_at_start() {
  for (const auto& [key, value] : rows_) {
    if (is_mirrored_flow_row(key)) told_[key] = value;
    if (tables::kind_of(key) != tables::Kind::live) continue;
    if (std::string wrong = follow_live_row(key, 0); !wrong.empty()) return wrong;
  }
  return "";
}

std::string FlowRowRules::follow_live_row(const std::string& key, std::uint64_t last_ticket) {
  const wire::InvocationId id = tables::id_in_live(key);
  Expected before;
  if (auto known = invocations_.extract(id)) before = std::move(known.mapped());
  if (expected_.erase(before.key) > 0) {
    if (tables::kind_of(before.key) == tables::waiting_kind) --waiting_;
    to_compare_.insert(before.key);
  }
  const std::string* const bytes = row_at(key);
  if (bytes == nullptr) return "";
  const auto row = wire::decode<tables::InvocationRow>(*bytes);
  if (!row || !row->flow) return "";
  const tables::FlowState& flow = *row->flow;
  if (const auto wrong = wrong_flow_stage(*row, flow); !wrong.empty()) return std::string(wrong);
  if (flow.ticket != before.ticket && flow.ticket <= last_ticket) {
    return fmt::format("got ticket {}, but {} was given before", flow.ticket, last_ticket);
  }
  last_ticket_ = std::max(last_ticket_, flow.ticket);
  auto [own_key, value] = flow_row_of(id, row->target, flow);
  invocations_[id] = {.ticket = flow.ticket, .key = own_key};
  if (own_key.empty()) return "";
  if (flow.stage == FlowStage::waiting) ++waiting_;
  to_compare_.insert(own_key);
  const bool is_new = expected_.emplace(std::move(own_key), std::move(value)).second;
  return is_new ? "" : "shares its ticket with another invocation";
}

std::string FlowRowRules::compare(const std::string& key) const {
  const std::string* const value = row_at(key);
  if (!is_same_flow_row(told_, key, value)) {
    return fmt::format("a {} differs from what the leader was told", flow_row_name(key));
  }
  if (tables::kind_of(key) == tables::permit_kind) {
    return partition_ == tables::permit_partition ? "" : "a permit row is in the wrong partition";
  }
  if (is_same_flow_row(expected_, key, value)) return "";
  return fmt::format("a {} {}", flow_row_name(key),
                     value == nullptr ? "is missing" : "does not match a live invocation");
}

}  // namespace perdure::sim
