# A program written against the module layout of release 82e8e19.
cmake_minimum_required(VERSION 4.4)
project(moved_names LANGUAGES CXX)
find_package(Perdure 0.1 REQUIRED)  # Later releases satisfy this too.
add_executable(moved_names main.cpp)
target_link_libraries(moved_names PRIVATE Perdure::engine_control Perdure::engine_node)
add_executable(dialect dialect.cpp)
target_link_libraries(dialect PRIVATE Perdure::engine_query)

# Every forwarding header, so that each alias in it is compiled.
file(STRINGS ${MOVED_HEADERS} headers REGEX "^[a-z]")
list(TRANSFORM headers REPLACE ".+" "#include \"\\0\"\n")
file(WRITE ${CMAKE_BINARY_DIR}/all_headers.cpp ${headers})
target_sources(moved_names PRIVATE ${CMAKE_BINARY_DIR}/all_headers.cpp)
