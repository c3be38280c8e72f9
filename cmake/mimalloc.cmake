# The server uses mimalloc instead of the C library's malloc: a fifth less CPU for an invocation.
#
# Debian 13's mimalloc 3.0 is an alpha release. After an overload it keeps so much memory that a small
# server goes on refusing requests (tests/cluster/overload.py). There, the build compiles Debian 12's.

include(CheckCSourceCompiles)

# Defines the target `mimalloc`, which hides the system's library. It only warns if it cannot get the source.
function(add_stable_mimalloc)
  set(source ${CMAKE_BINARY_DIR}/mimalloc/source)
  if(NOT EXISTS ${source})
    execute_process(COMMAND ${CMAKE_SOURCE_DIR}/cmake/mimalloc/download ${CMAKE_BINARY_DIR}/mimalloc
                    RESULT_VARIABLE status ERROR_VARIABLE errors)
    if(NOT status EQUAL 0)
      message(WARNING "The server keeps the C library's slower allocator. The system's mimalloc is an alpha "
                      "release, and the download of a stable one failed:\n${errors}")
      return()
    endif()
  endif()
  add_library(mimalloc STATIC ${source}/src/static.c)
  set_target_properties(mimalloc PROPERTIES C_STANDARD 17)  # It uses ATOMIC_VAR_INIT, which C23 has removed.
  target_compile_options(mimalloc PRIVATE -O2 -w -fno-builtin-malloc -ftls-model=initial-exec)
  # net/allocator defines these forms of operator new and delete, so mimalloc's get other names.
  target_compile_definitions(mimalloc PRIVATE NDEBUG MI_MALLOC_OVERRIDE
                             _Znwm=mi_unused_Znwm _ZdlPv=mi_unused_ZdlPv _ZdlPvm=mi_unused_ZdlPvm)
  target_include_directories(mimalloc SYSTEM PUBLIC ${source}/include)
  target_include_directories(net SYSTEM PRIVATE ${source}/include)  # for net/memory, which does not link it
  target_link_libraries(net_allocator PRIVATE mimalloc)
endfunction()

function(use_mimalloc program)
  if(PERDURE_SANITIZE)
    return()
  endif()
  check_c_source_compiles([[
    #include <mimalloc.h>
    _Static_assert(MI_MALLOC_VERSION / 10 == 30, "");
    int main(void) {}]] MIMALLOC_IS_ALPHA)
  if(MIMALLOC_IS_ALPHA)
    add_stable_mimalloc()
    if(NOT TARGET mimalloc)
      return()
    endif()
  else()
    # RocksDB asks malloc_usable_size() about blocks from operator new, so mimalloc must replace both.
    find_library(MIMALLOC mimalloc REQUIRED)
    execute_process(COMMAND ${CMAKE_NM} --dynamic --defined-only ${MIMALLOC} OUTPUT_VARIABLE symbols ERROR_QUIET)
    if(NOT symbols MATCHES " malloc_usable_size\n")
      message(STATUS "${MIMALLOC} does not replace malloc, so ${program} keeps the C library's allocator")
      return()
    endif()
  endif()
  target_link_libraries(${program} PRIVATE net_allocator mimalloc)
endfunction()
