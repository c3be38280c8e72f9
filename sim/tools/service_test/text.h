// sim/tools/service_test/text.h
//
// Describes journal entries and users' data in the words of the SDKs.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

// One line of valid UTF-8 without control characters, cut off after `bytes_max` bytes.
std::string printable(std::string_view text, std::size_t bytes_max);

// "1 fault", "2 faults".
std::string counted(std::uint64_t count, std::string_view noun);

// "0.412s" below a minute, and "30d 2s" from there on.
std::string time_text(std::chrono::milliseconds time);

// `set "total" = 5`, with values in full and unescaped. Wake-up times are left out, because an SDK
// computes them anew on each replay.
std::string describe_command(const wire::FrameView& command);

// Shortens two texts so that both still show the first place where they differ.
std::pair<std::string, std::string> around_difference(std::string_view a, std::string_view b);

// As one word of a shell command.
std::string shell_quoted(const std::string& word);

}  // namespace perdure::sim::service_test
