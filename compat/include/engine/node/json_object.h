// engine/node/json_object.h
//
// Installed for programs written against earlier releases.  The server uses nlohmann-json.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/wire/json.h"

namespace perdure::node {

// Before each element of a list: nothing before the first.
inline void append_comma(std::string& out) {
  if (out.back() != '[' && out.back() != '{') out += ',';
}

// Appends a JSON object to `out`.  The destructor closes it.
class JsonObject {
 public:
  explicit JsonObject(std::string& out) : out_(out) { out_ += '{'; }
  ~JsonObject() { out_ += '}'; }
  JsonObject(const JsonObject&) = delete;
  JsonObject& operator=(const JsonObject&) = delete;

  void number(std::string_view name, std::uint64_t value) { member(name) += std::to_string(value); }
  void text(std::string_view name, std::string_view value) {
    wire::append_json(member(name), value);
  }
  void truth(std::string_view name, bool value) { member(name) += value ? "true" : "false"; }
  // For any other value: the caller appends it to what this returns.
  std::string& member(std::string_view name) {
    append_comma(out_);
    wire::append_json(out_, name);
    out_ += ':';
    return out_;
  }

 private:
  std::string& out_;
};

}  // namespace perdure::node
