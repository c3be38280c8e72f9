// Environment variables, as they arrive from shells and from .env files.
//
// Docker's --env-file and `export $(cat .env)` pass on a file's byte order mark, carriage returns
// and quotes. These are removed here.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::net {

// The process's variables, each as NAME=VALUE.
std::vector<std::string> process_environment();
// Empty if it is not set.
std::string environment_value(std::string_view name);

struct EnvEntry {
  std::size_t line = 0;
  std::string entry;  // NAME=VALUE
};

// Whether a configuration file is a .env file, by its name or its first setting.
bool is_env_file(std::string_view path, std::string_view text);
// Error: invalid, which names the line but does not quote it.
Result<std::vector<EnvEntry>> parse_env_file(std::string_view text);

}  // namespace perdure::net
