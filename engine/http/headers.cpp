#include "engine/http/headers.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

namespace perdure::http {
namespace {

constexpr std::array<bool, 256> token_characters = [] {
  std::array<bool, 256> is{};
  for (const char c : std::string_view("!#$%&'*+-.^_`|~0123456789"
                                       "abcdefghijklmnopqrstuvwxyz"
                                       "ABCDEFGHIJKLMNOPQRSTUVWXYZ")) {
    is[static_cast<unsigned char>(c)] = true;
  }
  return is;
}();

constexpr std::array<bool, 256> value_characters = [] {
  std::array<bool, 256> is{};
  for (std::size_t byte = 0x20; byte < is.size(); ++byte) is[byte] = byte != 0x7f;
  is['\t'] = true;
  return is;
}();

// Without a branch for each: nearly always all of them are.
bool all_are(const std::array<bool, 256>& characters, std::string_view text) {
  bool are = true;
  for (const char c : text) are &= characters[static_cast<unsigned char>(c)];
  return are;
}

// True if all bytes are from 0x20 to 0x7e. Checks eight at a time, and is false for fewer.
bool is_long_and_printable(std::string_view text) {
  constexpr std::uint64_t ones = 0x0101'0101'0101'0101;
  if (text.size() < sizeof ones) return false;
  std::uint64_t outside = 0;  // has the top bit of some byte set if one is outside of the range
  for (std::size_t at = 0; at < text.size(); at += sizeof ones) {
    std::uint64_t word = 0;
    std::memcpy(&word, text.data() + std::min(at, text.size() - sizeof word), sizeof word);
    outside |= word | (word + ones) | (word - 0x20 * ones);
  }
  return (outside & 0x80 * ones) == 0;
}

constexpr std::array<bool, 256> lower_token_characters = [] {
  std::array<bool, 256> is = token_characters;
  for (std::size_t c = 'A'; c <= 'Z'; ++c) is[c] = false;
  return is;
}();

// Makes the name lower-case. False if it is not a token.
bool clean_name(std::string& name) {
  if (all_are(lower_token_characters, name)) return !name.empty();
  make_lower(name);
  return is_token(name);
}

bool is_upper(char c) { return c >= 'A' && c <= 'Z'; }
char lower(char c) { return is_upper(c) ? static_cast<char>(c - 'A' + 'a') : c; }
bool is_blank(char c) { return c == ' ' || c == '\t'; }

void append_number(std::string& out, unsigned number, std::size_t digits) {
  const std::string text = std::to_string(number);
  out.append(digits - std::min(digits, text.size()), '0').append(text);
}

}  // namespace

bool is_connection_header(std::string_view name) {
  switch (name.size()) {
    case 2: return name == "te";
    case 7: return name == "upgrade" || name == "trailer";
    case 10: return name == "connection" || name == "keep-alive";
    case 14: return name == "http2-settings";
    case 16: return name == "proxy-connection";
    case 17: return name == "transfer-encoding";
    default: return false;
  }
}

bool is_token(std::string_view text) { return !text.empty() && all_are(token_characters, text); }

bool is_header_value(std::string_view text) {
  if (!text.empty() && (is_blank(text.front()) || is_blank(text.back()))) return false;
  return is_long_and_printable(text) || all_are(value_characters, text);
}

bool is_target(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte > 0x20 && byte != 0x7f;
  });
}

void make_lower(std::string& name) {
  for (char& c : name) c = lower(c);
}

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, lower, lower);
}

std::string_view without_blanks(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::size_t clean_response_headers(io::Headers& headers) {
  std::size_t bad = 0;
  std::erase_if(headers, [&bad](io::Header& header) {
    const bool is_name = clean_name(header.name);
    const std::string_view name = header.name;
    if (is_connection_header(name) || name == "content-length" || name == "date") return true;
    if (is_name && is_header_value(header.value)) return false;
    ++bad;
    return true;
  });
  return bad;
}

Result<void> clean_request(io::Request& request) {
  if (!is_token(request.method)) {
    return fail(Code::invalid, "invalid HTTP method '" + request.method + "'");
  }
  if (request.method == "CONNECT") {
    return fail(Code::invalid, "the CONNECT method is not supported");
  }
  const bool all_of_it = request.target == "*";
  if (!all_of_it && !request.target.starts_with('/')) {
    return fail(Code::invalid, "request target '" + request.target + "' must start with '/'");
  }
  if (!is_target(request.target)) {
    return fail(Code::invalid,
                "request target '" + request.target + "' contains a space or a control character");
  }
  if (!request.authority.empty() && !is_target(request.authority)) {
    return fail(Code::invalid,
                "host '" + request.authority + "' contains a space or a control character");
  }
  for (io::Header& header : request.headers) {
    if (!clean_name(header.name)) {
      return fail(Code::invalid, "invalid HTTP header name '" + header.name + "'");
    }
    if (!is_header_value(header.value)) {
      return fail(Code::invalid,
                  "the value of header '" + header.name +
                      "' contains a control character, or starts or ends with whitespace");
    }
  }
  std::erase_if(request.headers, [](const io::Header& header) {
    const std::string_view name = header.name;
    return is_connection_header(name) || name == "host" || name == "expect" ||
           name == "content-length";
  });
  if (request.body_size) {
    request.headers.push_back({"content-length", std::to_string(*request.body_size)});
  }
  return {};
}

bool has_no_body(int status) { return status < 200 || status == 204 || status == 304; }

std::string_view reason_of(int status) {
  switch (status) {
    case 100: return "Continue";
    case 200: return "OK";
    case 201: return "Created";
    case 202: return "Accepted";
    case 204: return "No Content";
    case 206: return "Partial Content";
    case 301: return "Moved Permanently";
    case 302: return "Found";
    case 303: return "See Other";
    case 304: return "Not Modified";
    case 307: return "Temporary Redirect";
    case 308: return "Permanent Redirect";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 406: return "Not Acceptable";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 410: return "Gone";
    case 411: return "Length Required";
    case 412: return "Precondition Failed";
    case 413: return "Payload Too Large";
    case 415: return "Unsupported Media Type";
    case 417: return "Expectation Failed";
    case 422: return "Unprocessable Entity";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 501: return "Not Implemented";
    case 502: return "Bad Gateway";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    case 505: return "HTTP Version Not Supported";
    default: return "";
  }
}

std::string_view DateText::at(WallTime now) {
  using namespace std::chrono;
  const auto second = floor<seconds>(now);
  if (second.time_since_epoch().count() == second_) return text_;
  second_ = second.time_since_epoch().count();
  static constexpr std::array day_names = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  static constexpr std::array month_names = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                             "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const auto day = floor<days>(second);
  const year_month_day date(day);
  const hh_mm_ss time(second - day);
  text_ = day_names[weekday(day).c_encoding()];
  text_ += ", ";
  append_number(text_, static_cast<unsigned>(date.day()), 2);
  text_.append(" ").append(month_names[static_cast<unsigned>(date.month()) - 1]).append(" ");
  append_number(text_, static_cast<unsigned>(static_cast<int>(date.year())), 4);
  text_ += " ";
  append_number(text_, static_cast<unsigned>(time.hours().count()), 2);
  text_ += ":";
  append_number(text_, static_cast<unsigned>(time.minutes().count()), 2);
  text_ += ":";
  append_number(text_, static_cast<unsigned>(time.seconds().count()), 2);
  text_ += " GMT";
  return text_;
}

}  // namespace perdure::http
