// A partition's copy of the hooks. Needs `invocation_hooks`.
//
//   kind  name   key after the kind  value
//   06    hooks                      HooksRow; absent if there is no hook
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/tables/keys.h"

namespace perdure::tables {

struct HooksRow {
  std::vector<wire::Hook> hooks;
  // From this `live` key on, invocations may lack their deadline. Empty: none does.
  std::string search_at;
  static constexpr auto fields = wire::list(wire::field(1, "hooks", &HooksRow::hooks),
                                            wire::field(2, "search_at", &HooksRow::search_at));
};

inline Key hooks_key() { return Key().be(static_cast<std::uint8_t>(hooks_kind)); }

}  // namespace perdure::tables
