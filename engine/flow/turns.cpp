#include "engine/flow/turns.h"

#include "engine/base/check.h"

namespace perdure::flow {

Turns::Place Turns::push(const std::string& scope, const std::string& lane) {
  const auto [found, is_new] = scopes_.try_emplace(scope);
  ++last_;
  if (is_new) {
    found->second.place = last_;
    order_.emplace(last_, found);
  }
  found->second.lanes.emplace(last_, &lane);
  return last_;
}

void Turns::remove(const std::string& scope, Place place) {
  const auto found = scopes_.find(scope);
  CHECK(found != scopes_.end());
  const std::size_t erased = found->second.lanes.erase(place);
  CHECK(erased == 1);
  if (!found->second.lanes.empty()) return;
  order_.erase(found->second.place);
  scopes_.erase(found);
}

const std::string& Turns::front() const {
  CHECK(!empty());
  return *order_.begin()->second->second.lanes.begin()->second;
}

const std::string& Turns::pop() {
  CHECK(!empty());
  const Scopes::iterator scope = order_.begin()->second;
  order_.erase(order_.begin());
  auto& lanes = scope->second.lanes;
  const std::string& lane = *lanes.begin()->second;
  lanes.erase(lanes.begin());
  if (lanes.empty()) {
    scopes_.erase(scope);
  } else {
    scope->second.place = ++last_;
    order_.emplace(last_, scope);
  }
  return lane;
}

}  // namespace perdure::flow
