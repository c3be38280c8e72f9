// Environment variables, as they arrive from shells and from .env files.
//
// Docker's --env-file and `export $(cat .env)` pass on a file's byte order mark, carriage returns
// and quotes. These are removed here.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace perdure::net {

// The process's variables, each as NAME=VALUE.
std::vector<std::string> process_environment();
// Empty if it is not set.
std::string environment_value(std::string_view name);

std::string_view without_spaces(std::string_view text);
// The text before the '=', without a byte order mark, spaces and the word "export".
std::string_view variable_name(std::string_view written);

}  // namespace perdure::net
