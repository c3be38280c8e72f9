#include "engine/wire/labels.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "engine/base/percent.h"
#include "engine/wire/json.h"
#include "engine/wire/json_path.h"
#include "engine/wire/values.h"

namespace perdure::wire {
namespace {

std::string quoted_label(std::string_view text) {
  return "'" + utf8_text(std::string(text.substr(0, 2 * label_name_bytes_max))) + "'";
}

Result<void> check_label_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  };
  if (!name.empty() && name.size() <= label_name_bytes_max && std::ranges::all_of(name, is_allowed))
    return {};
  return fail(Code::invalid, "the label name " + quoted_label(name) + " must have 1 to " +
                                 std::to_string(label_name_bytes_max) +
                                 " letters, digits, '_', '-' or '.'");
}

bool is_label_value(std::string_view value) {
  return !value.empty() && value.size() <= label_value_bytes_max &&
         utf8_prefix(value) == value.size() && !value.contains('\0');
}

Error too_many_labels() {
  return {Code::invalid, "there are more than " + std::to_string(labels_max) + " labels"};
}

Result<void> add_written_label(Labels& labels, std::string_view text) {
  const std::size_t sign = text.find('=');
  if (sign == std::string_view::npos) {
    return fail(Code::invalid,
                quoted_label(text) + " is not NAME=VALUE; write a comma in a value as %2C");
  }
  KeyValue label{.key = std::string(bare_value(text.substr(0, sign))),
                 .value = percent_decode(bare_value(text.substr(sign + 1)))};
  TRY_VOID(check_label_name(label.key));
  if (!is_label_value(label.value)) {
    return fail(Code::invalid, "the value of the label '" + label.key + "' must have 1 to " +
                                   std::to_string(label_value_bytes_max) + " bytes of UTF-8 text");
  }
  const auto earlier = std::ranges::find(labels, label.key, &KeyValue::key);
  if (earlier != labels.end() && earlier->value == label.value) return {};
  if (earlier != labels.end())
    return fail(Code::invalid, "the label '" + label.key + "' has two different values");
  if (labels.size() == labels_max) return std::unexpected(too_many_labels());
  labels.push_back(std::move(label));
  return {};
}

bool is_label_header(std::string_view name) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | ' ') : c; };
  return std::ranges::equal(name, label_header, {}, lower);
}

}  // namespace

Result<Labels> labels_in_headers(std::span<const KeyValue> headers) {
  Labels labels;
  for (const KeyValue& header : headers) {
    if (!is_label_header(header.key)) continue;
    for (const auto part : std::views::split(header.value, ',')) {
      const std::string_view text = bare_value(std::string_view(part));
      if (!text.empty()) TRY_VOID(add_written_label(labels, text));
    }
  }
  return labels;
}

// An earlier release may have registered any metadata.
void add_labels_from_input(Labels& labels, const Service& service, const Handler& handler,
                           std::string_view input) {
  if (handler.metadata.empty() && service.metadata.empty()) return;
  std::vector<std::string_view> names;
  std::vector<JsonPath> paths;
  for (const std::vector<KeyValue>* metadata : {&handler.metadata, &service.metadata}) {
    for (const KeyValue& entry : *metadata) {
      if (!entry.key.starts_with(label_path_prefix) || paths.size() == 2 * labels_max) continue;
      const std::string_view name = std::string_view(entry.key).substr(label_path_prefix.size());
      Result<JsonPath> path = json_path_from_text(entry.value);
      if (!path || !check_label_name(name)) continue;
      names.push_back(name);
      paths.push_back(std::move(*path));
    }
  }
  if (paths.empty()) return;
  Labels found;
  std::vector<std::string> values = scalars_at(input, paths);
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (is_label_value(values[i])) found.push_back({std::string(names[i]), std::move(values[i])});
  }
  add_labels(labels, found);
}

void add_labels(Labels& labels, std::span<const KeyValue> others) {
  for (const KeyValue& other : others) {
    if (labels.size() < labels_max && std::ranges::count(labels, other.key, &KeyValue::key) == 0)
      labels.push_back(other);
  }
}

Result<void> check_label_paths(std::span<const KeyValue> metadata) {
  std::size_t count = 0;
  for (const KeyValue& entry : metadata) {
    if (!entry.key.starts_with(label_path_prefix)) continue;
    if (++count > labels_max) return std::unexpected(too_many_labels());
    TRY_VOID(check_label_name(std::string_view(entry.key).substr(label_path_prefix.size())));
    if (const Result<JsonPath> path = json_path_from_text(entry.value); !path)
      return fail(Code::invalid, "'" + entry.key + "': " + path.error().detail);
  }
  return {};
}

std::string labels_json(std::span<const KeyValue> labels) {
  std::string json = "{";
  for (const KeyValue& label : labels) {
    if (json.size() > 1) json += ',';
    append_json(json, label.key);
    json += ':';
    append_json(json, label.value);
  }
  return json + '}';
}

}  // namespace perdure::wire
