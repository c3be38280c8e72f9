#include "engine/wire/json_path.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "engine/base/number.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"

namespace perdure::wire {
namespace {

std::optional<JsonPath::value_type> take_path_step(std::string_view& rest) {
  if (rest.starts_with('.')) {
    const std::string_view name = rest.substr(1, rest.find_first_of(".[", 1) - 1);
    if (name.empty() || name.find_first_of("*]'\" ") != std::string_view::npos) return std::nullopt;
    rest.remove_prefix(1 + name.size());
    return std::string(name);
  }
  const bool is_quoted = rest.starts_with("['") || rest.starts_with("[\"");
  const std::size_t begin = is_quoted ? 2 : 1;
  const std::size_t end = rest.find(is_quoted ? std::string{rest[1], ']'} : "]", begin);
  if (!rest.starts_with('[') || end == std::string_view::npos) return std::nullopt;
  const std::string_view inner = rest.substr(begin, end - begin);
  rest.remove_prefix(end + begin);
  if (is_quoted && !inner.contains('\\')) return std::string(inner);
  if (const std::optional<std::uint64_t> index = number_in(inner); index && !is_quoted)
    return *index;
  return std::nullopt;
}

class ScalarFinder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  explicit ScalarFinder(std::span<const JsonPath> paths) : paths_(paths), found_(paths.size()) {}
  std::vector<std::string> take() { return std::move(found_); }

  bool null() override { return scalar(""); }
  bool boolean(bool value) override { return scalar(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return scalar(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return scalar(std::to_string(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override {
    return scalar(text);
  }
  bool string(string_t& value) override { return scalar(value); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return enter(std::string()); }
  bool start_array(std::size_t /*size*/) override { return enter(std::uint64_t{0}); }
  bool end_object() override { return leave(); }
  bool end_array() override { return leave(); }
  bool key(string_t& name) override {
    if (too_deep_ == 0) here_.back() = name;
    return true;
  }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*error*/) override {
    return false;
  }

 private:
  bool enter(JsonPath::value_type first) {
    if (here_.size() == json_path_steps_max) {
      ++too_deep_;
    } else {
      here_.push_back(std::move(first));
    }
    return true;
  }

  bool leave() {
    if (too_deep_ > 0) {
      --too_deep_;
    } else {
      here_.pop_back();
    }
    advance();
    return true;
  }

  bool scalar(std::string_view text) {
    for (std::size_t i = 0; too_deep_ == 0 && i < paths_.size(); ++i) {
      if (found_[i].empty() && paths_[i] == here_) found_[i] = text;
    }
    advance();
    return std::ranges::any_of(found_, &std::string::empty);
  }

  void advance() {
    if (too_deep_ > 0 || here_.empty()) return;
    if (auto* index = std::get_if<std::uint64_t>(&here_.back())) ++*index;
  }

  const std::span<const JsonPath> paths_;
  std::vector<std::string> found_;
  JsonPath here_;
  std::size_t too_deep_ = 0;  // levels below the longest possible path
};

}  // namespace

Result<JsonPath> json_path_from_text(std::string_view text) {
  constexpr std::size_t shown_bytes_max = 100;
  const auto invalid = [text] {
    return fail(Code::invalid, "'" + utf8_text(std::string(text.substr(0, shown_bytes_max))) +
                                   "' is not a path to one value, such as $.orderId or "
                                   "$.items[0]['sku'], of at most " +
                                   std::to_string(json_path_steps_max) + " steps");
  };
  std::string steps(bare_value(text));
  if (steps.starts_with('$')) {
    steps.erase(0, 1);
  } else if (!steps.starts_with('.') && !steps.starts_with('[')) {
    steps.insert(0, ".");
  }
  std::string_view rest = steps;
  JsonPath path;
  while (!rest.empty()) {
    std::optional<JsonPath::value_type> step = take_path_step(rest);
    if (!step || path.size() == json_path_steps_max) return invalid();
    path.push_back(std::move(*step));
  }
  return path;
}

std::vector<std::string> scalars_at(std::string_view document, std::span<const JsonPath> paths) {
  ScalarFinder finder(paths);
  nlohmann::json::sax_parse(document, &finder);
  return finder.take();
}

}  // namespace perdure::wire
