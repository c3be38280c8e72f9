# librdkafka as a static library, for `USES rdkafka`. Only the server program links it.
#
# Debian 12's librdkafka 2.0.2 cannot log in to Kafka 4 with SCRAM; 2.6.1 fixed that. So the build
# compiles a pinned release, which Confluent publishes as source inside its npm package. Our own files
# include the header of librdkafka-dev: later releases keep its ABI, and linters need no download.

set(rdkafka_directory ${CMAKE_BINARY_DIR}/librdkafka)
set(rdkafka_parts
  admin assignment assignor aux background broker buf cert cgrp conf coord error event feature fetcher header
  idempotence interceptor lz4 metadata metadata_cache mock mock_cgrp mock_handlers mock_sharegrp msg msgset_reader
  msgset_writer offset op partition pattern queue range_assignor request roundrobin_assignor sasl sasl_oauthbearer
  sasl_plain sasl_scram share_acknowledgement ssl sticky_assignor subscription telemetry telemetry_decode
  telemetry_encode timer topic transport txnmgr zstd)
list(TRANSFORM rdkafka_parts PREPEND rdkafka_)
set(rdkafka_sources ${rdkafka_parts}
  cJSON crc32c nanopb/pb_common nanopb/pb_decode nanopb/pb_encode opentelemetry/common.pb opentelemetry/metrics.pb
  opentelemetry/resource.pb rdaddr rdavl rdbase64 rdbuf rdcrc32 rdfnv1a rdgz rdkafka rdlist rdlog rdmap rdmurmur2
  rdports rdrand rdregex rdstring rdunittest rdunittest_acknowledge rdunittest_fetcher rdunittest_msgset_errors
  rdvarint rdxxhash snappy tinycthread tinycthread_extra)
list(TRANSFORM rdkafka_sources REPLACE ".+" "${rdkafka_directory}/src/\\0.c")

add_custom_command(OUTPUT ${rdkafka_sources}
  COMMAND ${CMAKE_CURRENT_LIST_DIR}/librdkafka/download ${rdkafka_directory}
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/librdkafka/download ${CMAKE_CURRENT_LIST_DIR}/librdkafka/config.h.in
  COMMENT "Downloading the source of librdkafka"
  VERBATIM)
add_library(librdkafka STATIC EXCLUDE_FROM_ALL ${rdkafka_sources})
set_target_properties(librdkafka PROPERTIES PREFIX "")
# The same flags in every build type, so that ccache compiles it once. Hidden symbols do not replace
# those of shared libraries, such as xxHash's.
set_property(TARGET librdkafka PROPERTY COMPILE_OPTIONS -w -O1 -g0 -fvisibility=hidden)
target_include_directories(librdkafka PRIVATE ${rdkafka_directory}/src)
target_link_libraries(librdkafka INTERFACE ssl crypto z zstd lz4)
set(LIB_rdkafka librdkafka)
