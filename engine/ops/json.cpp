#include "engine/ops/json.h"

#include <nlohmann/json.hpp>

namespace perdure::ops {

std::string json_line(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace perdure::ops
