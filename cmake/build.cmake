# How rooms, programs and tests become targets.  The map itself is CMakeLists.txt.

# The compiler for arm64 is Debian's, which is older (cmake/arm64.cmake).
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Perdure needs g++ 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Delete ${CMAKE_BINARY_DIR}, and configure again with a newer one on PATH or in CXX.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and a scanned file cannot be part of a batch.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

# Include roots by -iquote: our net/ must not be found by <net/if.h>.
add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -iquote ${CMAKE_SOURCE_DIR})
add_compile_options(-Wno-missing-field-initializers)  # designated initialisers leave defaults out
if(PERDURE_FATAL_WARNINGS)
  add_compile_options(-Werror)
endif()
# A fused multiply-add rounds differently, so a seed would take another course on a processor that has it.
add_compile_options(-ffp-contract=off)
# A large frame touches each of its pages, so it cannot jump over the guard page of a fiber's stack.
# Users' targets get the same flags. On arm64, g++ would assume a guard of 64 KiB.
set(PERDURE_STACK_FLAGS -fstack-clash-protection)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  list(APPEND PERDURE_STACK_FLAGS $<$<CXX_COMPILER_ID:GNU>:--param=stack-clash-protection-guard-size=12>)
endif()
add_compile_options(${PERDURE_STACK_FLAGS})
# Stack canaries, and bounds checks in the C library's calls. Those need optimisation, and would hide
# the calls from a sanitizer.
add_compile_options(-fstack-protector-strong)
add_compile_options("$<$<CONFIG:Release,RelWithDebInfo>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2>")
set(CMAKE_CXX_FLAGS_RELEASE "-O2")  # Line tables (-g1) would add a sixth to the compile time.
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_CXX_FLAGS_SANITIZE "-Og -g1")  # compiles in two thirds of the time that -O1 takes
set(PERDURE_SANITIZE "" CACHE STRING "address,undefined or thread")
set(unit_test_timeout 1200)
set(scenario_timeout 600)
if(PERDURE_SANITIZE)
  set(unit_test_timeout 12000)  # A simulation takes up to 40 times as long as in a release build.
  set(scenario_timeout 6000)
  add_compile_options(-fsanitize=${PERDURE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_compile_definitions(_GLIBCXX_ASSERTIONS)  # ASan misses an empty optional, and an index below the capacity.
  add_compile_options(-Wno-maybe-uninitialized)  # g++ sees it in moved variants once they are instrumented
  add_link_options(-fsanitize=${PERDURE_SANITIZE})
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  include(${CMAKE_CURRENT_LIST_DIR}/clang.cmake)
endif()
add_link_options(-Wl,-z,relro,-z,now)  # lazy binding would run on fibers' small stacks
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  # g++ would clear and copy a row with a `rep` instruction, which starts more slowly than memset ends.
  add_compile_options(-mstringop-strategy=libcall -fno-plt)
endif()

find_program(CCACHE ccache)
if(CCACHE)  # The settings are for precompiled headers; see with_checksum.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1 ${CCACHE})
endif()
find_program(MOLD mold)
if(MOLD AND NOT CMAKE_CROSSCOMPILING)
  # gcc 16 links libatomic, and for C also libgcc_s, through scripts that mold 2.37 cannot read.
  add_link_options($<$<LINK_LANGUAGE:CXX>:-fuse-ld=mold> $<$<LINK_LANG_AND_ID:CXX,GNU>:-fno-link-libatomic>)
endif()

find_package(fmt REQUIRED)
find_package(CLI11 REQUIRED)
find_package(Threads REQUIRED)
if(PERDURE_SERVER)
  find_package(spdlog REQUIRED)
endif()
if(PERDURE_SIMULATOR)
  find_package(Protobuf REQUIRED)
endif()
set(LIB_xxhash "")  # header only
set(LIB_dl ${CMAKE_DL_LIBS})
# Some builds of g++ come with libbacktrace. Without it, reports get their source lines from addr2line.
include(CheckIncludeFileCXX)
check_include_file_cxx(backtrace.h PERDURE_HAS_LIBBACKTRACE)
set(LIB_backtrace "")
if(PERDURE_HAS_LIBBACKTRACE)
  set(LIB_backtrace backtrace)
endif()
set(LIB_crypto crypto)
set(LIB_ssl ssl crypto)
find_library(CJOSE cjose)
set(LIB_cjose "")
if(CJOSE)
  set(LIB_cjose cjose crypto)
endif()
set(LIB_nghttp2 nghttp2)
set(LIB_pugixml pugixml)
set(LIB_rocksdb rocksdb)
set(LIB_sqlite sqlite3)
set(LIB_zstd zstd)
set(LIB_lz4 lz4)
set(LIB_flatbuffers "")  # header only
set(LIB_json "")  # nlohmann-json, header only
set(LIB_context boost_context)
set(LIB_fmt fmt::fmt)
set(LIB_spdlog spdlog::spdlog)
set(LIB_cli11 CLI11::CLI11)
set(LIB_tomlplusplus "")  # header only

# proto(sim_text sim/framework/scenario.proto): a library of the generated code, for USES.  Of the
# simulator only; its headers are a system's, so that our warnings leave them alone.
function(proto name file)
  set(out ${CMAKE_BINARY_DIR}/proto)
  get_filename_component(folder ${file} DIRECTORY)
  get_filename_component(stem ${file} NAME_WE)
  set(generated ${out}/${folder}/${stem}.pb.cc ${out}/${folder}/${stem}.pb.h)
  add_custom_command(OUTPUT ${generated}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${out}
    COMMAND protobuf::protoc --cpp_out=${out} -I${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/${file}
    DEPENDS ${CMAKE_SOURCE_DIR}/${file})
  add_library(${name} STATIC ${generated})
  target_compile_options(${name} PRIVATE -w ${OPTIONS_cold})
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf)
  set(LIB_${name} ${name} PARENT_SCOPE)
endfunction()

# texts(sim/scenario_texts.cpp FOLDER scenarios): the texts of a folder as a C++ file, so
# that the program has them wherever it is.  See cmake/texts.cmake.
function(texts out folder)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.txtpb)
  add_custom_command(OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_SOURCE_DIR}/${folder} -DOUT=${out}
            -P ${CMAKE_SOURCE_DIR}/cmake/texts.cmake
    DEPENDS ${files} ${CMAKE_SOURCE_DIR}/cmake/texts.cmake)
