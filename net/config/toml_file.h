// Reads a TOML file as a flat list of values in text form.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"

namespace perdure::net {

struct TomlEntry {
  std::string key;  // with the keys of the enclosing tables, as in "worker.invoker.abort-timeout"
  // As a flag would have it; an array's items are joined by commas. Absent for dates and for
  // arrays of tables.
  std::optional<std::string> text;
};

// Accepts UTF-8 and, with a byte order mark, UTF-16. The file may have at most 1 MiB. Error:
// invalid.
Result<std::vector<TomlEntry>> read_toml_file(const std::string& path);
// The same with what read_text_file() has returned, because a pipe can be read only once.
Result<std::vector<TomlEntry>> parse_toml_file(const std::string& path, Result<std::string> text);

}  // namespace perdure::net
