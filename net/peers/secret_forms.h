// The forms that one secret has in files of different encodings.
//
// Releases before 0.3.0 take the bytes of a file's first line as the secret, with its byte order
// mark. A node or a command therefore proves the form that its own file has, and accepts every
// form of the same text. So a cluster upgrades node by node, and may then mix encodings.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace perdure::net {

// `secret` is a first line as read_secret() returns it. It comes first in the result.
std::vector<std::string> forms_of_secret(std::string_view secret);

}  // namespace perdure::net
