// Runs numbered tasks in a bounded number of fibers.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "engine/base/result.h"
#include "engine/io/fibers.h"

namespace perdure::io {

struct Workers {
  std::string_view name;  // of each fiber; it must outlive them
  std::size_t most = 1;
};

// Calls `task` with each number below `count`. Parks. Errors: the first of a task, which cancels
// the others; cancelled.
Result<void> in_parallel(Fibers& fibers, Workers workers, std::size_t count,
                         const std::function<Result<void>(std::size_t)>& task);

}  // namespace perdure::io
