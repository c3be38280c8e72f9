# Builds sim/tools/service_test/clock_library and embeds it in the simulator, which thus stays one file.
# The build also runs this file as a script, which turns LIBRARY into the C++ source OUTPUT.
if(CMAKE_SCRIPT_MODE_FILE)
  file(READ ${LIBRARY} bytes HEX)
  string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
  file(WRITE ${OUTPUT} "extern const unsigned char perdure_clock_library[] = {${bytes}};
extern const unsigned perdure_clock_library_size = sizeof perdure_clock_library;\n")
  return()
endif()

# Other programs load it, so none of the build's flags apply. Before glibc 2.34, dlsym is in libdl.
set(clock_source ${CMAKE_SOURCE_DIR}/sim/tools/service_test/clock_library/main.cpp)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/clock_library.cpp
  COMMAND ${CMAKE_CXX_COMPILER} -std=c++20 -O2 -Wall -Wextra -s -shared -fPIC -nostdlib -fno-exceptions
          -fno-threadsafe-statics -fno-stack-protector -I ${CMAKE_SOURCE_DIR} ${clock_source}
          -Wl,--no-as-needed -l:libdl.so.2 -o clock_library.so
  COMMAND ${CMAKE_COMMAND} -DLIBRARY=clock_library.so -DOUTPUT=clock_library.cpp -P ${CMAKE_CURRENT_LIST_FILE}
  DEPENDS ${clock_source} ${CMAKE_SOURCE_DIR}/sim/tools/service_test/clock_file.h ${CMAKE_CURRENT_LIST_FILE}
  WORKING_DIRECTORY ${CMAKE_BINARY_DIR} VERBATIM)
target_sources(sim_tools_service_test PRIVATE ${CMAKE_BINARY_DIR}/clock_library.cpp)
