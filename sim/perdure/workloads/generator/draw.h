// Draws an application. As with faults, each seed has only some of the features, steps and
// operations, so that those which it has are frequent enough to meet.
#pragma once

#include "engine/base/time.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/draw.h"
#include "sim/perdure/workloads/generator/application.h"

namespace perdure::sim::generator {

// Its operations are spread over `span`. The result passes validate().
Application draw_application(Dice dice, Duration span, Choices* choices = nullptr);

}  // namespace perdure::sim::generator
