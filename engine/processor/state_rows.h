// All writes of state rows. They keep the index of scoped state (tables/scoped_state.h) in step.
#pragma once

#include <string>
#include <string_view>

#include "engine/processor/context.h"

namespace perdure::processor {

void put_state(Context& context, const tables::ObjectName& object, std::string_view key,
               std::string value);
void erase_state(Context& context, const tables::ObjectName& object, std::string_view key);
void erase_all_state(Context& context, const tables::ObjectName& object);

}  // namespace perdure::processor
