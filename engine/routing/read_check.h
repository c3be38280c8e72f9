// engine/routing/read_check.h
//
// Whether a read from a leader's tables needs a leadership check.  A leader may have been replaced
// without knowing it, and its tables then lack what the new leader has acknowledged.  The check
// (processor::Partition::confirm) costs an append, so it is made only where stale rows could give
// a wrong answer.
//
//     Read::outcome    an outcome never changes, so one that is found is right.  "Not found" and
//                      "not finished" may be stale: check, then read again
//     Read::current    an invocation's stage, or rows for SQL: any answer may be stale, so check
//                      first
//
// The only node of a cluster cannot have been replaced, and never checks.
//
// Fixtures: tests/engine/routing/read_check.
#pragma once

#include <optional>

#include "engine/base/result.h"

namespace perdure::routing {

enum class Read { outcome, current };

class ReadCheck {
 public:
  enum class Step { read, confirm, answer };

  ReadCheck(Read read, bool is_alone);

  Step step() const { return step_; }
  // `error` is absent if the read found a value.  A read may wait for long, and a node may join
  // meanwhile, so the caller says again whether the node is alone.
  void read(std::optional<Code> error, bool is_alone);
  void confirmed();

 private:
  Step step_;
  bool confirmed_ = false;
};

}  // namespace perdure::routing
