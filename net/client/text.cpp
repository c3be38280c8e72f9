#include "net/client/text.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "engine/wire/json.h"

namespace perdure::net::client {
namespace {

std::string with_escapes(const std::string& utf8, std::string_view line_feed) {
  std::string out;
  for (const char c : utf8) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_c1_control = byte >= 0x80 && byte < 0xa0 && out.ends_with('\xc2');
    if (is_c1_control) out.pop_back();
    if (c == '\n') {
      out += line_feed;
    } else if (byte < ' ' || byte == 0x7f || is_c1_control) {
      out += fmt::format("\\x{:02x}", byte);
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace

std::string one_line(std::string_view text, std::size_t bytes_max) {
  std::string utf8 = wire::utf8_text(std::string(text));
  if (utf8.size() > bytes_max) {
    utf8.resize(wire::utf8_prefix(std::string_view(utf8).substr(0, bytes_max)));
    utf8 += "...";
  }
  return with_escapes(utf8, "\\n");
}

std::string printable_lines(std::string_view text) {
  return with_escapes(wire::utf8_text(std::string(text)), "\n");
}

const nlohmann::json& member(const nlohmann::json& object, const char* name) {
  static const nlohmann::json absent;
  const auto found = object.find(name);
  return found == object.end() ? absent : *found;
}

std::string member_text(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = member(object, name);
  if (value.is_null()) return {};
  return value.is_string() ? value.get<std::string>() : json_text(value);
}

std::string joined_members(const nlohmann::json& items, const char* name) {
  std::string joined;
  for (const nlohmann::json& item : items)
    joined.append(joined.empty() ? "" : ", ").append(one_line(member_text(item, name)));
  return joined;
}

std::string json_text(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string sql_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

std::string counted(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace perdure::net::client
