# `perdure-sim test`, `serve` and `check-upgrade` against the stock SDKs. `./dev nightly services` runs them with
# more seeds and journals, and adds Java, Rust, vitest and Restate's server.
tests(tests/service_test ON sim/tools/service_test)

# They have no deadlines that load could break, so they need not wait for the tests of real servers.
function(service_test name script)
  add_test(NAME service_test/${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(service_test/${name} PROPERTIES LABELS e2e COST 800 TIMEOUT 900)
endfunction()

if(NOT PERDURE_SANITIZE)
  service_test(command command_test.py $<TARGET_FILE:perdure-sim>)
  service_test(endpoints endpoints_test.py $<TARGET_FILE:perdure-sim>)
  service_test(mistakes mistakes_test.py $<TARGET_FILE:perdure-sim>)
  service_test(upgrade upgrade_test.py $<TARGET_FILE:perdure-sim>)
  service_test(runners runners.py $<TARGET_FILE_DIR:perdure-sim> node pytest go)
  service_test(examples examples.py $<TARGET_FILE:perdure-sim> --seeds 5 --only typescript python go)
endif()
