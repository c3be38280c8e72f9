// Names the place in the user's source from which a library function was called.
#pragma once

#include <string>

namespace perdure::framework {

// `caller` is a return address on the current stack. The result is the first frame from there
// outwards that is in the program and not in a system header, as "FILE:LINE (FUNCTION)". It needs
// addr2line, and for the line also debug information; without them it says less.
std::string call_site(const void* caller);

}  // namespace perdure::framework
