# Tests mirror the rooms; see tests() in cmake/build.cmake.
room(tests/support ON engine/base engine/io)

tests(tests/engine/base      ON engine/base)
tests(tests/engine/wire      ON engine/wire)
tests(tests/engine/authz     ON engine/authz)
tests(tests/engine/raft      ON engine/raft)
tests(tests/engine/http      ON engine/http host)
tests(tests/engine/wal       ON engine/wal host)
tests(tests/engine/log       ON engine/log host)
tests(tests/engine/rocks     ON engine/rocks host)
tests(tests/engine/tables    ON engine/tables host)
tests(tests/engine/flow      ON engine/flow)
tests(tests/engine/schedule  ON engine/schedule)
tests(tests/engine/kafka     ON engine/kafka host)
tests(tests/engine/processor ON engine/processor host)
tests(tests/engine/invoker   ON engine/invoker host)
tests(tests/engine/ingress   ON engine/ingress host)
tests(tests/engine/rpc       ON engine/rpc host sim)
tests(tests/engine/s3        ON engine/s3 engine/http host)
tests(tests/engine/serverless ON engine/serverless host)
tests(tests/engine/membership ON engine/membership host sim)
tests(tests/engine/reshard   ON engine/reshard host)
tests(tests/engine/metadata  ON engine/metadata host)
tests(tests/engine/registry  ON engine/registry host)
tests(tests/engine/cluster   ON engine/cluster host)
tests(tests/engine/routing   ON engine/routing)
tests(tests/engine/reads     ON engine/reads host)
tests(tests/engine/replica   ON engine/replica host)
tests(tests/engine/backup    ON engine/backup host)
tests(tests/engine/migration ON engine/migration host)
tests(tests/engine/jobs      ON engine/jobs host)
tests(tests/engine/console   ON engine/console host)
tests(tests/engine/query     ON engine/query engine/processor host)
tests(tests/engine/admin     ON engine/admin host)
tests(tests/engine/telemetry ON engine/telemetry)
tests(tests/engine/ops       ON engine/ops)
tests(tests/engine/node      ON engine/node fmt::fmt host sim)
tests(tests/host             ON host)
tests(tests/io               ON net sim host)
tests(tests/net              ON net host)
tests(tests/s3               ON net host)
tests(tests/sdk              ON sdk host)
tests(tests/compat/query     ON compat/query)
tests(tests/faults           ON faults)
tests(tests/sim              ON sim host)
tests(tests/framework        ON sim/framework/api net/runner)
set_source_files_properties(framework/real_world_test.cpp PROPERTIES COMPILE_OPTIONS -g1  # The reports name its lines.
                            SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
if(TARGET sim_posix AND NOT PERDURE_SANITIZE MATCHES thread)
  tests(tests/posix ON sim/posix)
  target_sources(tests_posix PRIVATE posix/call_sequence.cpp)
  set_source_files_properties(posix/process_test.cpp PROPERTIES COMPILE_OPTIONS -g1
                              SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
endif()
if(NOT PERDURE_SANITIZE)  # A sanitizer has its own allocator.
  tests(tests/net/allocator ON net/allocator mimalloc)
endif()

add_subdirectory(bench)
add_subdirectory(fuzz)

# Tests of real processes mostly wait, and have ports of their own (cluster/ports.py). They begin first
# (COST), a few at a time, and the tests that only compute use the idle time at a low priority.
set(gently nice -n 19)
set(real_processes LABELS e2e COST 1000 RESOURCE_GROUPS servers:1)
# Gates over the tree and the archives.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME gate/layers COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/layers.py)
add_test(NAME gate/marks COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sim/marks.py)
add_test(NAME gate/tidy COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/tidy/tidy.py)
add_test(NAME gate/headers COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/headers.py)
add_test(NAME gate/templates COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/tidy/new.py --self-test
         ${CMAKE_CXX_COMPILER} $<TARGET_FILE:perdure-sim>)
add_test(NAME nightly/driver COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/nightly/nightly_test.py)
add_test(NAME focus/learn COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/focus/learn_test.py)
add_test(NAME gate/plants COMMAND perdure-sim mutate --check --source ${CMAKE_SOURCE_DIR})
add_test(NAME gate/held_out_mutants COMMAND perdure-sim mutate --check --source ${CMAKE_SOURCE_DIR}
         --mutants ${CMAKE_SOURCE_DIR}/tests/plants/held_out)
add_test(NAME exam/small_tree
         COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/plants/small_tree.py $<TARGET_FILE:perdure-sim>)
set_tests_properties(exam/small_tree PROPERTIES LABELS slow TIMEOUT 300)
get_property(engine_archives GLOBAL PROPERTY PERDURE_ENGINE_ARCHIVES)
if(NOT PERDURE_SANITIZE)  # A sanitizer build has symbols of its own, and fewer tests.
  add_test(NAME gate/symbols COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/symbols.py ${engine_archives})
  add_test(NAME gate/registered COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/tidy/registered.py
           ${CMAKE_CTEST_COMMAND} ${CMAKE_BINARY_DIR})
endif()

program(sdk_e2e_handlers tests/sdk/e2e/handlers.cpp ON sdk/serve)

# The clients of object stores against real servers. `./dev nightly clouds` runs the second program.
add_executable(s3_contract s3/contract.cpp io/objects_twins_test.cpp)
add_executable(cloud_contract s3/cloud_contract.cpp io/objects_twins_test.cpp)
foreach(contract s3_contract cloud_contract)
  target_link_libraries(${contract} PRIVATE tests_support net host GTest::gtest_main rapidcheck Threads::Threads)
  compile_as(test ${contract} gtest)
endforeach()
add_test(NAME s3/radosgw COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/s3/contract.py $<TARGET_FILE:s3_contract>)
set_tests_properties(s3/radosgw PROPERTIES ${real_processes} TIMEOUT 300 SKIP_RETURN_CODE 77)

add_test(NAME install/build_info
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/build_info.py ${CMAKE_COMMAND})
# What ./dev run configures on a machine that has only the server's packages.
add_test(NAME install/server_only
         COMMAND ${gently} ${CMAKE_COMMAND} --fresh -S ${CMAKE_SOURCE_DIR} -B ${CMAKE_BINARY_DIR}/server_only -G Ninja
                 -DPERDURE_SIMULATOR=OFF -DPERDURE_TESTS=OFF
                 -DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON -DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON)
add_test(NAME install/other_system COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/other_system.py)
add_test(NAME install/jobs COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/jobs_test.py)

# A project outside of the tree, against what is installed.
if(NOT PERDURE_SANITIZE)
  set(installed_with "")
  if(CCACHE)
    set(installed_with ${CCACHE})
  endif()
  add_test(NAME install/selection
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/selection_test.py ${CMAKE_BINARY_DIR})
  add_test(NAME install/own_simulation
           COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/installed.py
                   ${CMAKE_COMMAND} ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR} ${installed_with})
  set_tests_properties(install/own_simulation PROPERTIES LABELS slow TIMEOUT 600)
  add_test(NAME install/mistakes
           COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/mistakes.py ${CMAKE_BINARY_DIR})
  set_tests_properties(install/mistakes PROPERTIES LABELS slow TIMEOUT 1200)
  add_test(NAME install/debian_package
           COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/debian_package.py ${CMAKE_BINARY_DIR})
  set_tests_properties(install/debian_package PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
  add_test(NAME install/test_servers
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/install/test_servers.py ${CMAKE_BINARY_DIR})
  set_tests_properties(install/test_servers PROPERTIES ${real_processes} TIMEOUT 300)
endif()

# Every scenario file over a few seeds, and further ones until it has reached what it says it reaches.
# `./dev nightly scenarios` runs more, and new ones.
if(TARGET perdure-sim)
  file(GLOB_RECURSE scenarios CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/scenarios
       ${CMAKE_SOURCE_DIR}/scenarios/*.txtpb)
  find_file(ROCKSDB_VERSION_HEADER rocksdb/version.h REQUIRED)
  file(STRINGS ${ROCKSDB_VERSION_HEADER} is_rocksdb_7 REGEX "define ROCKSDB_MAJOR 7$")
  if(is_rocksdb_7)
    set(options_of_found/tombstone_between_older_rows --require probe.rocks.compaction_widened)
  endif()
  foreach(scenario ${scenarios})
    string(REGEX REPLACE "\\.txtpb$" "" scenario ${scenario})
    set(seeds 4)
    if(scenario MATCHES "^(bucket|cluster|flow|leadership|reads|serverless|telemetry)/")  # a seed of a whole cluster costs as much as four others
      set(seeds 2)
    endif()
    set(seeds_max 16)
    if(scenario MATCHES "^found/")  # Their probes are rare, and a change of timing moves them to other seeds.
      set(seeds_max 150)
    endif()
    add_test(NAME scenarios/${scenario}
             COMMAND ${gently} $<TARGET_FILE:perdure-sim> run --scenario ${scenario} --seeds ${seeds} --extend-to ${seeds_max}
                     ${options_of_${scenario}})
    set_tests_properties(scenarios/${scenario} PROPERTIES TIMEOUT ${scenario_timeout})
  endforeach()
endif()
# The simulator tests itself: determinism re-runs, deliberate bugs and deliberate nondeterminism.
if(TARGET perdure-sim AND NOT PERDURE_SANITIZE)
  foreach(part RANGE 1 10)
    add_test(NAME sim/doctor_${part} COMMAND ${gently} $<TARGET_FILE:perdure-sim> doctor --seeds 1 --jobs 1 --part ${part}/10)
    set_tests_properties(sim/doctor_${part} PROPERTIES COST 100 TIMEOUT 1200)
  endforeach()
endif()

# Real processes: C++ handlers, and stock TypeScript services, against the server.
if(TARGET perdure AND NOT PERDURE_SANITIZE)
  add_test(NAME e2e/sdk COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sdk/e2e/e2e.py
                                $<TARGET_FILE:perdure> $<TARGET_FILE:sdk_e2e_handlers>)
  set_tests_properties(e2e/sdk PROPERTIES ${real_processes} TIMEOUT 300)
  foreach(language python go)
    add_test(NAME e2e/sdk_${language} COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sdks/check.py
                                              $<TARGET_FILE:perdure> ${language})
    set_tests_properties(e2e/sdk_${language} PROPERTIES ${real_processes} COST 900 TIMEOUT 900)
  endforeach()
  file(GLOB suites CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/e2e e2e/*.test.ts)
  list(TRANSFORM suites REPLACE "\\.test\\.ts$" "")
  foreach(suite ${suites})
    if(suite MATCHES "^(oidc|teams)$" AND NOT CJOSE)  # The server then accepts no JWTs.
      continue()
    endif()
    add_test(NAME e2e/${suite}
             COMMAND ${CMAKE_SOURCE_DIR}/tests/e2e/run $<TARGET_FILE:perdure> ${suite}.test.ts)
    # The last of them: their packages may still be on the way.
    set_tests_properties(e2e/${suite} PROPERTIES ${real_processes} COST 900 TIMEOUT 600)
  endforeach()
  # The console's logic and queries. Its browser tests are a part of ./dev nightly.
  add_test(NAME e2e/console COMMAND ${CMAKE_SOURCE_DIR}/tests/ui/run $<TARGET_FILE:perdure> model.test.ts api.test.ts)
  set_tests_properties(e2e/console PROPERTIES ${real_processes} COST 900 TIMEOUT 600)
endif()

# Real processes under kill -9, SIGSTOP and a network that lies.
add_test(NAME cluster/ports COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/cluster/ports_test.py)
add_test(NAME cluster/judge COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/cluster/judge_test.py)
set(arguments_of_separate_nodes --seconds 9 --seed 1)
set(arguments_of_cluster --seconds 22 --seed 1)
set(arguments_of_service_limit --seed 1)
set(arguments_of_log_servers --seconds 10 --seed 1)
set(cluster_scripts separate_nodes cluster cluster_verbs moved_server one_list operator_verbs log_verbs log_servers tls
                    access rotation monitoring schedules scrub leaving service_limit waiters shards saved_files names arguments)
if(NOT PERDURE_SANITIZE)  # These measure or limit the server's memory, which a sanitizer multiplies.
  list(APPEND cluster_scripts host_limits overload)
  list(APPEND cluster_scripts sick_nodes)  # It preloads a library, which a sanitizer does not allow.
endif()
foreach(script ${cluster_scripts})
  add_test(NAME cluster/${script}
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/cluster/${script}.py
                   $<TARGET_FILE:perdure> ${arguments_of_${script}})
  set_tests_properties(cluster/${script} PROPERTIES ${real_processes} TIMEOUT 300)
endforeach()
if(TEST cluster/sick_nodes)  # It runs 24 servers that judge each other's speed.
  set_tests_properties(cluster/sick_nodes PROPERTIES RUN_SERIAL ON)
endif()
add_test(NAME sim/arguments COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/cluster/arguments.py $<TARGET_FILE:perdure-sim>)
add_test(NAME sim/explanations COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sim/explanations.py $<TARGET_FILE:perdure-sim>)
add_test(NAME sim/sweeps COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sim/sweeps.py $<TARGET_FILE:perdure-sim>)
add_test(NAME sim/saved_files COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/sim/saved_files.py $<TARGET_FILE:perdure-sim>)
set_tests_properties(cluster/arguments PROPERTIES TIMEOUT 1200)  # It starts about a thousand processes in turn.
set_tests_properties(cluster/names PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(cluster/shards PROPERTIES ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/compat)
add_test(NAME cluster/cluster_of_five
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/cluster/cluster.py
                 $<TARGET_FILE:perdure> --nodes 5 --seconds 15 --seed 2)
set_tests_properties(cluster/cluster_of_five PROPERTIES ${real_processes} TIMEOUT 300)

# Backup and restore, with real processes.
program(backup_bank tests/backup/bank.cpp ON sdk/serve)
if(NOT PERDURE_SANITIZE)
  foreach(script disaster operations lost_quorum damaged_backups old_copies replaced_disks
                 planned_stops full_disk clocks kept_word slow_links backlogs erasure)
    add_test(NAME backup/${script}
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/backup/${script}.py
                     $<TARGET_FILE:perdure> $<TARGET_FILE:backup_bank>)
    set_tests_properties(backup/${script} PROPERTIES ${real_processes} TIMEOUT 600)
  endforeach()
  foreach(script repartition refusals recorded_restate)
    add_test(NAME migration/${script}
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/migration/${script}.py
                     $<TARGET_FILE:perdure> $<TARGET_FILE:backup_bank>)
    set_tests_properties(migration/${script} PROPERTIES ${real_processes} COST 900 TIMEOUT 600
                         ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/backup)
  endforeach()
  set_tests_properties(backup/disaster backup/full_disk migration/repartition PROPERTIES SKIP_RETURN_CODE 77)
endif()

add_subdirectory(codec)
add_subdirectory(command_line)
add_subdirectory(compat)
add_subdirectory(docs)
add_subdirectory(service_test)
add_subdirectory(kafka)
