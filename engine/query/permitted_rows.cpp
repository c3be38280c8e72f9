#include "engine/query/permitted_rows.h"

#include <algorithm>
#include <array>

#include "engine/authz/visible.h"
#include "engine/query/flow_rows.h"
#include "engine/query/flow_tables.h"

namespace perdure::query {
namespace {

enum class RowOwner : std::uint8_t {
  nobody,        // Every caller sees the rows.
  all_services,  // Only a caller without a limit sees them.
  reader,        // The table's cursor reads them from Invocations or from the visible schema.
  target,        // `column` starts with the service.
  invocation,    // `column` is the id of an invocation.
  subscription,  // `column` is the id of a subscription.
};

struct RowRule {
  const Table* table;
  RowOwner owner;
  std::string_view column = {};
  authz::Right right = authz::Right::observe;
};

constexpr auto row_rules = std::to_array<RowRule>({
    {&sys_invocation, RowOwner::target, "target_service_name"},
    {&sys_invocation_status, RowOwner::target, "target_service_name"},
    {&sys_invocation_state, RowOwner::reader},
    {&sys_journal, RowOwner::reader},
    {&sys_journal_events, RowOwner::invocation, "id"},
    {&object_state, RowOwner::target, "service_name", authz::Right::read},
    {&sys_promise, RowOwner::target, "service_name", authz::Right::read},
    {&sys_inbox, RowOwner::target, "service_name"},
    {&sys_keyed_service_status, RowOwner::target, "service_name"},
    {&sys_locks, RowOwner::target, "lock_name"},
    {&sys_state_expiry, RowOwner::target, "service_name"},
    {&sys_deployment, RowOwner::reader},
    {&sys_service, RowOwner::reader},
    {&sys_traffic, RowOwner::reader},
    {&sys_schedule, RowOwner::target, "target"},
    {&sys_subscription, RowOwner::reader},
    {&sys_subscription_partition, RowOwner::subscription, "subscription_id"},
    {&sys_rules, RowOwner::nobody},
    {&sys_user_limits, RowOwner::all_services},
    {&sys_cluster_limits, RowOwner::reader},
    {&sys_vqueues, RowOwner::reader},
    {&sys_vqueue_entry_status, RowOwner::reader},
    {&sys_vqueue_meta, RowOwner::target, "service_name"},
    {&sys_scheduler, RowOwner::target, "service_name"},
    {&partition_state, RowOwner::nobody},
    {&information_schema_tables, RowOwner::nobody},
    {&information_schema_columns, RowOwner::nobody},
});

class PermittedCursor final : public Cursor {
 public:
  PermittedCursor(const Reading& reading, const RowRule& rule, std::unique_ptr<Cursor> rows)
      : reading_(reading),
        rule_(rule),
        column_(static_cast<std::size_t>(
            std::ranges::find(rule.table->columns, rule.column, &Column::name) -
            rule.table->columns.begin())),
        rows_(std::move(rows)) {
    CHECK(rule.owner == RowOwner::all_services || column_ < rule.table->columns.size());
  }

  Result<bool> next() override {
    while (rule_.owner != RowOwner::all_services) {
      TRY(found, rows_->next());
      if (!found) break;
      Value owner = rows_->value(column_);
      if (owner_ != text_in(owner)) {
        owner_ = text_in(owner);
        TRY(may, may_see(*owner_));
        is_permitted_ = may;
      }
      if (is_permitted_) return true;
      TRY_VOID(pace_.step(reading_));
    }
    return false;
  }
  Value value(std::size_t column) const override { return rows_->value(column); }
  std::uint64_t weight() const override { return rows_->weight(); }

 private:
  static std::string_view text_in(const Value& value) {
    const auto* const text = std::get_if<std::string>(&value);
    return text != nullptr ? *text : std::string_view();
  }

  Result<bool> may_see(const std::string& owner) const {
    if (rule_.owner == RowOwner::subscription)
      return std::ranges::count(reading_.schema().subscriptions, owner, &wire::Subscription::id) >
             0;
    if (rule_.owner == RowOwner::target) return may_read(authz::service_of_target(owner));
    TRY(id, wire::InvocationId::from_text(owner));
    TRY(found, find_invocations(reading_, std::array{id}, With::rows));
    const std::optional<Invocation>& invocation = found.front();
    return invocation && may_read(invocation->row.target.service);
  }

  // A job may read more services than it observes, so it needs both rights.
  bool may_read(std::string_view service) const {
    return reading_.caller.may(authz::Right::observe, service) &&
           reading_.caller.may(rule_.right, service);
  }

  const Reading reading_;
  const RowRule& rule_;
  const std::size_t column_;
  const std::unique_ptr<Cursor> rows_;
  std::optional<std::string> owner_;  // of the last row
  bool is_permitted_ = false;
  ScanPace pace_;
};

}  // namespace

const wire::Schema& Reading::schema() const {
  if (!known.schema) known.schema = authz::visible_schema(caller, source.schema());
  return *known.schema;
}

Result<std::unique_ptr<Cursor>> open_permitted(const Table& table, const Reading& reading,
                                               const Wanted& wanted) {
  const authz::Caller caller = reading.caller;
  if (caller.permissions() == nullptr) return table.open(reading, wanted);
  const auto* const rule = std::ranges::find(row_rules, &table, &RowRule::table);
  const authz::Right right = rule != row_rules.end() ? rule->right : authz::Right::admin;
  if (rule == row_rules.end() || !caller.may_any(right)) {
    return fail(Code::invalid, "the table '" + std::string(table.name) + "' needs the role '" +
                                   std::string(authz::name_of(right)) + "'");
  }
  std::unique_ptr<Cursor> rows = table.open(reading, wanted);
  if (rule->owner == RowOwner::nobody || rule->owner == RowOwner::reader ||
      (caller.may_all(authz::Right::observe) && caller.may_all(right)))
    return rows;
  return std::make_unique<PermittedCursor>(reading, *rule, std::move(rows));
}

}  // namespace perdure::query
