// Stops a compilation with an older standard at its first error. Supported headers include it
// first.
#pragma once

#if __cplusplus <= 202002L
#error "Perdure's headers need C++23: compile this file with -std=c++23 (g++ 16 or later)"
#include <compilation stops here>
#endif
