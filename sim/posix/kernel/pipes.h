// Pipes and socket pairs.
#pragma once

#include <array>
#include <memory>

#include "sim/posix/kernel/description.h"

namespace perdure::posix {

using DescriptionPair = std::array<std::shared_ptr<Description>, 2>;

DescriptionPair make_pipe(int flags);  // the end for reading comes first
DescriptionPair make_socket_pair(int flags);

}  // namespace perdure::posix
