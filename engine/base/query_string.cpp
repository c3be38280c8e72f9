#include "engine/base/query_string.h"

#include <algorithm>
#include <ranges>

#include "engine/base/percent.h"

namespace perdure {

std::vector<QueryPair> query_pairs(std::string_view query) {
  std::vector<QueryPair> pairs;
  for (const auto range : std::views::split(query, '&')) {
    const std::string_view pair(range);
    if (pair.empty()) continue;
    const std::size_t equals = std::min(pair.find('='), pair.size());
    pairs.push_back({.name = form_decode(pair.substr(0, equals)),
                     .value = form_decode(pair.substr(std::min(equals + 1, pair.size())))});
  }
  return pairs;
}

std::string with_masked_query(std::string_view url) {
  std::size_t separator = url.find('?');
  std::string masked(url.substr(0, separator));
  while (separator != std::string_view::npos) {
    masked += url[separator];
    url.remove_prefix(separator + 1);
    separator = url.find('&');
    const std::size_t equals = url.substr(0, separator).find('=');
    // A key in base64 may end with '='.
    const bool has_name =
        equals != std::string_view::npos &&
        url.substr(0, separator).find_first_not_of('=', equals) != std::string_view::npos;
    masked.append(url.substr(0, has_name ? equals + 1 : 0)).append(masked_value);
  }
  return masked;
}

}  // namespace perdure
