// Reads a small text file that a person wrote.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace perdure::net {

// Returns UTF-8 without a byte order mark and with LF line ends, however the file was saved.
// Error: failed, with the reason but not the path; also if the file exceeds 1 MiB.
Result<std::string> read_text_file(const std::string& path);
// The same without decoding.
Result<std::string> read_small_file(const std::string& path);

}  // namespace perdure::net
