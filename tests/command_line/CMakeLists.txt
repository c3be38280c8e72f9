# The everyday subcommands of `perdure`, on real processes.
foreach(name client dev)
  add_test(NAME command_line/${name}
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py $<TARGET_FILE:perdure>)
  set_tests_properties(command_line/${name} PROPERTIES ${real_processes} COST 900 TIMEOUT 900)
endforeach()
