cmake_minimum_required(VERSION 4.4)
project(replicated_register LANGUAGES CXX)

# An installed Perdure is used if there is one. Otherwise CMake fetches it, and builds only the framework.
set(PERDURE_SERVER OFF)
include(FetchContent)
FetchContent_Declare(Perdure GIT_REPOSITORY "${PERDURE_URL}" GIT_TAG "${PERDURE_COMMIT}" FIND_PACKAGE_ARGS 0.3)
FetchContent_MakeAvailable(Perdure)
add_compile_options(-g -Og)  # With debug information, reports name files and lines.

add_library(register_code register.cpp)
target_link_libraries(register_code PUBLIC Perdure::runner)

add_executable(register main.cpp)
target_link_libraries(register PRIVATE register_code)

add_library(register_scenarios scenarios.cpp)
target_link_libraries(register_scenarios PUBLIC register_code Perdure::framework)

add_executable(simulate simulate.cpp)
target_link_libraries(simulate PRIVATE register_scenarios)

find_package(GTest)
if(GTest_FOUND)
  add_executable(register_test register_test.cpp)
  target_link_libraries(register_test PRIVATE register_scenarios GTest::gtest_main)
endif()
