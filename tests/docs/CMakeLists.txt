# Tests of the manual: its shell examples and its links.
add_test(NAME docs/checks COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)
