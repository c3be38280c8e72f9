# For a project that adds Perdure with FetchContent or add_subdirectory: the supported targets of
# the installed package (PerdureConfig.cmake.in), under the same names.

# The other project builds only what it links, and installs nothing of Perdure.
set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL TRUE)

# Headers that have moved keep their old paths here too.
include(${CMAKE_CURRENT_LIST_DIR}/forwarding.cmake)
generate_forwarding_headers(${PROJECT_BINARY_DIR}/forwarding extended)

function(export_module name module)
  add_library(perdure_${name} INTERFACE)
  add_library(Perdure::${name} ALIAS perdure_${name})
  target_link_libraries(perdure_${name} INTERFACE ${module} Threads::Threads)
  target_include_directories(perdure_${name} SYSTEM INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/forwarding
                             ${PROJECT_SOURCE_DIR}/compat/include)
  target_compile_features(perdure_${name} INTERFACE cxx_std_23)
  target_compile_options(perdure_${name} INTERFACE ${PERDURE_STACK_FLAGS})
  target_link_options(perdure_${name} INTERFACE -Wl,-z,now -Wl,--as-needed)  # as in the installed package
endfunction()

export_module(runner net_runner)
if(PERDURE_SIMULATOR)
  export_module(framework sim_framework_api)
endif()
if(TARGET sim_posix)
  export_module(posix sim_posix)
endif()
if(PERDURE_SERVER)
  target_link_libraries(engine_query INTERFACE compat_query)
  export_module(sdk sdk)
  export_module(handlers sdk_serve)
endif()
if(PERDURE_SERVER AND PERDURE_SIMULATOR)
  export_module(simulator sim)
endif()
