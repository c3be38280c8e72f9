// Turns the body of PUT /schedules/{name} into a command, and checks all of it.
#pragma once

#include <string_view>

#include "engine/base/result.h"
#include "engine/wire/schedule.h"
#include "engine/wire/schema.h"

namespace perdure::admin {

// `body` must be valid JSON. Errors, which begin with the name of the field: not_found, if the
// target is not registered; invalid.
Result<wire::PutSchedule> schedule_request(std::string_view name, std::string_view body,
                                           const wire::Schema& schema);

// Whether the input was given as a JSON value, and not as a string with its bytes.
bool has_json_input(const wire::SchedulePayload& payload);

}  // namespace perdure::admin
