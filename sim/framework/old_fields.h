// Scenario files may use the former names of renamed fields; sim/framework/scenario.proto marks
// them.
#pragma once

#include "engine/base/result.h"

namespace perdure::sim {

namespace text {
class Scenario;
}  // namespace text

// Copies each former field to its current one, so that the caller reads only current fields.
// Errors: invalid, if a field or a setting is given under both of its names.
Result<void> upgrade_old_fields(text::Scenario& scenario);

}  // namespace perdure::sim
