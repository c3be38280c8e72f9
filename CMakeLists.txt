cmake_minimum_required(VERSION 4.4)
project(perdure VERSION 0.4.0 LANGUAGES C CXX)
include(cmake/options.cmake)
include(cmake/build.cmake)  # flags, sanitizers, libraries, room(), tests()

# The house.  A room is a folder, a library and a namespace of the same name; ON is
# all that its files may include of ours (tests/layers.py holds us to it), USES the
# libraries of others that its .cpp files may.  Down only, never sideways.

# Where files of one folder use the same names for what differs (cmake/compile_time.cmake).
set(COMPILED_ALONE engine/admin/views.cpp net/verbs/talk.cpp sim/perdure/workloads/scripts/single_node.cpp
                   tests/engine/http/h2_server_test.cpp tests/sim/disk_memory_test.cpp)

# Folders in which neither an invocation nor a simulated step spends its time. They are optimised less.
set(COLD_CODE
  compat/query engine/admin engine/backup engine/clouds engine/console engine/jobs engine/metadata engine/ops engine/query/sql
  engine/migration engine/registry engine/s3 engine/schedule engine/scrub engine/serverless faults
  net net/client net/config net/dev net/jose net/migration net/orchestration net/processes net/serverless net/tools net/verbs
  net/runner sim sim/framework sim/framework/api sim/framework/bucket sim/framework/cli sim/framework/selftest
  sim/framework/shrink sim/framework/sweep sim/framework/trace sim/posix sim/posix/guest sim/posix/kernel
  sim/perdure sim/perdure/cluster sim/perdure/contract sim/perdure/fakes/kafka sim/perdure/fakes/s3 sim/perdure/fakes/serverless
  sim/perdure/workloads sim/perdure/workloads/backup sim/perdure/workloads/components sim/perdure/workloads/flow
  sim/perdure/workloads/generator sim/perdure/workloads/procedures sim/perdure/workloads/races sim/perdure/workloads/rehearsal sim/perdure/workloads/scripts
  sim/tools/mutation sim/tools/service_test sim/tools/upgrade_check host/input tests/support)

# What the server and the simulation framework share. It needs nothing of either.
room(engine/base       USES xxhash)
room(engine/io         ON engine/base)
room(faults            ON engine/base engine/io)
room(host              ON engine/base engine/io USES context)
room(host/input        ON engine/base USES cli11)
room(net/loop          ON engine/base engine/io host)
room(net/disk          ON engine/base engine/io net/loop)
room(net/sockets       ON engine/base engine/io net/loop)
room(net/random        ON engine/base engine/io)
room(net/runner        ON engine/base engine/io host net/loop net/disk net/sockets net/random USES fmt)

# The first layer of the simulator: the framework, and its supported headers.
if(PERDURE_SIMULATOR)
proto(sim_text sim/framework/scenario.proto)
proto(sim_trace_file sim/framework/trace/trace_file.proto)
room(sim/framework     ON engine/base engine/io host host/input faults USES fmt cli11 json sim_text sim_trace_file)
room(sim/framework/api ON sim/framework engine/base engine/io host faults USES fmt dl backtrace)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)  # Neither program links it.
room(sim/posix         ON sim/framework/api sim/framework engine/base engine/io host USES fmt dl context)
include(cmake/posix.cmake)
endif()
# The page's parts go into the program as they are (sim/framework/trace/page.h).
set(page ${CMAKE_SOURCE_DIR}/sim/framework/trace)
set_source_files_properties(${page}/page.cpp PROPERTIES COMPILE_DEFINITIONS PERDURE_PAGE_FOLDER="${page}"
  OBJECT_DEPENDS "${page}/page.html;${page}/page.css;${page}/page_draw.js;${page}/page_act.js")
endif()

if(NOT PERDURE_SERVER)
  if(PROJECT_IS_TOP_LEVEL)
    include(cmake/install.cmake)
    package(ROOMS sim/framework/api net/runner ${POSIX_MODULE})
  else()
    include(cmake/subproject.cmake)
  endif()
  return()
endif()

include(cmake/beast.cmake)
include(cmake/zones.cmake)
include(cmake/build_info.cmake)
include(cmake/librdkafka.cmake)

