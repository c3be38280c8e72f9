// Splits the query of a URL, or the body of a form (WHATWG URL, section 5.1).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace perdure {

struct QueryPair {
  std::string name, value;  // decoded; the value of a name without '=' is empty
  bool operator==(const QueryPair&) const = default;
};

// Returns the pairs in their order, repeated names included. `query` has no leading '?'.
std::vector<QueryPair> query_pairs(std::string_view query);

// What a response or a log shows in place of a credential.
inline constexpr std::string_view masked_value = "***";
// Masks the values in the query of a URL: "/a?code=KEY&KEY" becomes "/a?code=***&***".
std::string with_masked_query(std::string_view url);

}  // namespace perdure
