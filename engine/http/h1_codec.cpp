#include "engine/http/h1_codec.h"

// cmake/beast.cmake compiles the parser.
#define BOOST_BEAST_SEPARATE_COMPILATION
// Leaves out Boost's unused adapter to std::error_code, which has a mutex and static variables.
#define BOOST_NO_CXX11_HDR_SYSTEM_ERROR
#define BOOST_DISABLE_PRAGMA_MESSAGE  // Boost 1.83 takes the line above for C++03, and says so.

#include <algorithm>
#include <array>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <charconv>
#include <functional>
#include <limits>
#include <optional>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/http/headers.h"

namespace perdure::http {
namespace {

constexpr std::size_t overhead_max = 16 * 1024;  // chunk extensions and trailers of a body

namespace beast = boost::beast;

// What Beast found in a head, as views into its bytes.
struct Fields {
  struct Line {
    std::string_view name, value;
  };
  beast::error_code error;  // if set, the other members hold what came before the error
  beast::http::verb verb = beast::http::verb::unknown;
  std::string_view method, target;
  int status = 0;
  bool version_1_0 = false;
  std::vector<Line> lines;
};

// Beast's parser, for the head only. It guarantees that the version is 1.0 or 1.1, that names
// are tokens, and that values are trimmed and hold no control character but tab. It takes a
// little over 4 KiB of the fiber's stack.
template <bool is_request>
class HeadParser final : private beast::http::basic_parser<is_request> {
 public:
  static Fields parse(std::string_view head) {
    HeadParser parser(head);
    Fields& fields = parser.fields_;
    const std::size_t used =
        parser.put(boost::asio::const_buffer(head.data(), head.size()), fields.error);
    if (!fields.error && used != head.size()) fields.error = beast::http::error::unexpected_body;
    return std::move(fields);
  }

 private:
  using Text = beast::string_view;
  using Failure = beast::error_code;

  explicit HeadParser(std::string_view head) : head_(head) {
    this->header_limit(std::numeric_limits<std::uint32_t>::max());  // callers have their own
    this->skip(true);  // BodyReader reads the body, so Beast's limit on it must not apply
    fields_.lines.reserve(16);
  }

  static std::string_view view(Text text) { return {text.data(), text.size()}; }

  void on_request_impl(beast::http::verb verb, Text method, Text target, int version,
                       Failure&) override {
    fields_.verb = verb;
    fields_.method = view(method);
    fields_.target = view(target);
    fields_.version_1_0 = version == 10;
  }
  void on_response_impl(int status, Text, int version, Failure&) override {
    fields_.status = status;
    fields_.version_1_0 = version == 10;
  }
  void on_field_impl(beast::http::field, Text name, Text value, Failure& error) override {
    // Beast joins folded lines in a buffer on its stack, which a view must not outlive.
    const std::less<> before;
    if (before(value.data(), head_.data()) || !before(value.data(), head_.data() + head_.size())) {
      error = beast::http::error::bad_obs_fold;
      return;
    }
    fields_.lines.push_back({view(name), view(value)});
  }
  // Pure virtual in newer versions of Boost, and absent from older ones, so it has no `override`.
  // NOLINTNEXTLINE(modernize-use-override)
  void on_trailer_field_impl(beast::http::field, Text, Text, Failure&) { UNREACHABLE(); }
  void on_header_impl(Failure&) override {}
  void on_finish_impl(Failure&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Failure&) override {
    UNREACHABLE();
  }
  std::size_t on_body_impl(Text, Failure&) override { UNREACHABLE(); }
  void on_chunk_header_impl(std::uint64_t, Text, Failure&) override { UNREACHABLE(); }
  std::size_t on_chunk_body_impl(std::uint64_t, Text, Failure&) override { UNREACHABLE(); }

