# perdure-sim-coverage is the simulator with gcov's counters in the engine, for `./dev nightly coverage`.
# Only the engine is compiled again. Its objects come first, so the linker takes none from the libraries.
file(GLOB_RECURSE engine_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/engine/*.cpp)
add_executable(perdure-sim-coverage EXCLUDE_FROM_ALL ${engine_sources} ${CMAKE_SOURCE_DIR}/sim/main.cpp)
set_target_properties(perdure-sim-coverage PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
compile_together(perdure-sim-coverage "${engine_sources}")
compile_as(test perdure-sim-coverage json)
target_compile_options(perdure-sim-coverage PRIVATE --coverage -fprofile-update=single)
target_link_options(perdure-sim-coverage PRIVATE --coverage)
target_link_libraries(perdure-sim-coverage PRIVATE sim sim_tools_service_test sim_tools_upgrade_check Threads::Threads)
