// Names the frames between nodes for traces and sweeps, such as "log seal request".
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace perdure::sim {

// For Universe::name_frame. The first is for nodes that use engine/rpc, and the second for those of
// workloads/components/log_peers.h. Each names a response after its request.
std::function<std::string(std::string_view frame)> rpc_frame_namer();
std::function<std::string(std::string_view frame)> log_frame_namer();

}  // namespace perdure::sim
