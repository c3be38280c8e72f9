# librdkafka as a static library with its header, for `USES rdkafka`. Only the server program links it.
#
# Debian 12's librdkafka 2.0.2 cannot log in to Kafka 4 with SCRAM; 2.6.1 fixed that. So the build
# compiles a pinned release, which Confluent publishes as source inside its npm package.

set(rdkafka_directory ${CMAKE_BINARY_DIR}/librdkafka)
set(rdkafka_header ${rdkafka_directory}/include/librdkafka/rdkafka.h)
set(rdkafka_archive ${rdkafka_directory}/src/librdkafka.a)
set(rdkafka_scripts ${CMAKE_CURRENT_LIST_DIR}/librdkafka)

set(rdkafka_compiler ${CMAKE_C_COMPILER})
if(CCACHE)
  set(rdkafka_compiler "${CCACHE} ${rdkafka_compiler}")
endif()
set(rdkafka_environment "")
if(CMAKE_CROSSCOMPILING)
  string(APPEND rdkafka_compiler " --sysroot=${CMAKE_SYSROOT}")
  set(rdkafka_environment env AR=${CMAKE_AR} RANLIB=${CMAKE_RANLIB} PKG_CONFIG=false)
endif()
if(PERDURE_SANITIZE STREQUAL thread)  # Otherwise TSan would not see the library's atomic operations.
  string(APPEND rdkafka_compiler " -fsanitize=thread -g1")
endif()

add_custom_command(OUTPUT ${rdkafka_header}
  COMMAND ${rdkafka_scripts}/download ${rdkafka_directory}
  DEPENDS ${rdkafka_scripts}/download
  COMMENT "Downloading the source of librdkafka"
  VERBATIM)
add_custom_command(OUTPUT ${rdkafka_archive}
  COMMAND ${rdkafka_environment} ${rdkafka_scripts}/build ${rdkafka_directory} ${rdkafka_compiler}
  DEPENDS ${rdkafka_header} ${rdkafka_scripts}/build
  COMMENT "Building librdkafka"
  VERBATIM)
add_custom_target(librdkafka_build DEPENDS ${rdkafka_archive})

add_library(librdkafka INTERFACE)
add_dependencies(librdkafka librdkafka_build)
target_include_directories(librdkafka SYSTEM INTERFACE ${rdkafka_directory}/include)
target_link_libraries(librdkafka INTERFACE ${rdkafka_archive} ssl crypto z zstd lz4)
set(LIB_rdkafka librdkafka)
