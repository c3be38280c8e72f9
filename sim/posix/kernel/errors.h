// How a system call ends early. The loop of its thread catches all three.
#pragma once

#include <cerrno>
#include <string>

#include "engine/base/result.h"

namespace perdure::posix {

struct CallFailed {
  int error = 0;
};
struct CallUnsupported {
  std::string what;  // which use of the call; empty if it is the call as such
};
struct ProcessEnded {};

inline void fail_if(bool condition, int error) {
  if (condition) throw CallFailed{error};
}

// The caller has checked all that POSIX would refuse, so an error is a fault of the disk.
template <class T>
T from_disk(Result<T> result) {
  if (!result) throw CallFailed{result.error().code == Code::full ? ENOSPC : EIO};
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace perdure::posix
