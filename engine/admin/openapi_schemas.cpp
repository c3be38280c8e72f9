#include "engine/admin/openapi_schemas.h"

#include <algorithm>
#include <deque>
#include <nlohmann/json.hpp>

#include "engine/base/percent.h"
#include "engine/wire/field_names.h"

namespace perdure::admin {
namespace {

using nlohmann::json;

constexpr const char* component_prefix = "#/components/schemas/";
constexpr std::size_t component_name_bytes_max = 100;
// A model that reaches more models and references than this is not shared between handlers.
constexpr std::size_t signature_size_max = 512;

// Other members, such as `default` and `examples`, hold the user's data.
template <class Json, class Visit>
void visit_subschemas(Json& schema, const Visit& visit) {
  if (!schema.is_object()) return;
  for (const char* name : {"properties", "patternProperties", "dependentSchemas", "dependencies",
                           "$defs", "definitions"}) {
    if (!schema.contains(name) || !schema[name].is_object()) continue;
    for (Json& member : schema[name]) visit(member);
  }
  for (const char* name :
       {"allOf", "anyOf", "oneOf", "prefixItems", "items", "additionalItems", "unevaluatedItems",
        "contains", "additionalProperties", "unevaluatedProperties", "propertyNames",
        "contentSchema", "not", "if", "then", "else"}) {
    if (!schema.contains(name)) continue;
    if (schema[name].is_object()) visit(schema[name]);
    if (!schema[name].is_array()) continue;
    for (Json& item : schema[name]) visit(item);
  }
}

std::string keyword_text(const json& schema, const char* keyword) {
  return schema.contains(keyword) && schema[keyword].is_string()
             ? schema[keyword].get<std::string>()
             : "";
}

// Rewrites one level of a schema in the form that generators read.
void normalise_schema(json& schema) {
  if (schema.is_boolean()) schema = schema == true ? json::object() : json{{"not", json::object()}};
  if (!schema.is_object()) return;
  for (const char* name : {"$schema", "$id", "$anchor", "$defs", "definitions"}) schema.erase(name);
  if (!schema.contains("items") && keyword_text(schema, "type") != "array") return;
  if (schema["items"].is_array()) {  // a tuple of draft 7
    schema["prefixItems"] = std::move(schema["items"]);
    schema["items"] = schema.value("additionalItems", json());
    schema.erase("additionalItems");
  }
  if (schema["items"].is_object()) return;
  const std::size_t fixed_items = schema.value("prefixItems", json()).size();
  if (schema["items"] == false && !schema.contains("maxItems")) schema["maxItems"] = fixed_items;
  schema["items"] = json::object();
  if (fixed_items > 0) schema.erase("items");
}

struct SchemaModel {
  struct Reference {
    json* place = nullptr;  // in `schema`; filled in once the models have their final names
    std::size_t model = 0;
  };
  std::string name;
  json schema;
  std::vector<Reference> references = {};
  std::size_t text_number = 0;  // equal for models that differ at most in their references
  bool is_new = true;
};

// Splits a schema into itself, which comes first, and each part that it refers to.
class SchemaSplitter {
 public:
  explicit SchemaSplitter(const json& root) : root_(root) { find_anchors(root); }

  std::deque<SchemaModel> split(const std::string& name) && {
    // Pydantic and msgspec write some models as a bare reference to their definition.
    json outer = root_;
    normalise_schema(outer);
    const json* const inner = outer.size() == 1 ? resolve(keyword_text(outer, "$ref")) : nullptr;
    number_of(inner != nullptr ? *inner : root_, name);
    std::size_t next = 0;
    while (next < models_.size()) {  // link() adds models
      SchemaModel& model = models_[next++];
      link(model.schema, model);
    }
    return std::move(models_);
  }

 private:
  void find_anchors(const json& schema) {
    if (const std::string id = keyword_text(schema, "$id"); !id.empty())
      anchors_.emplace(id, &schema);
    if (const std::string name = keyword_text(schema, "$anchor"); !name.empty())
      anchors_.emplace("#" + name, &schema);
    visit_subschemas(schema, [this](const json& inner) { find_anchors(inner); });
  }

