#include "sim/tools/service_test/invocations.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "engine/base/bytes.h"
#include "engine/schedule/decision.h"
#include "engine/tables/schedules.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

// The field that calls and sends share. The SDK numbers it by the handler's steps.
struct CallStep {
  std::uint32_t step = 0;
  static constexpr auto fields = wire::list(wire::field(10, "step", &CallStep::step));
};

}  // namespace

std::string Invocation::name() const {
  return fmt::format("{} #{}", printable(target.text(), 80), number);
}

std::string Invocation::handler() const { return target.service + "/" + target.handler; }

bool Invocation::descends_from(const Invocation& other) const {
  const Invocation* ancestor = this;
  while (ancestor != nullptr && ancestor != &other) ancestor = ancestor->caller;
  return ancestor != nullptr;
}

std::string Invocation::fault_site() const { return fmt::format("{}@{:016x}", handler(), lineage); }

void Invocations::applied(const processor::Owner& owner, Lsn lsn, const wire::Record& record,
                          const processor::RowsWritten& written) {
  Lsn& newest = applied_[owner.partition];
  if (lsn <= newest) return;
  newest = lsn;
  if (const auto* source = std::get_if<wire::SourceProducer>(&record.producer)) {
    Channel& channel = channels_[{source->partition, owner.partition}];
    channel.received = std::max(channel.received, source->seq);
  }
  for (const wire::Command& command : record.commands) see_command(command);
  for (const auto& [key, value] : written.rows) {
    const auto kind = static_cast<tables::Kind>(key.front());
    if (kind == tables::Kind::live) {
      ++changes_;
      const wire::InvocationId id = tables::id_in_live(key);
      if (value != nullptr) {
        see_row(id, *value);
      } else if (Invocation* const invocation = find_unfinished(id)) {
        end(*invocation, &record);
      }
    } else if (kind == tables::Kind::timer) {
      const tables::Timer timer = tables::timer_in(key);
      if (value == nullptr) {
        timers_.erase(timer);
      } else if (timer.kind != wire::TimerKind::promise) {
        timers_.insert(timer);
      }
    } else if (kind == tables::schedule_kind && value == nullptr) {
      schedules_.erase(std::string(key));
    } else if (kind == tables::schedule_kind) {
      schedules_[std::string(key)] = wire::decode<wire::ScheduleRow>(*value).value();
    } else if (kind == tables::Kind::outbox && value != nullptr) {
      const auto row = wire::decode<tables::OutboxRow>(*value);
      CHECK(row.has_value());
      Channel& channel = channels_[{owner.partition, row->to}];
      channel.sent = std::max(channel.sent, tables::seq_in_outbox(key));
    }
  }
}

void Invocations::see_command(const wire::Command& command) {
  if (const auto* fire = std::get_if<wire::Fire>(&command.body); fire && counts_timers_) {
    if (Invocation* const woken = find_unfinished(fire->id)) ++woken->timers_fired;
  }
  if (const auto* rate = std::get_if<wire::MarkRate>(&command.body)) {
    const WallTime full{std::chrono::milliseconds((rate->full_at_us + 999) / 1000)};
    rates_refilled_ = std::max(rates_refilled_, full);
  }
  const auto* entry = std::get_if<wire::Entry>(&command.body);
  if (entry != nullptr && entry->type == wire::MessageType::output_command) {
    // The row has only a reference to a large output.
    if (Invocation* const invocation = find_unfinished(entry->id)) {
      invocation->outcome =
          wire::decode<wire::OutputCommand>(entry->payload).value_or(wire::OutputCommand()).result;
    }
  }
  const Invocation* const caller = entry && entry->callee ? find(entry->id) : nullptr;
  if (caller == nullptr) return;
  const std::uint32_t step = wire::decode<CallStep>(entry->payload).value_or(CallStep()).step;
  lineages_[entry->callee->id] = hash64(std::to_string(step), caller->lineage);
}