# floor 1: vocabulary
room(engine/wire       ON engine/base USES crypto json lz4)
# floor 2: mechanisms, each ignorant of the others
room(engine/raft       ON engine/base engine/wire)
room(engine/http       ON engine/base engine/io engine/wire USES nghttp2 beast)
room(engine/wal        ON engine/base engine/io)
room(engine/rocks      ON engine/base engine/io USES rocksdb)
room(engine/log        ON engine/base engine/io engine/wire engine/wal)
room(engine/tables     ON engine/base engine/io engine/wire)
room(engine/rpc        ON engine/base engine/io)
room(engine/s3         ON engine/base engine/io engine/wire USES crypto json pugixml)
room(engine/serverless ON engine/base engine/io engine/wire engine/s3 USES json zstd)
room(engine/clouds     ON engine/base engine/io engine/wire engine/http engine/s3 engine/serverless USES json)
room(engine/telemetry  ON engine/base engine/io engine/wire USES json)
room(engine/flow       ON engine/base engine/wire engine/tables)
room(engine/schedule   ON engine/base engine/io engine/wire USES zones)
room(engine/kafka      ON engine/base engine/io engine/wire)
room(engine/authz      ON engine/base engine/wire)
# floor 3: roles, each ignorant of the others
room(engine/processor  ON engine/base engine/io engine/wire engine/log engine/tables engine/flow engine/schedule)
room(engine/invoker    ON engine/base engine/io engine/wire engine/telemetry)
room(engine/ingress    ON engine/base engine/io engine/wire engine/telemetry engine/authz USES json)
room(engine/query      ON engine/base engine/io engine/wire engine/tables engine/flow engine/schedule engine/authz
                       USES json sqlite flatbuffers)
room(compat/query      ON engine/base)  # What engine/query had in earlier releases.
room(engine/admin      ON engine/base engine/io engine/wire engine/schedule engine/kafka engine/authz USES json)
# layer 4: the cluster; each module builds on those listed before it
room(engine/membership ON engine/base engine/io engine/wire engine/rpc)
room(engine/reshard    ON engine/base engine/io engine/wire engine/wal engine/log)
room(engine/metadata   ON engine/base engine/io engine/wire engine/rpc engine/raft engine/wal engine/log engine/membership)
room(engine/registry   ON engine/base engine/io engine/wire engine/metadata USES json)
room(engine/cluster    ON engine/base engine/io engine/wire engine/rpc engine/wal engine/log engine/membership
                          engine/metadata)
room(engine/routing    ON engine/base engine/io engine/wire engine/rpc engine/tables engine/processor engine/invoker
                          engine/ingress engine/query engine/admin engine/cluster engine/authz)
room(engine/reads      ON engine/base engine/io engine/wire engine/rpc engine/tables engine/processor engine/invoker
                          engine/ingress engine/cluster engine/routing engine/flow)
room(engine/replica    ON engine/base engine/io engine/wire engine/rpc engine/log engine/tables engine/processor
                          engine/membership engine/metadata engine/cluster engine/routing)
room(engine/backup     ON engine/base engine/io engine/wire engine/rpc engine/log engine/tables engine/processor
                          engine/metadata engine/registry engine/cluster engine/replica)
room(engine/migration  ON engine/base engine/io engine/wire engine/tables engine/processor engine/kafka engine/s3
                          engine/serverless engine/backup USES json)
room(engine/scrub      ON engine/base engine/io engine/rpc engine/wal engine/log engine/tables engine/cluster engine/replica)
room(engine/jobs       ON engine/base engine/io engine/wire engine/admin engine/metadata engine/authz USES json)
room(engine/console    ON engine/base engine/io engine/wire engine/authz)
room(engine/ops        ON engine/base engine/io engine/wire engine/rpc engine/raft engine/log engine/membership
                          engine/metadata engine/cluster engine/replica engine/backup engine/telemetry USES json)
room(engine/node       ON engine/base engine/io engine/wire engine/rpc engine/wal engine/log engine/tables engine/processor
                          engine/invoker engine/ingress engine/admin engine/membership engine/metadata engine/registry
                          engine/cluster engine/routing engine/reads engine/replica engine/backup engine/scrub engine/ops
                          engine/jobs engine/console engine/telemetry engine/reshard engine/query engine/serverless
                          engine/kafka engine/migration engine/authz)
# floor 5: hosts, each ignorant of the other; what both need is in host.  Handlers in C++ know
# the service protocol, not the engine; sdk/serve makes a program of them
generate_build_info(build_info_source)
room(engine/build_info USES build_info_source)
room(sdk               ON engine/build_info engine/base engine/io engine/wire USES json)
room(net/tools         ON engine/base engine/io engine/wire engine/rpc engine/wal engine/log engine/tables engine/metadata
                          engine/membership engine/registry engine/cluster engine/replica engine/backup engine/ops
                          engine/admin engine/jobs USES json)
