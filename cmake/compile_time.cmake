# What keeps the build short: batches of files, precompiled headers, and less optimisation for code
# that is not hot. docs/testing/build.md has the figures.

# The optimisation of each class of code in a release build. Sanitizer builds have -Og throughout.
# The linker keeps one copy of an inline function, also for hot callers, so the server's cold code
# is not compiled below -O1. Below -O2, g++ reports uninitialised values and overruns in the standard
# library's std::optional, std::string and <regex> that are not there.
set(OPTIONS_hot "")
set(OPTIONS_cold "$<$<CONFIG:Release,RelWithDebInfo>:-O1;-Wno-maybe-uninitialized;-Wno-array-bounds>")
set(OPTIONS_cold_simulator "$<$<CONFIG:Release,RelWithDebInfo>:-Og>")
set(OPTIONS_test "$<$<NOT:$<CONFIG:Debug>>:-Og;-Wno-maybe-uninitialized>")
# -O2 implies these, and g++ ignores a precompiled header that was made with other settings of them.
set(implied_x86_64 -munroll-only-small-loops -mvzeroupper)
set(implied_aarch64 -mearly-ra=all)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 14)
  foreach(class cold test)
    list(APPEND OPTIONS_${class} "$<$<CONFIG:Release,RelWithDebInfo>:${implied_${CMAKE_SYSTEM_PROCESSOR}}>")
  endforeach()
endif()

set(BATCH_FILES_MAX 20)

# Most files include these. A change to a precompiled header recompiles all that use it.
set(PRECOMPILED_io
  <algorithm> <array> <charconv> <chrono> <deque> <expected> <functional> <list> <map> <memory> <optional> <ranges>
  <set> <span> <string> <variant> <vector>
  engine/io/clock.h engine/io/disk.h engine/io/fibers.h engine/io/http.h engine/io/peers.h engine/io/random.h
  engine/io/trace.h engine/io/world.h)
set(PRECOMPILED_common ${PRECOMPILED_io} engine/wire/command.h engine/wire/schema.h engine/tables/rows.h engine/tables/store.h)
set(PRECOMPILED_json ${PRECOMPILED_common} <nlohmann/json.hpp>)
set(PRECOMPILED_gtest ${PRECOMPILED_common} <gtest/gtest.h> <rapidcheck.h>)
set(PRECOMPILED_sim ${PRECOMPILED_json} <fmt/format.h> sim/perdure/cluster/shard_view.h sdk/sdk.h
  sim/perdure/check/history.h sim/perdure/check/observers.h sim/perdure/check/replicas.h sim/perdure/fakes/handlers/watch.h sim/framework/scenario.h
  sim/perdure/workloads/requests.h sim/framework/world/guests.h)

set(USES_PRECOMPILED_HEADERS FALSE)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # Each garbage collection in the compiler walks the whole precompiled header. With this, a file needs about 1 GB.
  add_compile_options(--param=ggc-min-heapsize=1048576)
  set(USES_PRECOMPILED_HEADERS ${PERDURE_BATCHES})
endif()

# Compiles PRECOMPILED_<set> with the definitions of these libraries, which its users must link too.
function(add_precompiled_headers set)
  if(NOT USES_PRECOMPILED_HEADERS)
    return()
  endif()
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/${set}_headers.cpp CONTENT "")
  add_library(${set}_headers OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/${set}_headers.cpp)
  target_compile_options(${set}_headers PRIVATE -fpch-preprocess)
  get_target_property(launcher ${set}_headers CXX_COMPILER_LAUNCHER)
  if(launcher)
    set_property(TARGET ${set}_headers PROPERTY CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/with_checksum ${launcher})
  endif()
  target_link_libraries(${set}_headers PRIVATE ${ARGN})
  list(TRANSFORM PRECOMPILED_${set} REPLACE "^([a-z].*)" "${CMAKE_SOURCE_DIR}/\\1")
  target_precompile_headers(${set}_headers PRIVATE ${PRECOMPILED_${set}})
endfunction()

add_precompiled_headers(io)
if(PERDURE_SERVER)
  add_precompiled_headers(common)
  add_precompiled_headers(json)
