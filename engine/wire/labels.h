// Labels: names and values by which people find an invocation. They come from a header, from paths
// into the input that a handler's metadata declares, and from the caller, in this order of
// priority.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/wire/schema.h"

namespace perdure::wire {

using Labels = std::vector<KeyValue>;  // Each name occurs once.

inline constexpr std::string_view label_header = "x-perdure-label";
inline constexpr std::string_view label_path_prefix = "perdure.label.";
inline constexpr std::size_t labels_max = 16, label_name_bytes_max = 64,
                             label_value_bytes_max = 256;

// Reads "order=ORD-4711, tenant=a%2Cb" from each label header. Error: invalid.
Result<Labels> labels_in_headers(std::span<const KeyValue> headers);
// Adds a label for each declared path that leads to a string, a number or a boolean that fits.
void add_labels_from_input(Labels& labels, const Service& service, const Handler& handler,
                           std::string_view input);
// Adds those with new names, up to the limit.
void add_labels(Labels& labels, std::span<const KeyValue> others);

// Error: invalid, if the metadata declares a label that could never be set.
Result<void> check_label_paths(std::span<const KeyValue> metadata);

std::string labels_json(std::span<const KeyValue> labels);

}  // namespace perdure::wire