  std::string_view head_;
  Fields fields_;
};

// Rewrites the two forms that RFC 9112 section 2.2 lets a recipient accept and Beast does not:
// empty lines before the first line, and lines that end in a bare LF.
std::string with_strict_lines(std::string_view head) {
  std::string strict;
  for (std::size_t end = head.find('\n'); end != std::string_view::npos; end = head.find('\n')) {
    std::string_view line = head.substr(0, end);
    head.remove_prefix(end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty() || !strict.empty()) strict.append(line).append("\r\n");
  }
  return strict.append(head);
}

// Beast wants exactly one space on each side of the status code. Some servers send several
// before it, or none after it when they give no reason phrase.
void respace_status_line(std::string& head) {
  constexpr std::size_t code_at = std::string_view("HTTP/1.1 ").size();
  constexpr std::size_t code_end = code_at + 3;
  if (head.size() <= code_end) return;
  head.erase(code_at, head.find_first_not_of(' ', code_at) - code_at);
  if (head.size() > code_end && head[code_end] == '\r') head.insert(code_end, " ");
}

constexpr BadHead unknown_method{400, "the request method is unknown"};
constexpr BadHead bad_target{400, "the request target is not a path, an absolute URL or *"};
constexpr BadHead bad_version{505, "the HTTP version is not 1.0 or 1.1"};
constexpr BadHead bad_length{400, "Content-Length is not a single decimal number"};
constexpr BadHead bad_encoding{501, "Transfer-Encoding is not a single 'chunked'"};
constexpr BadHead length_and_encoding{400, "both Content-Length and Transfer-Encoding are set"};

// Explains an error of Beast that comes after the first line.
BadHead header_error(const Fields& fields) {
  using beast::http::error;
  const auto has = [&fields](std::string_view name) {
    return std::ranges::any_of(fields.lines, [name](const Fields::Line& line) {
      return equals_ignoring_case(line.name, name);
    });
  };
  if (fields.error == error::bad_transfer_encoding) {
    return has("content-length") ? length_and_encoding : bad_encoding;
  }
  if (fields.error == error::bad_content_length) {
    return has("transfer-encoding") ? length_and_encoding : bad_length;
  }
  if (fields.error == error::bad_field) return {400, "a header name is not a token and a colon"};
  if (fields.error == error::bad_value) return {400, "a header value has an invalid character"};
  return {400, "the header lines are malformed"};
}

// Explains why Beast refused the request line at the start of `head`.
BadHead request_line_error(std::string_view head) {
  const std::string_view line = head.substr(0, head.find("\r\n"));
  const std::string_view method = line.substr(0, line.find(' '));
  if (beast::http::string_to_verb({method.data(), method.size()}) == beast::http::verb::unknown) {
    return unknown_method;
  }
  const auto spaces = std::ranges::count(line, ' ');
  const bool version_0_9 = spaces == 1;
  const std::string_view last_word = line.substr(line.rfind(' ') + 1);
  const bool other_version = spaces == 2 && last_word.starts_with("HTTP/") &&
                             last_word != "HTTP/1.0" && last_word != "HTTP/1.1";
  if (version_0_9 || other_version) return bad_version;
  return {400, "the request line is not a method, a target and a version"};
}

std::optional<std::uint64_t> parse_length(std::string_view text) {
  const std::optional<std::uint64_t> number = number_in(text);
  if (!number || *number > (std::uint64_t{1} << 60)) return std::nullopt;
  return number;
}

// The headers of a head, sorted by who they are for.
struct Sorted {
  io::Headers headers;  // the message's own
  std::string host;
  std::size_t hosts = 0;
  std::vector<std::string> of_connection;  // that Connection names
  std::optional<std::uint64_t> length;
  bool close = false, keep_alive = false;
  bool encoded = false, chunked = false;
  bool expects = false, expects_other = false;
};

std::expected<Sorted, BadHead> sort(const std::vector<Fields::Line>& lines) {
  Sorted sorted;
  sorted.headers.reserve(lines.size());
  for (const auto& [raw_name, value] : lines) {
    std::string name(raw_name);
    make_lower(name);
    if (name == "host") {
      ++sorted.hosts;
      sorted.host = value;
    } else if (name == "connection") {
      for_each_in_list(value, [&sorted](std::string_view member) {
        if (equals_ignoring_case(member, "close"))
          sorted.close = true;
        else if (equals_ignoring_case(member, "keep-alive"))
          sorted.keep_alive = true;
        else
          make_lower(sorted.of_connection.emplace_back(member));
      });
    } else if (name == "transfer-encoding") {
      if (sorted.encoded || !equals_ignoring_case(value, "chunked")) {
        return std::unexpected(bad_encoding);
      }
      sorted.encoded = sorted.chunked = true;
    } else if (name == "content-length") {
      const auto length = parse_length(value);
      if (!length || sorted.length) return std::unexpected(bad_length);
      sorted.length = length;
      sorted.headers.push_back({.name = std::move(name), .value = std::string(value)});
    } else if (name == "expect") {
      (equals_ignoring_case(value, "100-continue") ? sorted.expects : sorted.expects_other) = true;
    } else if (!is_connection_header(name)) {
      sorted.headers.push_back({.name = std::move(name), .value = std::string(value)});
    }
  }
  // In one pass: a head has room for thousands of headers, and for as many such names.
  std::ranges::sort(sorted.of_connection);
  std::erase_if(sorted.headers, [&sorted](const io::Header& header) {
    return header.name != "content-length" &&
           std::ranges::binary_search(sorted.of_connection, header.name);
  });
  if (sorted.encoded && sorted.length) return std::unexpected(length_and_encoding);
  return sorted;
}

bool persists(const Sorted& sorted, bool version_1_0) {
  return !sorted.close && (!version_1_0 || sorted.keep_alive);
}

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

// The characters of RFC 3986 section 3.2, with at most one '@'.
bool is_authority(std::string_view text) {
  constexpr std::string_view others = "0123456789-._~%!$&'()*+,;=:@[]";
  return std::ranges::count(text, '@') <= 1 &&
         std::ranges::all_of(text, [others](char c) { return is_letter(c) || others.contains(c); });
}

// Sets the target, and for "http://host/path" also the authority. Beast accepts any word as a
// target; this returns false unless it is a path, an absolute URL or "*".
bool take_apart(std::string_view whole, io::Request& request) {
  if (whole.starts_with('/') || whole == "*") {
    request.target = whole;
    return true;
  }
  const std::size_t scheme = whole.find("://");
  if (scheme == 0 || scheme == std::string_view::npos) return false;
  if (!std::ranges::all_of(whole.substr(0, scheme), is_letter)) return false;
  const std::string_view rest = whole.substr(scheme + 3);
  const std::size_t path = std::min(rest.find_first_of("/?"), rest.size());
  request.authority = rest.substr(0, path);
  request.target = rest.substr(path);
  if (!request.target.starts_with('/')) request.target.insert(0, "/");
  return !rest.empty() && is_authority(request.authority);
}

bool is_hex(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

}  // namespace

// --- heads ---

HeadScanner::Found HeadScanner::scan(std::string_view input) {
  while (true) {
    const std::size_t newline = input.find('\n', line_);
    if (newline == std::string_view::npos) return Found::nothing;
    std::string_view line = input.substr(line_, newline - line_);
    if (line.ends_with('\r')) line.remove_suffix(1);
    line_ = newline + 1;
    if (line.empty() && any_line_) {
      size_ = line_;
      return Found::head;
    }
    if (line.empty()) continue;  // blank lines before a request are tolerated
    if (any_line_ && (line.front() == ' ' || line.front() == '\t')) return Found::folded_line;
    any_line_ = true;
  }
}

std::expected<H1Request, BadHead> parse_request(std::string_view head) {
  std::string strict;  // `fields` may point into it
  Fields fields = HeadParser<true>::parse(head);
  if (fields.error) {
    strict = with_strict_lines(head);
    fields = HeadParser<true>::parse(strict);
    if (fields.method.empty()) return std::unexpected(request_line_error(strict));
  }
  if (fields.verb == beast::http::verb::unknown) return std::unexpected(unknown_method);
  if (fields.error) return std::unexpected(header_error(fields));
  if (fields.verb == beast::http::verb::connect) {
    return std::unexpected(BadHead{501, "the CONNECT method is not supported"});
  }

  auto sorted = sort(fields.lines);
  if (!sorted) return std::unexpected(sorted.error());
  const bool version_1_0 = fields.version_1_0;
  const bool host_missing = sorted->hosts == 0 && !version_1_0;
  if (host_missing || sorted->hosts > 1) {
    return std::unexpected(BadHead{400, "the Host header is missing or repeated"});
  }
  if (!sorted->host.empty() && !is_target(sorted->host)) {
    return std::unexpected(BadHead{400, "the Host header contains whitespace"});
  }
  if (sorted->chunked && version_1_0) {
    return std::unexpected(BadHead{400, "a chunked body needs HTTP/1.1"});
  }
  if (sorted->expects_other) return std::unexpected(BadHead{417, "Expect is not '100-continue'"});

  H1Request request;
  request.request.method = fields.method;
  request.request.authority = std::move(sorted->host);
  if (!take_apart(fields.target, request.request)) return std::unexpected(bad_target);
  request.request.headers = std::move(sorted->headers);
  request.body = sorted->chunked ? BodyLength{BodyLength::Kind::chunked, 0}
                                 : BodyLength{BodyLength::Kind::known, sorted->length.value_or(0)};
  request.keep_alive = persists(*sorted, version_1_0);
  request.continue_wanted = sorted->expects && !version_1_0;
  request.version_1_0 = version_1_0;
  return request;
}

Result<H1Response> parse_response(std::string_view head, bool to_head) {
  const auto invalid = [](std::string_view why) {
    return fail(Code::failed, "invalid HTTP response: " + std::string(why));
  };
  std::string strict;  // `fields` may point into it
  Fields fields = HeadParser<false>::parse(head);
  if (fields.error) {
    strict = with_strict_lines(head);
    respace_status_line(strict);
    fields = HeadParser<false>::parse(strict);
  }
  if (fields.status < 100) {
    return invalid("the first line is not HTTP/1.0 or HTTP/1.1 and a status from 100 to 999");
  }
  if (fields.error) return invalid(header_error(fields).why);
  auto sorted = sort(fields.lines);
  if (!sorted) return invalid(sorted.error().why);
  H1Response response;
  response.response.status = fields.status;
  response.response.headers = std::move(sorted->headers);
  response.keep_alive = persists(*sorted, fields.version_1_0);
  if (to_head || has_no_body(response.response.status)) {
    response.body = {};
  } else if (sorted->chunked) {
    response.body = {BodyLength::Kind::chunked, 0};
  } else if (sorted->length) {
    response.body = {BodyLength::Kind::known, *sorted->length};
  } else {
    response.body = {BodyLength::Kind::until_close, 0};
    response.keep_alive = false;
  }
  return response;
}

// --- bodies ---

BodyReader::BodyReader(BodyLength length) : left_(length.bytes) {
  switch (length.kind) {
    case BodyLength::Kind::known: state_ = left_ == 0 ? State::over : State::bytes; break;
    case BodyLength::Kind::chunked: state_ = State::size_first; break;
    case BodyLength::Kind::until_close: state_ = State::until_close; break;
  }
}

std::size_t BodyReader::read(std::string_view bytes, std::string& body, std::size_t limit) {
  std::size_t used = 0;
  while (used < bytes.size() && !over() && !malformed()) {
    if (state_ != State::bytes && state_ != State::chunk && state_ != State::until_close) {
      step(bytes[used++]);
      continue;
    }
    const std::size_t room = limit - std::min(limit, body.size());
    if (room == 0) break;
    std::string_view some = bytes.substr(used, room);
    if (state_ != State::until_close) {
      some = some.substr(0, static_cast<std::size_t>(std::min<std::uint64_t>(left_, some.size())));
      left_ -= some.size();
    }
    body.append(some);
    used += some.size();
    if (left_ == 0 && state_ == State::bytes) state_ = State::over;
    if (left_ == 0 && state_ == State::chunk) state_ = State::chunk_cr;
  }
  return used;
}

void BodyReader::input_ended() {
  if (over()) return;
  state_ = state_ == State::until_close ? State::over : State::malformed;
}

void BodyReader::note_digit(char c) {
  if (!is_hex(c) || left_ >= (std::uint64_t{1} << 56)) {
    state_ = State::malformed;
    return;
  }
  const int digit = c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10;
  left_ = left_ * 16 + static_cast<std::uint64_t>(digit);
  state_ = State::size;
}

// One byte of what surrounds the chunks.
void BodyReader::step(char c) {
  const auto expect = [this, c](char wanted, State next) {
    state_ = c == wanted ? next : State::malformed;
  };
  switch (state_) {
    case State::size_first: left_ = 0; return note_digit(c);
    case State::size:
      if (c == '\r')
        state_ = State::size_end;
      else if (c == ';' || c == ' ' || c == '\t')
        state_ = State::extension;
      else
        note_digit(c);
      return;
    case State::extension:
      if (c == '\r')
        state_ = State::size_end;
      else if (c == '\n' || ++overhead_ > overhead_max)
        state_ = State::malformed;
      return;
    case State::size_end: return expect('\n', left_ == 0 ? State::trailer_first : State::chunk);
    case State::chunk_cr: return expect('\r', State::chunk_lf);
    case State::chunk_lf: return expect('\n', State::size_first);
    case State::trailer_first:
      if (c == '\r')
        state_ = State::end;
      else if (c == '\n' || c == ' ' || c == '\t')
        state_ = State::malformed;
      else
        state_ = State::trailer;
      return;
    case State::trailer:
      if (c == '\r')
        state_ = State::trailer_end;
      else if (c == '\n' || ++overhead_ > overhead_max)
        state_ = State::malformed;
      return;
    case State::trailer_end: return expect('\n', State::trailer_first);
    case State::end: return expect('\n', State::over);
    case State::bytes:
    case State::until_close:
    case State::over:
    case State::malformed:
    case State::chunk: UNREACHABLE();
  }
}

// --- writing ---

void append_request_head(std::string& out, const io::Request& request) {
  out.append(request.method).append(" ").append(request.target).append(" HTTP/1.1\r\n");
  append_header(out, "host", request.authority);
  for (const io::Header& header : request.headers) append_header(out, header.name, header.value);
}

void append_status_line(std::string& out, int status) {
  std::array<char, 4> digits;
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), status).ptr;
  out.append("HTTP/1.1 ").append(digits.data(), end).append(" ").append(reason_of(status));
  out.append("\r\n");
}

void append_header(std::string& out, std::string_view name, std::string_view value) {
  out.append(name).append(": ").append(value).append("\r\n");
}

void append_chunk(std::string& out, std::string_view bytes) {
  if (bytes.empty()) return;  // an empty chunk would be the last
  std::array<char, 17> digits;
  const auto end =
      std::to_chars(digits.data(), digits.data() + digits.size(), bytes.size(), 16).ptr;
  out.append(digits.data(), end).append("\r\n").append(bytes).append("\r\n");
}

}  // namespace perdure::http