endif()
if(PERDURE_SERVER AND PERDURE_SIMULATOR)
  add_precompiled_headers(sim fmt::fmt)
endif()

# `class` is hot, cold or test. Each user of precompiled headers instantiates again the templates that
# they use, so a target gets the smallest set that fits it, unless the caller names one.
function(compile_as class target)
  target_compile_options(${target} PRIVATE ${OPTIONS_${class}})
  if(target MATCHES "^sim")
    target_compile_options(${target} PRIVATE ${OPTIONS_${class}_simulator})
  endif()
  if(ARGN)
    set(headers ${ARGN})
  elseif(target MATCHES "^(engine_(base|io)|faults|host|net_(loop|disk|sockets|random|runner)|sim_framework|sim_posix|sim_tools_mutation)")
    set(headers io)  # These include nothing of the server.
  elseif(target MATCHES "^sim")
    set(headers sim)
  elseif(class STREQUAL cold OR target STREQUAL sdk)
    set(headers json)
  else()
    set(headers common)
  endif()
  if(USES_PRECOMPILED_HEADERS)
    target_compile_options(${target} PRIVATE -fpch-preprocess)  # for ccache
    target_precompile_headers(${target} REUSE_FROM ${headers}_headers)
  endif()
endfunction()

# Divides the sources of each folder evenly into batches that are compiled as one file, so that they
# share the instances of templates. A name that is local to a file must therefore be unique in its
# folder, unless COMPILED_ALONE lists the file or the folder.
function(compile_together target sources)
  if(NOT PERDURE_BATCHES)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  target_compile_options(${target} PRIVATE -Wno-subobject-linkage)  # it takes their .cpp for headers
  set(groups "")
  foreach(source ${sources})
    file(RELATIVE_PATH file ${CMAKE_SOURCE_DIR} ${source})
    cmake_path(GET file PARENT_PATH folder)
    if(file IN_LIST COMPILED_ALONE OR folder IN_LIST COMPILED_ALONE)
      set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
      continue()
    endif()
    string(MAKE_C_IDENTIFIER ${folder} group)
    list(APPEND groups ${group})
    list(APPEND sources_of_${group} ${source})
  endforeach()
  list(REMOVE_DUPLICATES groups)
  foreach(group ${groups})
    list(LENGTH sources_of_${group} count)
    math(EXPR batches "(${count} + ${BATCH_FILES_MAX} - 1) / ${BATCH_FILES_MAX}")
    set(index 0)
    foreach(source ${sources_of_${group}})
      math(EXPR number "${index} * ${batches} / ${count} + 1")
      math(EXPR index "${index} + 1")
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group}_${number})
    endforeach()
  endforeach()
endfunction()

# The static library of a module. If only some of its folders are in COLD_CODE, their objects come
# from the library NAME_cold, because options and precompiled headers belong to a whole target.
function(add_module_library name sources)
  set(hot "")
  set(cold "")
  foreach(source ${sources})
    file(RELATIVE_PATH file ${CMAKE_SOURCE_DIR} ${source})
    cmake_path(GET file PARENT_PATH folder)
    if(folder IN_LIST COLD_CODE)
      list(APPEND cold ${source})
    else()
      list(APPEND hot ${source})
    endif()
  endforeach()
  if(NOT hot)
    add_library(${name} STATIC ${cold})
    compile_together(${name} "${cold}")
    compile_as(cold ${name})
    return()
  endif()
  add_library(${name} STATIC ${hot})
  compile_together(${name} "${hot}")
  compile_as(hot ${name})
  if(cold)
    add_library(${name}_cold OBJECT EXCLUDE_FROM_ALL ${cold})
    compile_together(${name}_cold "${cold}")
    compile_as(cold ${name}_cold)
    target_sources(${name} PRIVATE $<TARGET_OBJECTS:${name}_cold>)
  endif()
endfunction()

# Of the copies of an inline function, the linker keeps the first. With the objects of these modules
# in front of all libraries, the functions that they call are optimised as they are.
function(link_first program)
  foreach(module ${ARGN})
    string(REPLACE "/" "_" module ${module})
    target_sources(${program} PRIVATE $<TARGET_OBJECTS:${module}>)
  endforeach()
endfunction()
