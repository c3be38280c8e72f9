#include "engine/wal/places.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"

namespace perdure::wal {

// From the back: nearly always it is the last one that is asked for.
std::size_t Places::behind(Offset offset) const {
  std::size_t i = stretches_.size();
  while (i > 0 && stretches_[i - 1].first > offset) --i;
  return i;
}

Place Places::at(Offset offset) const {
  const std::size_t next = behind(offset);
  if (next == 0) return {};
  const Stretch& stretch = stretches_[next - 1];
  return offset < stretch.end() ? stretch.places[offset - stretch.first] : Place();
}

Place Places::put(Offset offset, Place place) {
  if (stretches_.size() == 1 && stretches_.front().places.empty()) {
    stretches_.front().first = offset;
  }
  const std::size_t next = behind(offset);
  if (next > 0) {
    Stretch& before = stretches_[next - 1];
    if (offset < before.end()) return std::exchange(before.places[offset - before.first], place);
    if (offset - before.end() <= knob("wal.hole_max", hole_max)) {
      while (before.end() < offset) before.places.push_back({});
      before.places.push_back(place);
      return {};
    }
  }
  if (next < stretches_.size() &&
      stretches_[next].first - offset <= knob("wal.hole_max", hole_max)) {
    Stretch& after = stretches_[next];
    for (; after.first > offset.next(); after.first = after.first.prev())
      after.places.push_front({});
    after.places.push_front(place);
    after.first = offset;
    return {};
  }
  const auto at = stretches_.begin() + static_cast<std::ptrdiff_t>(next);
  stretches_.insert(at, Stretch{.first = offset, .places = {}})->places.push_back(place);
  return {};
}

void Places::check_invariants() const {
  for (std::size_t i = 0; i < stretches_.size(); ++i) {
    IMPLIES(stretches_.size() > 1, !stretches_[i].places.empty());
    IMPLIES(i > 0, stretches_[i - 1].end() <= stretches_[i].first);
  }
}

}  // namespace perdure::wal
