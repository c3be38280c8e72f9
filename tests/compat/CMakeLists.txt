# What earlier releases left behind must keep working. Each folder of releases/ holds
#
#     single.tar.xz, cluster.tar.xz   data directories that the release wrote
#     backup.tar.xz                   its backup, if it had backups
#     own_simulation/                 an unchanged copy of its examples/own_simulation
#     replicated_register/            the same for the framework's example, if it had one
#
# To add a release, add such a folder (write_data.py writes the archives). Never change an old one.
if(PERDURE_SANITIZE)
  return()
endif()

file(GLOB releases CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/releases/*)
foreach(folder ${releases})
  cmake_path(GET folder FILENAME release)
  set(open ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/open_data.py $<TARGET_FILE:perdure>)
  add_test(NAME compat/${release}/single COMMAND ${open} ${folder}/single.tar.xz)
  add_test(NAME compat/${release}/snapshots COMMAND ${open} ${folder}/single.tar.xz --without-tables)
  add_test(NAME compat/${release}/cluster COMMAND ${open} ${folder}/cluster.tar.xz)
  add_test(NAME compat/${release}/single_grows COMMAND ${open} ${folder}/single.tar.xz --shards 3)
  add_test(NAME compat/${release}/cluster_grows COMMAND ${open} ${folder}/cluster.tar.xz --shards 2)
  set_tests_properties(compat/${release}/single compat/${release}/snapshots compat/${release}/cluster
                       compat/${release}/single_grows compat/${release}/cluster_grows
                       PROPERTIES ${real_processes} TIMEOUT 300
                       ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/cluster)
  if(EXISTS ${folder}/backup.tar.xz)
    add_test(NAME compat/${release}/backup COMMAND ${open} ${folder}/backup.tar.xz)
    set_tests_properties(compat/${release}/backup PROPERTIES ${real_processes} TIMEOUT 300
                         ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/cluster)
  endif()
endforeach()

add_test(NAME compat/examples
         COMMAND ${gently} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/build_example.py
                 ${CMAKE_COMMAND} ${CMAKE_BINARY_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/releases ${installed_with})
set_tests_properties(compat/examples PROPERTIES LABELS slow COST 100 TIMEOUT 900)
