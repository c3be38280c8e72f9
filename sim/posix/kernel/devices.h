// The few files of /dev.
#pragma once

#include <memory>
#include <string_view>

#include "sim/posix/kernel/description.h"

namespace perdure::posix {

// Returns null if the path is not that of a device.
std::shared_ptr<Description> open_device(std::string_view path, int flags);

}  // namespace perdure::posix
