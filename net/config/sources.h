// Reads settings from the environment and the configuration file, and combines them with flags.
// Every error is Code::invalid and names where the wrong value came from.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "net/options.h"

namespace perdure::net {

// A value that is not parsed yet.
struct GivenValue {
  std::string origin;  // "--shards", "PERDURE_SHARDS" or "p.toml: shards"
  std::string text;
  bool is_literal = false;  // What looks like a variable in `text` is meant as it is written.
};
using GivenValues = std::map<std::string, GivenValue>;  // by the setting's name

// Returns nullptr if no setting has this name.
const Option* find_option(std::string_view name);

// Returns "PERDURE_DATA_DIR" for "data-dir".
std::string variable_of(std::string_view name);

// A flag overrides the environment, which overrides the file that either names as "config".
// `environment` has entries like "NAME=value".
Result<Serve> resolve_settings(const GivenValues& flags, std::span<const std::string> environment);

}  // namespace perdure::net
