# The time zone database as a static library, for `USES zones`. It defines what zone_data.h and
# zone_database.h in engine/schedule declare: the embedded copy, and time_zones/database.cpp.
#
# It is compiled apart from engine/schedule because it reads files and keeps the loaded zones for the
# whole process, and the engine's archives do neither (tests/symbols.py).
set(PERDURE_ZONEINFO /usr/share/zoneinfo CACHE PATH "The compiled time zone database to embed, with its tzdata.zi")

function(embed_zones)
  set(index ${PERDURE_ZONEINFO}/tzdata.zi)
  if(NOT EXISTS ${index})
    message(FATAL_ERROR "${index} does not exist: install tzdata, or set PERDURE_ZONEINFO")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${index})
  file(STRINGS ${index} lines REGEX "^[ZL] ")
  set(files "")
  set(ZONE_ENTRIES "")
  set(end 0)
  foreach(line ${lines})
    string(REGEX REPLACE "^(Z|L [^ ]+) ([^ ]+).*" "\\2" name "${line}")
    if(NOT EXISTS ${PERDURE_ZONEINFO}/${name})  # Some systems package the old names separately.
      continue()
    endif()
    file(SHA256 ${PERDURE_ZONEINFO}/${name} hash)
    if(NOT DEFINED place_${hash})
      file(SIZE ${PERDURE_ZONEINFO}/${name} size)
      set(place_${hash} "${end}, ${size}")
      math(EXPR end "${end} + ${size}")
      list(APPEND files ${PERDURE_ZONEINFO}/${name})
    endif()
    string(APPEND ZONE_ENTRIES "    {\"${name}\", ${place_${hash}}},\n")
  endforeach()
  set(ZONE_FILE ${CMAKE_BINARY_DIR}/zones.bin)
  execute_process(COMMAND ${CMAKE_COMMAND} -E cat ${files} OUTPUT_FILE ${ZONE_FILE} COMMAND_ERROR_IS_FATAL ANY)
  file(SHA256 ${ZONE_FILE} ZONE_HASH)
  file(STRINGS ${index} ZONE_VERSION LIMIT_COUNT 1)
  string(REPLACE "# version " "" ZONE_VERSION "${ZONE_VERSION}")
  configure_file(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/zones.cpp.in ${CMAKE_BINARY_DIR}/zones.cpp @ONLY)
endfunction()

embed_zones()
add_library(zones STATIC ${CMAKE_BINARY_DIR}/zones.cpp ${CMAKE_SOURCE_DIR}/time_zones/database.cpp)
target_link_libraries(zones PUBLIC absl_time absl_time_zone absl_civil_time)
set(LIB_zones zones)
