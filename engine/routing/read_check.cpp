#include "engine/routing/read_check.h"

#include "engine/base/check.h"

namespace perdure::routing {

ReadCheck::ReadCheck(Read read, bool is_alone)
    : step_(read == Read::current && !is_alone ? Step::confirm : Step::read) {}

void ReadCheck::read(std::optional<Code> error, bool is_alone) {
  CHECK(step_ == Step::read);
  const bool is_negative = error == Code::not_found || error == Code::conflict;
  const bool may_be_stale = is_negative && !confirmed_ && !is_alone;
  step_ = may_be_stale ? Step::confirm : Step::answer;
}

void ReadCheck::confirmed() {
  CHECK(step_ == Step::confirm);
  CHECK(!confirmed_);
  confirmed_ = true;
  step_ = Step::read;
}

}  // namespace perdure::routing
