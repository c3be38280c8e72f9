# Kafka subscriptions with librdkafka. `./dev nightly kafka` runs real_broker.py.
tests(tests/kafka ON net/kafka)

program(kafka_service tests/kafka/service.cpp ON sdk/serve)
add_test(NAME kafka/mock_cluster COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mock_cluster.py
                                         $<TARGET_FILE:perdure> $<TARGET_FILE:kafka_service>)
set_tests_properties(kafka/mock_cluster PROPERTIES ${real_processes} TIMEOUT 300)
