# Builds examples/own_simulation, unchanged, with Perdure from a git repository instead of an installation.
cmake_minimum_required(VERSION 4.4)
project(fetched LANGUAGES CXX)

include(FetchContent)
FetchContent_Declare(Perdure GIT_REPOSITORY ${PERDURE_URL} GIT_TAG ${PERDURE_COMMIT} OVERRIDE_FIND_PACKAGE)
add_subdirectory(${EXAMPLE} example)

add_executable(dialect dialect.cpp)  # from ../moved_names
target_link_libraries(dialect PRIVATE Perdure::simulator)
