# Fuzz targets for the parsers of untrusted input. Each NAME_fuzz.cpp defines
# LLVMFuzzerTestOneInput and has a seed corpus in NAME/, and may have a dictionary NAME.dict.
#
# The `fuzz` preset links the targets with libFuzzer, for `./dev nightly fuzz`. Other builds link
# replay.cpp instead, which runs the corpus and a fixed set of mutations as a test.
add_custom_target(fuzzers)

# ON names the modules to link. SOURCES names single files of a module that is slow to compile.
function(fuzz name)
  cmake_parse_arguments(FUZZ "" "" "ON;SOURCES" ${ARGN})
  list(TRANSFORM FUZZ_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
  add_executable(${name}_fuzz ${name}_fuzz.cpp ${FUZZ_SOURCES})
  add_dependencies(fuzzers ${name}_fuzz)
  foreach(module tests/support ${FUZZ_ON})
    string(REPLACE "/" "_" module ${module})
    target_link_libraries(${name}_fuzz PRIVATE ${module})
  endforeach()
  if(PERDURE_LIBFUZZER)
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  compile_as(test ${name}_fuzz)
  target_link_libraries(${name}_fuzz PRIVATE fuzz_replay)
  add_test(NAME tests/fuzz/${name} COMMAND ${name}_fuzz ${CMAKE_CURRENT_SOURCE_DIR}/${name})
endfunction()

add_library(fuzz_replay OBJECT EXCLUDE_FROM_ALL replay.cpp)
compile_as(test fuzz_replay)

fuzz(service_protocol ON engine/invoker)
fuzz(wal              ON engine/wal host)
fuzz(log              ON engine/log)
fuzz(http1 ON engine/http host)
fuzz(http2 ON engine/http host)
fuzz(ingress  ON engine/ingress host)
fuzz(manifest ON engine/registry)
fuzz(peers    ON engine/wire host SOURCES net/peers/framing.cpp net/peers/handshake.cpp net/peers/secret_forms.cpp)
fuzz(export   ON engine/migration host)
fuzz(backup   ON engine/backup host)
fuzz(sql      ON engine/query compat/query)
fuzz(token    ON engine/authz SOURCES net/access/jwt.cpp net/access/claim_rules.cpp net/access/roles.cpp
                                      net/access/tokens.cpp net/jose/signature.cpp)
target_link_libraries(token_fuzz PRIVATE ${LIB_cjose} ${LIB_crypto})
if(CJOSE)
  target_compile_definitions(token_fuzz PRIVATE PERDURE_HAS_CJOSE)
endif()
