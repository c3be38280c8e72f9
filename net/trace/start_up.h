// What a server logs while it starts.
#pragma once

#include <string>
#include <string_view>

#include "engine/io/trace.h"

namespace perdure::net {

struct Settings;

// Whether every start has this event. Until the server is ready, its level is debug.
bool is_routine_at_start(std::string_view event);

void log_starting(io::Trace& trace, const Settings& settings);
// `admin` is the bound address of the admin port.
void log_console_address(io::Trace& trace, const Settings& settings, const std::string& admin);

}  // namespace perdure::net
