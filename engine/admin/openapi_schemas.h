// Turns handlers' JSON schemas into the components of an OpenAPI document.
//
// Client generators follow only references to whole components, and make a class of each title.
// So every nested model becomes a component, equal models share one, and titles are unique.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace perdure::admin {

// Names that still differ after a generator has changed their case and separators.
class UniqueNames {
 public:
  // Returns `wanted`, with a number at its end if it is taken.
  std::string take(const std::string& wanted);

 private:
  std::map<std::string, std::size_t> uses_;
};

class OpenApiSchemas {
 public:
  // Adds to `components`, which must outlive this object, and keeps what it already has.
  explicit OpenApiSchemas(nlohmann::json& components);

  // Returns the reference to the schema's component. `name` is used if the schema has no title.
  std::string add(const nlohmann::json& schema, const std::string& name);

 private:
  nlohmann::json& components_;
  UniqueNames names_;
  std::map<std::string, std::size_t> text_numbers_;
  std::map<std::vector<std::size_t>, std::string> names_by_signature_;
};

}  // namespace perdure::admin
