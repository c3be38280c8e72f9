# Which parts are configured, and how.
option(PERDURE_SERVER "Configure the server and the C++ SDK; OFF leaves the simulation framework and its runner" ON)
option(PERDURE_SIMULATOR "Configure the simulator, which needs protobuf" ON)
if(NOT PERDURE_SERVER)
  set(tests_by_default OFF)
else()
  set(tests_by_default ${PROJECT_IS_TOP_LEVEL})
endif()
option(PERDURE_TESTS "Configure the tests, which need GoogleTest, RapidCheck and Benchmark" ${tests_by_default})
option(PERDURE_FATAL_WARNINGS "Fail on a compiler warning, as CI does; another compiler may warn of more" OFF)
option(PERDURE_BATCHES "Compile files in batches, with precompiled headers; OFF finds a missing include" ON)
if(PERDURE_TESTS AND NOT (PERDURE_SERVER AND PERDURE_SIMULATOR AND PROJECT_IS_TOP_LEVEL))
  message(FATAL_ERROR "PERDURE_TESTS needs PERDURE_SERVER=ON, PERDURE_SIMULATOR=ON, and Perdure as the top-level project")
endif()
if(NOT (PERDURE_SERVER OR PERDURE_SIMULATOR))
  message(FATAL_ERROR "nothing to build: switch on PERDURE_SERVER or PERDURE_SIMULATOR")
endif()

# Perdure's CMake files mean Perdure's own directories by these names, also inside another project.
# The assignments end with this directory's scope.
set(CMAKE_SOURCE_DIR ${PROJECT_SOURCE_DIR})
set(CMAKE_BINARY_DIR ${PROJECT_BINARY_DIR})
