// Reads a .env file, in the syntax that shells, Compose and the dotenv libraries share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::net {

struct EnvEntry {
  std::size_t line = 0;
  std::string entry;        // NAME=VALUE, in which no variable is expanded
  bool is_literal = false;  // The value has a '$', and only in single quotes or after a backslash.
};

// Both take the `text` of read_text_file().
// Whether a configuration file is a .env file, by its name or its variables.
bool is_env_file(std::string_view path, std::string_view text);
// Error: invalid, which names the line but does not quote it.
Result<std::vector<EnvEntry>> parse_env_file(std::string_view text);

}  // namespace perdure::net