room(net/migration     ON engine/base engine/io engine/wire engine/tables engine/processor engine/query engine/kafka engine/s3
                          engine/registry engine/migration USES crypto json fmt)
room(net               ON engine/build_info host net/tools engine/node engine/backup engine/console engine/query engine/http engine/rocks engine/s3 engine/wire engine/io engine/base
                          engine/serverless engine/telemetry engine/schedule engine/migration engine/tables net/migration
                          engine/clouds engine/kafka engine/authz engine/admin engine/ingress net/loop net/disk net/sockets net/random host/input
                       USES fmt spdlog cli11 tomlplusplus json ssl)
room(net/allocator     ON net)
room(net/kafka         ON net net/loop engine/s3 engine/serverless engine/io engine/wire engine/base USES rdkafka)
room(net/jose          ON net USES cjose)
if(CJOSE)
  target_compile_definitions(net_jose PRIVATE PERDURE_HAS_CJOSE)
endif()
room(sdk/serve         ON sdk net net/loop net/sockets host engine/http engine/io engine/base)
if(PERDURE_SIMULATOR)
# The second layer of the simulator: Perdure's simulation.
room(sim/perdure       ON sim/framework engine/build_info host faults sdk engine/node engine/backup engine/migration engine/processor
                          engine/cluster engine/tables engine/metadata engine/http engine/rocks engine/log engine/s3 engine/serverless
                          engine/wal engine/raft engine/rpc engine/schedule engine/wire engine/io engine/base net/tools
                          engine/invoker engine/membership engine/replica engine/telemetry engine/authz
                       USES fmt cli11 json rocksdb nghttp2 sqlite zstd lz4)  # modules below node: each without the rest of a node
texts(${CMAKE_BINARY_DIR}/scenario_texts.cpp scenarios)
target_sources(sim_perdure PRIVATE ${CMAKE_BINARY_DIR}/scenario_texts.cpp)
target_link_libraries(sim_perdure INTERFACE -Wl,--undefined=perdure_describe_system)  # see sim/framework/system.h
# The third layer: tools.
proto(sim_mutant_text sim/tools/mutation/mutant.proto)
room(sim/tools/mutation ON sim/framework engine/base USES fmt cli11 json sim_mutant_text)
# `perdure-sim test` needs both hosts: it calls a real endpoint from a simulated cluster.
room(sim/tools/service_test ON sim/perdure sim/framework net net/loop net/sockets host faults engine/node engine/wal
                          engine/registry engine/invoker engine/processor engine/tables engine/schedule engine/http engine/wire
                          engine/admin engine/io engine/base USES fmt cli11 json)
include(cmake/clock_library.cmake)
target_sources(sim_tools_service_test PRIVATE compat/service_test/clock_readings.cpp)
room(sim/tools/upgrade_check ON sim/tools/service_test sim/perdure sim/framework net/migration engine/query engine/invoker
                          engine/wire engine/io engine/base USES fmt cli11 json)
add_library(sim_service_test ALIAS sim_tools_service_test)  # their names in release 0.2.0
add_library(sim_upgrade_check ALIAS sim_tools_upgrade_check)
# Perdure::simulator: the two supported headers, and the program that they offer.
room(sim               ON sim/tools/mutation sim/perdure sim/framework engine/build_info)
endif()

program(perdure     net/main.cpp ON net net/disk net/jose net/kafka)
include(cmake/mimalloc.cmake)
use_mimalloc(perdure)
set(HOTTEST_MODULES engine/processor engine/tables engine/wire engine/invoker engine/ingress engine/http engine/log)
link_first(perdure ${HOTTEST_MODULES})
include(cmake/console.cmake)
target_link_libraries(perdure PRIVATE console_assets)
if(PERDURE_SIMULATOR)
  program(perdure-sim sim/main.cpp ON sim sim/tools/service_test sim/tools/upgrade_check)
  link_first(perdure-sim ${HOTTEST_MODULES} sim/framework sim/perdure)
endif()
program(example_counter  examples/counter.cpp  ON sdk/serve)
program(example_checkout examples/checkout.cpp ON sdk/serve)
program(example_signup   examples/signup.cpp   ON sdk/serve)

if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/subproject.cmake)
  return()
endif()

if(PERDURE_TESTS)
  add_subdirectory(tests)
endif()

include(cmake/install.cmake)
install(TARGETS perdure RUNTIME DESTINATION bin COMPONENT server)
if(PERDURE_SIMULATOR)
  package(ROOMS sdk/serve sim compat/query sim/framework/api net/runner ${POSIX_MODULE})
  include(cmake/coverage.cmake)
  include(cmake/package.cmake)
  debian_package()
endif()
