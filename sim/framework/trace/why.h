// sim/framework/trace/why.h
//
// Why did that happen?  From a moment back along the causes, to where the run began:
//
//     12.004840  84131  client2 received the response to add k1 c2-7: 3
//     12.004840  84131  because client2 received data from n1, 96 bytes
//     12.001102  84077  because n1 logged log.committed
//
// Scheduler steps (turns, timers, fiber switches) are omitted unless `all` is set.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/framework/trace/story.h"

namespace perdure::sim::trace {

// Numbers from `number` back to its first cause.
std::vector<std::uint64_t> causes_of(const Story& story, std::uint64_t number);

// The moment an event is best known by: the last transition in it, or its first moment.
std::uint64_t face_of_event(const Story& story, std::uint64_t event);

// The entry from which a failure is explained: the failed check, or the last entry of what is
// stuck. If that is unknown, it is the last warning or log event. 0: there is none.
std::uint64_t origin_of_failure(const Story& story);
std::string_view name_of_origin(const About& about);  // a heading that says which it is

// In words, a line a cause.  `links_max` of the nearest.
std::string why(const Story& story, std::uint64_t number, std::size_t links_max, bool all,
                bool colour);

}  // namespace perdure::sim::trace
