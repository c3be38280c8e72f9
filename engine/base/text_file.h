// The encodings in which editors and shells save a text file.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace perdure {

// Returns UTF-8 without a byte order mark. UTF-16, as Windows PowerShell writes it, is converted.
// Error: failed, if that is not valid.
Result<std::string> utf8_of_file(std::string bytes);
// The same, and each line ends in LF, whether the file has LF, CRLF, CR or a mix of them.
Result<std::string> text_of_file(std::string bytes);

}  // namespace perdure
