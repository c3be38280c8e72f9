# shellcheck shell=bash disable=SC2034  # ./dev reads these arrays.
# What each subcommand of ./dev needs, by the names of Debian's packages and of the tools in toolchain.sh.

native_packages=(
  g++ cmake libc6-dev binutils make ninja-build ccache mold git ca-certificates
  libboost-dev libboost-context-dev libnghttp2-dev librocksdb-dev
  libsqlite3-dev libflatbuffers-dev libssl-dev libfmt-dev libspdlog-dev libxxhash-dev nlohmann-json3-dev libcli11-dev
  libtomlplusplus-dev libpugixml-dev libmimalloc-dev libabsl-dev tzdata zlib1g-dev liblz4-dev libzstd-dev libcjose-dev
)
node_packages=(node) # for the console, the source of librdkafka, and the TypeScript SDK
protobuf_packages=(protobuf-compiler libprotobuf-dev)
server_packages=("${native_packages[@]}" "${node_packages[@]}")
simulator_packages=("${server_packages[@]}" "${protobuf_packages[@]}")
test_packages=( # what any selection of tests needs
  "${native_packages[@]}" "${protobuf_packages[@]}" python3 curl procps iproute2 dpkg-dev file openssl
  libgtest-dev librapidcheck-dev libbenchmark-dev
  libleveldb-dev gdb # for the tests of the framework as a library
  librdkafka1 # the producer and mock cluster of tests/kafka
)
build_packages=("${test_packages[@]}" "${node_packages[@]}")
# For ./dev package. RocksDB's static library needs those of its compressors, and cjose's needs Jansson.
release_packages=(python3 dpkg-dev file xz-utils libgflags-dev libsnappy-dev libbz2-dev libjansson-dev)
arm64_packages=(g++-aarch64-linux-gnu)
image_packages=(buildah netavark)        # buildah wants its network helper even to copy files.
s3_packages=(radosgw ceph-mon ceph-osd) # the S3 server of tests/s3/radosgw.py
go_sdk_packages=(go)
format_packages=(clang-format-19)
lint_packages=(clang-22 clang-tidy-22 shellcheck go)

# conda-forge.txt stands in for these.
conda_equivalents=("${build_packages[@]}" "${go_sdk_packages[@]}")
