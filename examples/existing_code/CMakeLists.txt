cmake_minimum_required(VERSION 4.4)
project(existing_code LANGUAGES C CXX)

# An installed Perdure is used if there is one. Otherwise CMake fetches it, and builds only the framework.
set(PERDURE_SERVER OFF)
include(FetchContent)
FetchContent_Declare(Perdure GIT_REPOSITORY "${PERDURE_URL}" GIT_TAG "${PERDURE_COMMIT}" FIND_PACKAGE_ARGS 0.3)
FetchContent_MakeAvailable(Perdure)
find_package(Threads REQUIRED)
add_compile_options(-g1)  # With line tables, reports name files and lines.

# This code knows nothing of Perdure.
add_library(tickets_code tickets.cpp)
add_library(database_code sqlite_counter.c leveldb_counter.cpp)
set_target_properties(tickets_code database_code PROPERTIES CXX_STANDARD 17)
target_link_libraries(tickets_code PUBLIC Threads::Threads)
target_link_libraries(database_code PUBLIC sqlite3 leveldb)

add_executable(tickets main.cpp)
target_link_libraries(tickets PRIVATE tickets_code)

add_executable(simulate simulate_tickets.cpp)
target_link_libraries(simulate PRIVATE tickets_code Perdure::posix)

add_executable(simulate_databases simulate_databases.cpp)
target_link_libraries(simulate_databases PRIVATE database_code Perdure::posix)
