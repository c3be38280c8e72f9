#include "engine/wire/response_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/base/query_string.h"
#include "engine/wire/json.h"

namespace perdure::wire {
namespace {

constexpr std::size_t excerpt_bytes_max = 512;

std::string without_html(std::string_view body) {
  std::string lower(body);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  if (!lower.contains("<html") && !lower.contains("<!doctype html")) return std::string(body);
  std::string text;
  for (std::size_t at = 0; at < body.size(); ++at) {
    text += body[at] == '<' ? ' ' : body[at];
    if (body[at] != '<') continue;
    const std::string_view tag = std::string_view(lower).substr(at);
    if (tag.starts_with("<style")) at = lower.find("</style", at);
    if (tag.starts_with("<script")) at = lower.find("</script", at);
    at = std::min(lower.find('>', at), body.size());
  }
  return text;
}

// The value, and its runs of letters and digits, which survive a change of quoting or encoding.
void add_forms_of_secret(std::string_view value, std::vector<std::string>& forms) {
  constexpr std::size_t value_bytes_min = 6, run_bytes_min = 8;
  if (value.size() >= value_bytes_min) forms.emplace_back(value);
  const auto is_in_run = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
           c == '_';
  };
  while (!value.empty()) {
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if_not(value, is_in_run) - value.begin());
    if (size >= run_bytes_min) forms.emplace_back(value.substr(0, size));
    value.remove_prefix(std::min(size + 1, value.size()));
  }
}

}  // namespace

std::string masked_excerpt(std::string_view body, std::string_view uri,
                           const std::vector<KeyValue>& headers) {
  std::vector<std::string> forms;
  if (const std::size_t question = uri.find('?'); question != std::string_view::npos) {
    for (const QueryPair& pair : query_pairs(uri.substr(question + 1)))
      add_forms_of_secret(
          pair.value.find_first_not_of('=') == std::string::npos ? pair.name : pair.value, forms);
  }
  for (const KeyValue& header : headers) {
    if (header.key != "host") add_forms_of_secret(header.value, forms);
  }
  std::ranges::stable_sort(forms, std::greater(), &std::string::size);
  std::string text(body.substr(0, error_body_bytes_max));
  for (const std::string& form : forms) {
    for (std::size_t at = text.find(form); at != std::string::npos;
         at = text.find(form, at + masked_value.size()))
      text.replace(at, form.size(), masked_value);
  }
  return response_excerpt(text);
}

std::string response_excerpt(std::string_view body) {
  std::string line;
  for (const char c : utf8_text(without_html(body.substr(0, error_body_bytes_max)))) {
    if (static_cast<unsigned char>(c) > ' ' && c != '\x7f') {
      line += c;
    } else if (!line.empty() && line.back() != ' ') {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  if (line.size() <= excerpt_bytes_max) return line;
  line.resize(utf8_prefix(std::string_view(line).substr(0, excerpt_bytes_max)));
  return line + "...";
}

std::string response_reason(std::string_view body) {
  const std::size_t start = body.find_first_not_of(" \t\r\n");
  if (start == std::string_view::npos || body[start] != '{') return response_excerpt(body);
  const auto json = json_from_text<nlohmann::json>(body.substr(0, error_body_bytes_max));
  for (const char* const name : {"message", "Message"}) {
    if (json && json->contains(name) && json->at(name).is_string())
      return response_excerpt(json->at(name).get_ref<const std::string&>());
  }
  return "";
}

}  // namespace perdure::wire
