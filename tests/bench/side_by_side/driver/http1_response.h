// Parses one HTTP/1.1 response after another, as their bytes arrive.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "workload.h"

namespace bench {

class Http1Response {
 public:
  enum class Progress { incomplete, complete, malformed };

  // Requests are not pipelined, so bytes after the end of the response are malformed.
  Progress read(std::string_view bytes, const Body& asked, Answer& answer);

 private:
  enum class Part { status, headers, body, chunk_size, chunk, chunk_end, trailers, end };

  bool read_line(std::string_view line, Answer& answer);
  bool read_header(std::string_view line);

  Part part_ = Part::status;
  bool chunked_ = false;
  std::size_t left_ = 0;  // Bytes of the body or of the chunk.
  std::string line_;
};

}  // namespace bench
