# Settings for clang, which only clang-tidy and libFuzzer use. Releases are built with g++.

add_compile_options(-w)  # The warning flags are chosen for g++, and that build enforces them.

option(PERDURE_LIBFUZZER "Instrument all code for libFuzzer, and link tests/fuzz with it" OFF)
if(PERDURE_LIBFUZZER)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# clang looks for the standard library only below /usr, where Debian's older one is.
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
cmake_path(NORMAL_PATH gcc_directory)
add_compile_options(--gcc-install-dir=${gcc_directory})
add_link_options(--gcc-install-dir=${gcc_directory})
