#include "http1_response.h"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace bench {
namespace {

constexpr std::size_t line_bytes_max = 64 << 10;

template <class Number>
bool read_number(std::string_view text, Number& number, int base = 10) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  return std::from_chars(text.data(), text.data() + text.size(), number, base).ec == std::errc();
}

bool has_name(std::string_view line, std::string_view name) {
  const auto lower = [](unsigned char letter) { return std::tolower(letter); };
  return std::ranges::equal(line.substr(0, name.size()), name, {}, lower);
}

}  // namespace

Http1Response::Progress Http1Response::read(std::string_view bytes, const Body& asked,
                                            Answer& answer) {
  while (!bytes.empty()) {
    if (part_ == Part::body || part_ == Part::chunk) {
      const std::string_view content = bytes.substr(0, left_);
      answer.append(content, asked);
      bytes.remove_prefix(content.size());
      left_ -= content.size();
      if (left_ == 0) part_ = part_ == Part::body ? Part::end : Part::chunk_end;
      continue;
    }
    const std::size_t newline = bytes.find('\n');
    line_.append(bytes.substr(0, newline));
    if (line_.size() > line_bytes_max) return Progress::malformed;
    if (newline == std::string_view::npos) break;
    bytes.remove_prefix(newline + 1);
    if (line_.ends_with('\r')) line_.pop_back();
    if (!read_line(line_, answer)) return Progress::malformed;
    line_.clear();
  }
  if (part_ != Part::end) return Progress::incomplete;
  part_ = Part::status;
  chunked_ = false;
  return line_.empty() ? Progress::complete : Progress::malformed;
}

bool Http1Response::read_line(std::string_view line, Answer& answer) {
  constexpr std::string_view version = "HTTP/1.1 ";
  switch (part_) {
    case Part::status:
      part_ = Part::headers;
      return line.starts_with(version) && read_number(line.substr(version.size()), answer.status);
    case Part::headers: return read_header(line);
    case Part::chunk_size:
      if (!read_number(line, left_, 16)) return false;
      part_ = left_ == 0 ? Part::trailers : Part::chunk;
      return true;
    case Part::chunk_end: part_ = Part::chunk_size; return line.empty();
    case Part::trailers:
      if (line.empty()) part_ = Part::end;
      return true;
    default: return false;
  }
}

bool Http1Response::read_header(std::string_view line) {
  constexpr std::string_view length = "content-length:";
  if (has_name(line, length)) return read_number(line.substr(length.size()), left_);
  if (has_name(line, "transfer-encoding:")) chunked_ = true;
  if (line.empty()) part_ = chunked_ ? Part::chunk_size : left_ != 0 ? Part::body : Part::end;
  return true;
}

}  // namespace bench
