// Reads a journal as steps: each command with its result. Hooks name a step, and a retry decides
// which of them it keeps.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/command.h"

namespace perdure::wire {

struct JournalStep {
  std::uint32_t index = 0;  // of its command among the frames
  FrameView command;
  std::uint32_t completion_id = 0;            // of its result; 0: it has none
  std::optional<std::uint32_t> result_at;     // the index of its result
  std::optional<std::uint32_t> callee_id_at;  // of a call: the index of its callee's id
  bool has_failed = false;

  bool is_open() const { return completion_id != 0 && !result_at; }
  // The handler's name for it, or else whom it calls, or else its type.
  std::string name() const;
};

// Where a handler learned of the failure that ended it.
struct FailurePoint {
  std::uint32_t index = 0;            // of a failed result, a signal, the output, or the end
  const JournalStep* step = nullptr;  // whose result that is
  // The outcome does not name that failure, and other steps follow. It may have been handled.
  bool is_guess = false;
};

// What steps have read or written of their object's state.
struct StateUse {
  std::map<std::string, std::optional<std::uint64_t>> values;  // as in StateDigest
  bool knows_all_keys = false;  // They listed the keys, or cleared all state.
  std::uint64_t keys = 0;       // then the sum of state_hash() over all keys
};
std::uint64_t state_hash(std::string_view key_or_value);

// It borrows the frames, which may also be only the end of a journal.
class JournalSteps {
 public:
  explicit JournalSteps(std::string_view frames);

  const std::vector<FrameView>& frames() const { return frames_; }
  const std::vector<JournalStep>& steps() const { return steps_; }  // with the input and output
  bool is_cancel(std::uint32_t index) const;
  std::optional<InvocationId> callee_of(const JournalStep& step) const;

  // The cancel signal, if that caused the outcome; or else the first failure that equals the
  // outcome; or else, if the handler returned the outcome itself, the last failure that it saw.
  // For the code of a timeout, the end of a sleep counts as a failure.
  FailurePoint failure_point(const Failure& outcome) const;
  // The state that the invocation left behind, as far as the steps before `limit` depend on it.
  StateUse state_use(std::uint32_t limit) const;

 private:
  std::vector<FrameView> frames_;
  std::vector<JournalStep> steps_;
};

}  // namespace perdure::wire
