# A user's project against the installed package. tests/install/mistakes.py builds and runs it.
cmake_minimum_required(VERSION 4.4)
project(mistakes LANGUAGES CXX)
find_package(Perdure REQUIRED)
add_compile_options(-g1)

set(framework Perdure::framework)
if(TARGET Perdure::posix)
  set(framework Perdure::posix)
endif()
add_executable(plain mistakes.cpp)
target_link_libraries(plain PRIVATE ${framework} Perdure::runner)

add_executable(sanitized mistakes.cpp)
target_link_libraries(sanitized PRIVATE ${framework} Perdure::runner)
target_compile_options(sanitized PRIVATE -fsanitize=address,undefined)
target_link_options(sanitized PRIVATE -fsanitize=address,undefined)
