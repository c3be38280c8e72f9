# Perdure::posix reports an unsupported system call by the name that the C library's headers give it.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -x c++ -dM -E -include sys/syscall.h /dev/null
                OUTPUT_VARIABLE macros COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "__NR_[a-z0-9_]+ [0-9]+" calls "${macros}")
list(TRANSFORM calls REPLACE "__NR_(.+) (.+)" "{\\2, \"\\1()\"},")
list(SORT calls COMPARE NATURAL)
list(JOIN calls "\n" calls)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/posix/system_call_names.inc CONTENT "${calls}\n")
target_include_directories(sim_posix PRIVATE ${CMAKE_BINARY_DIR}/posix)
# Nothing refers to the replaced functions by their C++ names.
target_link_libraries(sim_posix INTERFACE -Wl,--undefined=pthread_mutex_lock)
set(POSIX_MODULE sim/posix)
