# Differential tests of our protobuf codec against libprotobuf.
