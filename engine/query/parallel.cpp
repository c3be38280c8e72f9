#include "engine/query/parallel.h"

#include "engine/io/fibers.h"
#include "engine/io/parallel.h"

namespace perdure::query {
namespace {

// More would answer sooner, but their reads would delay the invocations on the same cores.
constexpr std::size_t query_fibers_max = 2;

}  // namespace

Result<void> in_parallel(const Reading& reading, std::size_t count,
                         const std::function<Result<void>(std::size_t)>& task) {
  if (reading.fibers == nullptr) {
    for (std::size_t i = 0; i < count; ++i) TRY_VOID(task(i));
    return {};
  }
  return io::in_parallel(*reading.fibers, {"query.read", query_fibers_max}, count, task);
}

Result<void> yield_query(const Reading& reading) {
  if (reading.fibers == nullptr) return {};
  reading.fibers->yield();
  if (reading.running != nullptr && reading.running->cancelled()) {
    return fail(Code::cancelled, "the query was cancelled");
  }
  if (reading.fibers->now() >= reading.deadline) {
    return fail(Code::timed_out, "the query exceeded its time limit");
  }
  return {};
}

}  // namespace perdure::query
