// Makes a failing application small: removes operations, services, handlers, steps and options.
#pragma once

#include <functional>

#include "sim/perdure/workloads/generator/application.h"

namespace perdure::sim::generator {

// `fails` is given only valid applications. The result is the last for which it returned true.
Application shrink(Application application, const std::function<bool(const Application&)>& fails);

}  // namespace perdure::sim::generator
