# Which parts are configured, and how. The server and the C++ SDK always are.
option(PERDURE_SIMULATOR "Configure the simulator, which needs protobuf" ON)
option(PERDURE_TESTS "Configure the tests, which need GoogleTest, RapidCheck and Benchmark" ${PROJECT_IS_TOP_LEVEL})
option(PERDURE_BATCHES "Compile files in batches, with precompiled headers; OFF finds a missing include" ON)
if(PERDURE_TESTS AND NOT (PERDURE_SIMULATOR AND PROJECT_IS_TOP_LEVEL))
  message(FATAL_ERROR "PERDURE_TESTS needs PERDURE_SIMULATOR=ON, and Perdure as the top-level project")
endif()

# Perdure's CMake files mean Perdure's own directories by these names, also inside another project.
# The assignments end with this directory's scope.
set(CMAKE_SOURCE_DIR ${PROJECT_SOURCE_DIR})
set(CMAKE_BINARY_DIR ${PROJECT_BINARY_DIR})