  const json* resolve(const std::string& reference) const {
    if (const auto found = anchors_.find(reference); found != anchors_.end()) return found->second;
    if (!reference.starts_with('#')) return nullptr;
    try {
      const json& found = root_.at(json::json_pointer(percent_decode(reference.substr(1))));
      return found.is_object() || found.is_boolean() ? &found : nullptr;
    } catch (const json::exception&) {
      return nullptr;
    }
  }

  std::size_t number_of(const json& part, const std::string& untitled) {
    const auto [found, is_new] = numbers_.emplace(&part, models_.size());
    if (!is_new) return found->second;
    const std::string title = keyword_text(part, "title");
    std::string name = (title.empty() ? untitled : title).substr(0, component_name_bytes_max);
    std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    models_.push_back({.name = wire::letters_of(name).empty() ? "Model" : name, .schema = part});
    return found->second;
  }

  void link_reference(json& place, SchemaModel& model) {
    const std::string reference = place.is_string() ? place.get<std::string>() : "";
    const json* const target = resolve(reference);
    if (target == nullptr) return;
    model.references.push_back(
        {&place,
         number_of(*target, percent_decode(reference.substr(reference.find_last_of("/#") + 1)))});
    place = nullptr;
  }

  void link(json& schema, SchemaModel& model) {
    normalise_schema(schema);
    if (schema.contains("$ref")) link_reference(schema["$ref"], model);
    // A reference to nothing would make the whole document invalid.
    if (keyword_text(schema, "$ref").starts_with('#')) schema.erase("$ref");
    if (schema.contains("discriminator") && schema["discriminator"].contains("mapping")) {
      for (json& place : schema["discriminator"]["mapping"]) link_reference(place, model);
    }
    visit_subschemas(schema, [&](json& inner) { link(inner, model); });
  }

  const json& root_;
  std::map<std::string, const json*> anchors_;
  std::map<const json*, std::size_t> numbers_;
  std::deque<SchemaModel> models_;
};

// Equal for two models if they and all that they refer to are equal. Empty if it is too long.
std::vector<std::size_t> signature_of(const std::deque<SchemaModel>& models, std::size_t first) {
  std::vector<std::size_t> signature, reached = {first};
  for (std::size_t next = 0; next < reached.size(); ++next) {
    const SchemaModel& model = models[reached[next]];
    if (signature.size() + model.references.size() >= signature_size_max) return {};
    signature.push_back(model.text_number);
    for (const SchemaModel::Reference& reference : model.references) {
      const auto found = std::ranges::find(reached, reference.model);
      signature.push_back(static_cast<std::size_t>(found - reached.begin()));
      if (found == reached.end()) reached.push_back(reference.model);
    }
  }
  return signature;
}

}  // namespace

std::string UniqueNames::take(const std::string& wanted) {
  std::size_t& uses = uses_[wire::letters_of(wanted)];
  if (uses++ == 0) return wanted;
  while (!uses_.emplace(wire::letters_of(wanted) + std::to_string(uses), 1).second) ++uses;
  return wanted + std::to_string(uses);
}

OpenApiSchemas::OpenApiSchemas(json& components) : components_(components) {
  for (const auto& component : components.items()) names_.take(component.key());
}

std::string OpenApiSchemas::add(const json& schema, const std::string& name) {
  std::deque<SchemaModel> models = SchemaSplitter(schema).split(name);
  for (SchemaModel& model : models) {
    model.text_number =
        text_numbers_.emplace(model.name + " " + model.schema.dump(), text_numbers_.size())
            .first->second;
  }
  for (std::size_t number = 0; number < models.size(); ++number) {
    SchemaModel& model = models[number];
    const std::vector<std::size_t> signature = signature_of(models, number);
    std::string& shared = names_by_signature_[signature];
    model.is_new = signature.empty() || shared.empty();
    if (model.is_new) shared = names_.take(model.name);
    if (shared != model.name && model.schema.contains("title")) model.schema["title"] = shared;
    model.name = shared;
  }
  for (SchemaModel& model : models) {
    if (!model.is_new) continue;
    for (const auto& [place, target] : model.references)
      *place = component_prefix + models[target].name;
    components_[model.name] = std::move(model.schema);
  }
  return component_prefix + models.front().name;
}

}  // namespace perdure::admin