void Invocations::see_row(const wire::InvocationId& id, const std::string& bytes) {
  auto row = wire::decode<tables::InvocationRow>(bytes);
  CHECK(row.has_value());
  Invocation* invocation = find_unfinished(id);
  if (invocation != nullptr && invocation->born != row->born) {
    end(*std::exchange(invocation, nullptr), nullptr);  // one record ended it and reused its id
  }
  if (invocation == nullptr) {
    const Invocation* const caller = row->invoked_by ? find(*row->invoked_by) : nullptr;
    const auto called = lineages_.extract(id);
    invocation = &all_.emplace_back(Invocation{
        .number = static_cast<std::uint32_t>(all_.size() + 1),
        .id = id,
        .target = row->target,
        .caller = caller,
        .lineage = called ? called.mapped() : hash64(row->idempotency_key.value_or(id.bytes())),
        .born = row->born,
        .timers_fired = caller ? caller->timers_fired : 0,
        .from_client = !row->invoked_by && !row->trigger});
    invocation->ordinal = ++counts_[invocation->handler()];
    by_id_[id] = invocation;
    unfinished_[invocation->number] = invocation;
    if (row->idempotency_key && caller == nullptr) by_key_[*row->idempotency_key] = invocation;
  }
  invocation->entries = row->journal.entries;
  invocation->waits_for_limit =
      std::holds_alternative<tables::Active>(row->status) &&
      (tables::waits_in_flow(*row) || std::get<tables::Active>(row->status).is_held);
  invocation->status = std::move(row->status);
  invocation->waiters = std::move(row->waiters);
  if (row->output_payload == 0) invocation->outcome = std::move(row->output);
}

// The record that ends an invocation may also carry its output, which then was in no row.
void Invocations::end(Invocation& invocation, const wire::Record* record) {
  invocation.ended = true;
  if (invocation.from_client) ++client_calls_ended_;
  unfinished_.erase(invocation.number);
  for (std::size_t i = 0; record != nullptr && i < record->commands.size(); ++i) {
    const auto& body = record->commands[i].body;
    if (const auto* failed = std::get_if<wire::Fail>(&body);
        failed && failed->id == invocation.id) {
      invocation.outcome = failed->failure;
    }
    const auto* entry = std::get_if<wire::Entry>(&body);
    if (entry && entry->id == invocation.id && entry->type == wire::MessageType::output_command) {
      invocation.outcome =
          wire::decode<wire::OutputCommand>(entry->payload).value_or(wire::OutputCommand()).result;
    }
  }
  if (std::holds_alternative<std::monostate>(invocation.outcome)) {
    invocation.outcome = wire::Failure{.code = 409, .message = "canceled"};
  }
}

const Invocation* Invocations::find(const wire::InvocationId& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

Invocation* Invocations::find_unfinished(const wire::InvocationId& id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() || found->second->ended ? nullptr : found->second;
}

const Invocation* Invocations::find_by_key(const std::string& idempotency_key) const {
  const auto found = by_key_.find(idempotency_key);
  return found == by_key_.end() ? nullptr : found->second;
}

// A callee comes after its caller, so one pass finds the whole chain.
const Invocation& Invocations::origin_of_failure(const Invocation& failed) const {
  const std::string& message = std::get<wire::Failure>(failed.outcome).message;
  const Invocation* origin = &failed;
  for (const Invocation& each : all_) {
    const auto* failure = std::get_if<wire::Failure>(&each.outcome);
    if (each.caller == origin && failure != nullptr && failure->message == message) origin = &each;
  }
  return *origin;
}

bool Invocations::delivered() const {
  return std::ranges::all_of(
      channels_, [](const auto& each) { return each.second.received >= each.second.sent; });
}

std::optional<tables::Timer> Invocations::next_timer() const {
  return timers_.empty() ? std::nullopt : std::optional(*timers_.begin());
}

std::optional<WallTime> Invocations::next_tick(WallTime now) const {
  std::optional<WallTime> earliest;
  for (const auto& [key, row] : schedules_) {
    const auto timetable = schedule::Timetable::of(row.definition.timing, row.anchor);
    if (!timetable || !row.error.empty()) continue;
    const schedule::Decision decision = schedule::decide(row, *timetable, now);
    const std::optional<WallTime> due = decision.changes(row) ? now : decision.wake_at;
    if (due && (!earliest || *due < *earliest)) earliest = due;
  }
  return earliest;
}

}  // namespace perdure::sim::service_test
