# What `cmake --install` leaves, and how others find it.
#
#     bin/perdure  bin/perdure-sim               component server, simulator
#     lib/libengine_base.a …                     component development: rooms,
#     include/perdure/sdk/sdk.h …                  their headers, from the root of the tree,
#     lib/cmake/Perdure/PerdureConfig.cmake        and the package
#
# A room is a target of the package, Perdure::sdk, Perdure::sim, with what it links; five
# have a name more, for those who do not know the house:
#
#     Perdure::handlers     handlers, and serving them         sdk/serve
#     Perdure::simulator    scenarios, and perdure-sim         sim
#     Perdure::framework    simulating a system of your own    sim/framework/api
#     Perdure::posix        the same for unchanged code        sim/posix
#     Perdure::runner       running its nodes                  net/runner
#
# The package file is written from the targets themselves, as they are: a library that a
# room gains is there without a line here.

include(${CMAKE_CURRENT_LIST_DIR}/forwarding.cmake)

# Text of the package that defines `target` and what it links, once each.
function(package_target target)
  get_property(known GLOBAL PROPERTY PERDURE_PACKAGED)
  if(target IN_LIST known)
    return()
  endif()
  set_property(GLOBAL APPEND PROPERTY PERDURE_PACKAGED ${target})
  get_target_property(type ${target} TYPE)
  get_target_property(linked ${target} INTERFACE_LINK_LIBRARIES)
  set(links "")
  foreach(library ${linked})
    if(NOT library)  # none: "linked-NOTFOUND"
      continue()
    endif()
    set(ours FALSE)
    if(TARGET ${library})
      get_target_property(imported ${library} IMPORTED)
      if(NOT imported)
        set(ours TRUE)
      endif()
    endif()
    if(ours)
      package_target(${library})
      string(APPEND links " Perdure::${library}")
    else()
      string(APPEND links " ${library}")
    endif()
  endforeach()
  if(type STREQUAL "STATIC_LIBRARY")
    install(TARGETS ${target} ARCHIVE DESTINATION lib/perdure COMPONENT development)
    set(text "add_library(Perdure::${target} STATIC IMPORTED)
set_target_properties(Perdure::${target} PROPERTIES
  IMPORTED_LOCATION \"\${PERDURE_PREFIX}/lib/perdure/lib${target}.a\")
")
  else()
    set(text "add_library(Perdure::${target} INTERFACE IMPORTED)\n")
  endif()
  string(APPEND text "target_link_libraries(Perdure::${target} INTERFACE Perdure::headers${links})\n")
  set_property(GLOBAL APPEND_STRING PROPERTY PERDURE_PACKAGE_TEXT "${text}")
endfunction()

function(package)
  cmake_parse_arguments(PACKAGE "" "" "ROOMS" ${ARGN})
  foreach(room ${PACKAGE_ROOMS})
    string(REPLACE "/" "_" room ${room})
    package_target(${room})
  endforeach()
  get_property(text GLOBAL PROPERTY PERDURE_PACKAGE_TEXT)
  set(PERDURE_TARGETS "${text}")
  configure_file(${CMAKE_SOURCE_DIR}/cmake/PerdureConfig.cmake.in
                 ${CMAKE_BINARY_DIR}/PerdureConfig.cmake @ONLY)
  include(CMakePackageConfigHelpers)
  write_basic_package_version_file(${CMAKE_BINARY_DIR}/PerdureConfigVersion.cmake
                                   COMPATIBILITY SameMajorVersion)
  install(FILES ${CMAKE_BINARY_DIR}/PerdureConfig.cmake ${CMAKE_BINARY_DIR}/PerdureConfigVersion.cmake
          DESTINATION lib/cmake/Perdure COMPONENT development)
  generate_forwarding_headers(${CMAKE_BINARY_DIR}/forwarding extended)
  set(header_list ${CMAKE_SOURCE_DIR}/cmake/installed_headers.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header_list})
  file(STRINGS ${header_list} headers REGEX "^[^#]")
  list(TRANSFORM headers REPLACE " .*" "")
  list(REMOVE_ITEM headers ${extended})
  foreach(header IN LISTS headers)
    cmake_path(GET header PARENT_PATH folder)
    install(FILES ${CMAKE_SOURCE_DIR}/${header} DESTINATION include/perdure/${folder} COMPONENT development)
  endforeach()
  install(DIRECTORY ${CMAKE_BINARY_DIR}/forwarding/ ${CMAKE_SOURCE_DIR}/compat/include/
          DESTINATION include/perdure COMPONENT development)
  if(EXISTS ${CMAKE_BINARY_DIR}/proto OR TARGET sim_text)  # generated headers
    install(DIRECTORY ${CMAKE_BINARY_DIR}/proto/ DESTINATION include/perdure
            COMPONENT development FILES_MATCHING PATTERN "*.h")
  endif()
  if(TARGET perdure-sim)
    install(TARGETS perdure-sim RUNTIME DESTINATION bin COMPONENT simulator)
  endif()
endfunction()
