// What the audit log says of the body of a request and of its response.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace perdure::net {

// The body as compact JSON, with the values of the fields that name an action or a thing. Any other
// value may be a payload or a credential, and becomes "***".
std::string audited_request(std::string_view body);
// Only the fields that name what a request has started, removed or failed at. "-" stands for
// nothing.
std::string audited_response(std::string_view body);

// Says how much it has left out.
std::string cut_for_log(std::string_view text, std::size_t bytes_max);

}  // namespace perdure::net
