# A project of its own: handlers, the program that serves them, and a simulation of them.
#
#     cmake -S . -B build -DCMAKE_PREFIX_PATH=/where/perdure/is/installed && cmake --build build
#     build/bank                      serves on port 9080
#     build/bank_simulation run --seeds 100
cmake_minimum_required(VERSION 4.4)
project(bank LANGUAGES CXX)
find_package(Perdure REQUIRED)

add_library(bank_handlers STATIC bank.cpp)
target_link_libraries(bank_handlers PUBLIC Perdure::sdk)

add_executable(bank serve.cpp)
target_link_libraries(bank PRIVATE bank_handlers Perdure::handlers)

add_executable(bank_simulation simulate.cpp)
target_link_libraries(bank_simulation PRIVATE bank_handlers Perdure::simulator)
