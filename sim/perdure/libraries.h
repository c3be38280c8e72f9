// The libraries whose version can change the course of a seed.
#pragma once

#include <string>

namespace perdure::sim {

// Such as "RocksDB 7.8.3, nghttp2 1.52.0, …". Each is the version that the process has loaded.
std::string library_versions();

}  // namespace perdure::sim
