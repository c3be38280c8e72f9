// The arguments and the output of the client subcommands. Every error is Code::invalid.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/http.h"

namespace perdure::net::client {

// The argument itself, the bytes of the file for "@FILE", or standard input for "-" and "@-".
Result<std::string> argument_bytes(const std::string& argument);
// The same as UTF-8, from any encoding that utf8_of_file() accepts.
Result<std::string> argument_text(const std::string& argument);
// Each is "NAME: VALUE" or "NAME=VALUE".
Result<io::Headers> header_arguments(const std::vector<std::string>& arguments);

void print(std::string_view text);
void print_note(const std::string& note);  // to standard error

}  // namespace perdure::net::client
