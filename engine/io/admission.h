// engine/io/admission.h
//
// What whoever serves requests looks at before a body is read: how many are served, and how
// long the body says it is.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <system_error>

#include "engine/io/http.h"

namespace perdure::io {

// One of `count` for as long as this lives.
class Counted {
 public:
  explicit Counted(std::size_t& count) : count_(count) { ++count_; }
  ~Counted() { --count_; }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 private:
  std::size_t& count_;
};

// The request's content-length, or 0 if it has none.
inline std::size_t announced_bytes(const Request& request) {
  const std::string* length = find_header(request.headers, "content-length");
  if (!length) return 0;
  std::size_t announced = 0;
  const auto read = std::from_chars(length->data(), length->data() + length->size(), announced);
  return read.ec == std::errc::result_out_of_range ? SIZE_MAX : announced;
}

// By its content-length.  False where there is none: who reads the body counts too.
inline bool announces_more_than(std::size_t bytes_max, const Request& request) {
  return announced_bytes(request) > bytes_max;
}

}  // namespace perdure::io
