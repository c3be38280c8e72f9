// The routes that give a deployment a share of new invocations, and roll it back. The rules are in
// engine/wire/traffic_split.h.
#pragma once

#include <cstdint>

#include "engine/admin/routes.h"

namespace perdure::admin {

// Reads a percentage, such as 10, 0.5 or "10%", as a share (engine/wire/rollout.h).
template <class Json>  // nlohmann::json
OrRefused<std::uint32_t> share_in(const Json& value);

MaybeReply get_traffic(Call& call);
MaybeReply set_traffic(Call& call);
MaybeReply roll_back_deployment(Call& call);

}  // namespace perdure::admin
