// Checks the rows of state expiry (engine/tables/state_ttl.h) after every record.
//
//     a deletion    takes the whole state of an unlocked object that was idle for the time to live
//     an idle row   has its `due` row, and its service has a setting
//     an object     that has state has an idle row or a lock row, once the search is finished
//
// The checker derives the time of an object's last use from its lock and state rows.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/tables/state_ttl.h"
#include "engine/tables/store.h"

namespace perdure::sim {

class StateExpiryRules {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  explicit StateExpiryRules(const Rows& rows) : rows_(rows) {}  // borrows them

  // The first rule that is broken after a record that wrote this, or an empty string.
  std::string broken_after(const wire::Record& record, const tables::Store::Written& written);
  std::string broken_at_start();  // for rows that an import has written

 private:
  std::optional<tables::StateTtlRow> setting_of(std::string_view service) const;
  std::string check_key(const std::string& key, WallTime at);
  std::string check_object(const tables::ObjectName& object) const;
  std::string check_deletion(const tables::KeyRange& range, WallTime at) const;
  std::string check_service(std::string_view service) const;

  const Rows& rows_;
  std::map<std::string, WallTime> last_used_;  // by lock key, while the service has a setting
};

}  // namespace perdure::sim
