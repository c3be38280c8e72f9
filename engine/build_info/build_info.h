// engine/build_info/build_info.h
//
// The version and the commit from which this program was built. cmake/build_info.cmake generates
// the definition as a translation unit of its own, so a new commit recompiles nothing else.
#pragma once

#include <string_view>

namespace perdure {

struct BuildInfo {
  std::string_view version;  // "0.2.0"
  std::string_view commit;   // The full hash. Empty if the source came without one.
  bool modified = false;     // The source differed from `commit`. Known only in a git checkout.
  std::string_view text;     // "0.2.0 (commit af70091c2d3e, modified)"
};

const BuildInfo& build_info();

}  // namespace perdure
