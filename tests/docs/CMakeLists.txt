# Tests of the manual: its shell examples and its links.
add_test(NAME docs/checks COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)

if(TARGET perdure AND TARGET perdure-sim AND NOT PERDURE_SANITIZE)
  add_test(NAME docs/pages
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_pages.py $<TARGET_FILE_DIR:perdure>)
  add_test(NAME docs/examples
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run_examples.py $<TARGET_FILE_DIR:perdure>)
  set(follow ${gently} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/own_system.py ${CMAKE_BINARY_DIR})
  add_test(NAME docs/own_system COMMAND ${follow} replicated_register)
  set_tests_properties(docs/own_system PROPERTIES LABELS slow COST 100 TIMEOUT 900)
  if(TARGET sim_posix)
    add_test(NAME docs/existing_code COMMAND ${follow} existing_code)
    set_tests_properties(docs/existing_code PROPERTIES LABELS slow COST 100 TIMEOUT 1800)
  endif()
  # Like the end-to-end tests, it may have to wait for their npm packages.
  set_tests_properties(docs/examples PROPERTIES ${real_processes} COST 900 TIMEOUT 600)
endif()
