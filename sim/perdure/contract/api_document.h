// The admin API as its OpenAPI document describes it. It draws request bodies from the document,
// checks responses against it, and notes what was sent.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "sim/framework/world/draw.h"
#include "sim/perdure/contract/coverage.h"

namespace perdure::sim::contract {

using Json = nlohmann::json;

// Draws the value of the field with that name. Null leaves the field out.
using FieldValues = std::map<std::string, std::function<Json()>>;

class ApiDocument {
 public:
  // `coverage` may be null.
  ApiDocument(Json document, Coverage* coverage);

  // `request` is a method and a target, such as "PUT /schedules/daily?next=2".
  //
  // The body has the required fields and half of the others. `values` has those of texts, numbers
  // and maps; such a field without an entry is left out. An array has one item.
  Json draw_body(std::string_view request, Dice& dice, const FieldValues& values) const;
  void note_request(std::string_view request, const Json& body);
  // Returns what the document does not allow in a response, or nothing.
  std::string check_response(std::string_view request, int status, const Json& body) const;

 private:
  struct Route {
    std::string name;  // "PUT /schedules/{name}"
    const Json* operation = nullptr;
  };

  Route route_of(std::string_view request) const;
  // Follows a reference, and skips the null of an optional field. `name` gets that of a reference.
  const Json& resolve(const Json& schema, std::string* name = nullptr) const;
  Json draw_value(const Json& schema, Dice& dice, const FieldValues& values) const;
  void note_value(const Json& schema, const Json* value);  // null: it only exists
  std::string check_value(const Json& schema, const Json& value, const std::string& place) const;

  const Json document_;
  Coverage* const coverage_;
};

}  // namespace perdure::sim::contract
