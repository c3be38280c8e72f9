// sim/tools/service_test/journal.h
//
// Shows where a handler's replay leaves its journal.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

// Views into `bytes`.
std::vector<wire::FrameView> frames_in(std::string_view bytes);

// The step that a command opens, or that another message completes. 0: there is none.
std::uint32_t completion_id_of(const wire::FrameView& frame);

bool ends_attempt(wire::MessageType type);

// The Error message with which `frames` end, if any.
std::optional<wire::ErrorMessage> final_error(std::string_view frames);

// The informative lines of an SDK's message about a mismatch, each preceded by a newline.
std::string sdk_lines(std::string_view message);

// Runs the handler on the first `entries` of its journal, and returns the response.
using RunPrefix =
    std::function<Result<std::string>(std::string_view frames, std::uint32_t entries)>;

// Lines that put the journal beside what the handler does now. An SDK only names the step at which
// they part, so this runs the handler again on the journal before that step. If that shows no
// difference, the lines quote the SDK.
std::string explain_mismatch(std::string_view journal, const wire::ErrorMessage& error,
                             const RunPrefix& run_prefix);

}  // namespace perdure::sim::service_test
