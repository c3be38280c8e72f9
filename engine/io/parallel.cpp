#include "engine/io/parallel.h"

#include <algorithm>
#include <utility>

namespace perdure::io {

Result<void> in_parallel(Fibers& fibers, Workers workers, std::size_t count,
                         const std::function<Result<void>(std::size_t)>& task) {
  CHECK(workers.most > 0);
  if (count == 1) return task(0);
  Result<void> result;
  std::size_t started = 0, ended = 0;
  Event progress(fibers);
  Group group(fibers);
  for (std::size_t i = 0; i < std::min(count, workers.most); ++i) {
    group.start(workers.name, [&] {
      while (result && started < count) {
        Result<void> done = task(started++);
        if (result && !done) result = std::move(done);
        if (++ended == count || !result) progress.notify_all();
      }
    });
  }
  while (result && ended < count) {
    Result<void> waited = progress.wait();
    if (result && !waited) result = std::move(waited);
  }
  group.stop();
  return result;
}

}  // namespace perdure::io
