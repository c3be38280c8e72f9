# The Debian package: both programs, their man pages and shell completions, a systemd unit and its
# settings. Plain `cpack` packs the programs of the build, which use Debian's shared libraries.
# Debian's C++ runtime is too old for them, so they get the compiler's.
# ./dev package puts the static ones in their place (packaging/debian.py).
function(debian_package)
  set(folder ${CMAKE_SOURCE_DIR}/cmake/package)
  # Left out of `cmake --install`, which is to write below its prefix only.
  install(FILES ${folder}/perdure.service DESTINATION /lib/systemd/system COMPONENT service EXCLUDE_FROM_ALL)
  # Keep perdure.toml as it is, comments too: if it changes, dpkg stops an upgrade to ask users who have edited theirs.
  install(FILES ${folder}/perdure.toml DESTINATION /etc/perdure COMPONENT service EXCLUDE_FROM_ALL)
  install(CODE "execute_process(COMMAND_ERROR_IS_FATAL ANY
                  COMMAND python3 \"${CMAKE_SOURCE_DIR}/packaging/debian.py\" \"${CMAKE_BINARY_DIR}\"
                          \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}\")"
          COMPONENT manual EXCLUDE_FROM_ALL)

  foreach(library libstdc++.so.6 libgcc_s.so.1)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE path
                    OUTPUT_STRIP_TRAILING_WHITESPACE)
    file(REAL_PATH ${path} path)
    install(FILES ${path} DESTINATION lib/perdure RENAME ${library} COMPONENT runtime EXCLUDE_FROM_ALL)
  endforeach()
  # Without the second property, CMake would pad the build's search path with the working directory.
  set_target_properties(perdure perdure-sim PROPERTIES INSTALL_RPATH $ORIGIN/../lib/perdure BUILD_WITH_INSTALL_RPATH ON)

  set(CPACK_GENERATOR DEB)
  set(CPACK_PACKAGE_CONTACT "Perdure maintainers")
  set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Durable-execution server for Restate's SDKs")
  set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "Perdure records each step of a service's code in a replicated log, so that the code
continues after a crash. This package has the server and its deterministic simulator.")
  set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
  set(CPACK_STRIP_FILES ON)
  set(CPACK_COMPONENTS_ALL server simulator service manual runtime)
  set(CPACK_COMPONENTS_GROUPING ALL_COMPONENTS_IN_ONE)
  set(CPACK_DEB_COMPONENT_INSTALL ON)
  set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
  set(CPACK_DEBIAN_PACKAGE_RELEASE 1)  # ./dev package replaces it with the time of the commit.
  set(CPACK_DEBIAN_PACKAGE_SECTION net)
  set(CPACK_DEBIAN_PACKAGE_DEPENDS passwd)  # for postinst
  set(CPACK_DEBIAN_PACKAGE_RECOMMENDS ca-certificates)
  set(CPACK_DEBIAN_COMPRESSION_TYPE zstd)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${folder}/conffiles ${folder}/postinst)
  include(CPack)
endfunction()