endfunction()

include(${CMAKE_CURRENT_LIST_DIR}/compile_time.cmake)

# A room: its .cpp files (main.cpp is a program's) and those of its sub-folders that are
# no rooms themselves.
function(room path)
  cmake_parse_arguments(ROOM "" "" "ON;USES" ${ARGN})
  string(REPLACE "/" "_" name ${path})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${path}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  file(STRINGS ${CMAKE_SOURCE_DIR}/CMakeLists.txt inner_rooms REGEX "^room\\(${path}/")
  foreach(inner ${inner_rooms})
    string(REGEX REPLACE "^room\\(([^ )]+).*" "\\1" inner ${inner})
    list(FILTER sources EXCLUDE REGEX "^${CMAKE_SOURCE_DIR}/${inner}/")
  endforeach()
  if(sources)
    add_module_library(${name} "${sources}")
    set(scope PUBLIC)
    if(path MATCHES "^engine/")
      set_property(GLOBAL APPEND PROPERTY PERDURE_ENGINE_ARCHIVES $<TARGET_FILE:${name}>)
    endif()
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  foreach(below ${ROOM_ON})
    string(REPLACE "/" "_" below ${below})
    target_link_libraries(${name} ${scope} ${below})
  endforeach()
  foreach(library ${ROOM_USES})
    if(NOT DEFINED LIB_${library})
      message(FATAL_ERROR "room ${path}: no library is called ${library}")
    endif()
    target_link_libraries(${name} ${scope} ${LIB_${library}})
  endforeach()
  if(TARGET ${name}_cold)
    get_target_property(linked ${name} LINK_LIBRARIES)
    target_link_libraries(${name}_cold PRIVATE ${linked})
  endif()
