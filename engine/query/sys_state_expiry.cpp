// The objects whose state has a time to live.
#include "engine/query/raw_rows.h"
#include "engine/tables/state_ttl.h"

namespace perdure::query {
namespace {

struct IdleObject {
  tables::ObjectName name;
  WallTime last_used;
  std::chrono::milliseconds ttl{0};
};

class IdleObjects {
 public:
  IdleObjects(const Reading& reading, const Wanted& /*wanted*/)
      : reading_(reading), rows_(reading, tables::idle_kind) {}

  Result<bool> next() {
    while (true) {
      TRY(found, rows_.next());
      if (found == nullptr) return false;
      const tables::ObjectName name = tables::object_in(tables::object_in_idle(found->first));
      // A partition removes its rows shortly after the setting has been removed.
      const wire::Service* service = reading_.schema().find_service(name.service);
      if (service == nullptr || !service->state_ttl) continue;
      TRY(idle, wire::decode<tables::IdleRow>(found->second));
      row_ = {.name = name, .last_used = idle.last_used, .ttl = service->state_ttl->duration};
      return true;
    }
  }
  const IdleObject& row() const { return row_; }

 private:
  const Reading reading_;
  RawRowsOfAll rows_;
  IdleObject row_;
};

using IdleCell = query::Cell<IdleObject>;
constexpr std::array idle_cells = {
    IdleCell{{"partition_key", Type::key, "Hash that determines the row's partition."},
             [](const IdleObject& object) { return key_value(object.name.partition_key); }},
    IdleCell{{"scope", Type::text, "Scope of the object, or null."},
             [](const IdleObject& object) { return text_or_null(std::string(object.name.scope)); }},
    IdleCell{{"service_name", Type::text, "Name of the service."},
             [](const IdleObject& object) -> Value { return std::string(object.name.service); }},
    IdleCell{{"service_key", Type::text, "Key of the virtual object."},
             [](const IdleObject& object) -> Value { return std::string(object.name.key); }},
    IdleCell{{"idle_since", Type::time, "When the object's time to live last started."},
             [](const IdleObject& object) { return time_or_null(object.last_used); }},
    IdleCell{{"ttl", Type::span, "The service's `state_ttl`."},
             [](const IdleObject& object) { return span_value(object.ttl); }},
    IdleCell{{"expires_at", Type::time, "When its state is deleted, unless it is used or locked."},
             [](const IdleObject& object) { return time_or_null(object.last_used + object.ttl); }}};
constexpr auto idle_columns = columns_of(idle_cells);

}  // namespace

constexpr Table sys_state_expiry = {
    "sys_state_expiry", "The virtual objects whose state expires. Not in Restate.",
    "partition_key, service_name, service_key", idle_columns, open_cells<IdleObjects, idle_cells>};

}  // namespace perdure::query
