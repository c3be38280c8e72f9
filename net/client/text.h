// Keeps text from users and servers as text: on a terminal, in JSON and in SQL.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace perdure::net::client {

// Escapes control characters and replaces invalid UTF-8. Longer text ends with "...".
std::string one_line(std::string_view text, std::size_t bytes_max = std::string_view::npos);
// The same, but line feeds stay.
std::string printable_lines(std::string_view text);

// These accept a value of any shape. A member that is absent is null, and null is "".
const nlohmann::json& member(const nlohmann::json& object, const char* name);
std::string member_text(const nlohmann::json& object, const char* name);
// The member `name` of each item, separated by commas.
std::string joined_members(const nlohmann::json& items, const char* name);

std::string json_text(const nlohmann::json& value);
std::string sql_literal(std::string_view text);

// "1 row", "2 rows"
std::string counted(std::size_t count, std::string_view noun);

}  // namespace perdure::net::client