endfunction()

function(program name main)
  cmake_parse_arguments(PROGRAM "" "" "ON" ${ARGN})
  if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${main})
    return()
  endif()
  add_executable(${name} ${CMAKE_SOURCE_DIR}/${main})
  if(main MATCHES "^(examples|tests/bench)/")  # Benchmarks call their handlers.
    compile_as(hot ${name} json)
  elseif(main MATCHES "^tests/")
    compile_as(test ${name} json)
  else()
    compile_as(cold ${name} common)
  endif()
  foreach(room ${PROGRAM_ON})
    string(REPLACE "/" "_" room ${room})
    target_link_libraries(${name} PRIVATE ${room})
  endforeach()
  target_link_libraries(${name} PRIVATE Threads::Threads)
endfunction()

if(NOT PERDURE_TESTS)  # Only tests use the rest of this file.
  return()
endif()
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
find_package(rapidcheck REQUIRED)

add_precompiled_headers(gtest GTest::gtest rapidcheck)

# tests(tests/engine/log ON engine/log): the *_test.cpp files of the folder become one
# GoogleTest program; each *_script.cpp one driver, and each .txt in the folder of the
# driver's name (sequencer_script.cpp: sequencer/*.txt) a test of its own.
function(tests folder)
  cmake_parse_arguments(TESTS "" "" "ON" ${ARGN})
  string(REGEX REPLACE "[/]" "_" name ${folder})
  set(rooms "")
  foreach(room tests/support ${TESTS_ON})
    string(REPLACE "/" "_" room ${room})
    list(APPEND rooms ${room})
  endforeach()
  file(GLOB unit CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*_test.cpp)
  if(unit)
    add_executable(${name} ${unit})
    compile_together(${name} "${unit}")
    target_link_libraries(${name} PRIVATE ${rooms} GTest::gtest_main rapidcheck Threads::Threads)
    compile_as(test ${name} gtest)
    set_target_properties(${name} PROPERTIES CROSSCOMPILING_EMULATOR "nice;-n;19")  # starts its tests
    gtest_discover_tests(${name} TEST_PREFIX ${folder}/ DISCOVERY_MODE PRE_TEST NO_PRETTY_VALUES
                         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} PROPERTIES TIMEOUT ${unit_test_timeout})
  endif()
  file(GLOB drivers CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*_script.cpp)
  foreach(driver ${drivers})
    get_filename_component(stem ${driver} NAME_WE)
    string(REGEX REPLACE "_script$" "" scripts_folder ${stem})
    add_executable(${name}_${stem} ${driver})
    compile_as(test ${name}_${stem})
    target_link_libraries(${name}_${stem} PRIVATE ${rooms})
    file(GLOB scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}
         ${CMAKE_SOURCE_DIR}/${folder}/${scripts_folder}/*.txt)
    foreach(script ${scripts})
      add_test(NAME ${script} COMMAND ${name}_${stem} ${CMAKE_SOURCE_DIR}/${script})
    endforeach()
  endforeach()
endfunction()

# How many tests with real servers may run at once (`real_processes` in tests/CMakeLists.txt).
include(ProcessorCount)
ProcessorCount(cores)
math(EXPR server_tests "${cores} + 1")
set(CTEST_RESOURCE_SPEC_FILE ${CMAKE_BINARY_DIR}/test_resources.json)
file(CONFIGURE OUTPUT ${CTEST_RESOURCE_SPEC_FILE} CONTENT
     [[{"version": {"major": 1, "minor": 0}, "local": [{"servers": [{"id": "0", "slots": @server_tests@}]}]}]])

include(GoogleTest)
enable_testing()
