# The protobuf codec of engine/wire, compared with libprotobuf.
tests(tests/codec ON engine/wire)

# The test loads sample.proto as descriptors, so that no generated code has to be compiled.
set(descriptors ${CMAKE_CURRENT_BINARY_DIR}/sample.descriptors)
add_custom_command(OUTPUT ${descriptors}
  COMMAND protobuf::protoc --descriptor_set_out=${descriptors} -I${CMAKE_CURRENT_SOURCE_DIR} sample.proto
  DEPENDS sample.proto)
target_sources(tests_codec PRIVATE oracle.cpp inputs.cpp ${descriptors})
target_compile_definitions(tests_codec PRIVATE SAMPLE_DESCRIPTORS="${descriptors}")
target_link_libraries(tests_codec PRIVATE protobuf::libprotobuf)
# One translation unit, because protobuf's headers take most of the compile time.
set_source_files_properties(differential_test.cpp oracle.cpp inputs.cpp PROPERTIES UNITY_GROUP codec)
