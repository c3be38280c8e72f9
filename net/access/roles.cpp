#include "net/access/roles.h"

#include <algorithm>

#include "engine/wire/values.h"

namespace perdure::net {
namespace {

bool is_service_pattern(std::string_view pattern) {
  return !pattern.empty() && pattern.size() <= service_pattern_bytes_max &&
         std::ranges::all_of(pattern, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  std::string_view("*._-").contains(c);
         });
}

}  // namespace

Result<authz::Permissions> permissions_of_roles(std::span<const std::string> words) {
  if (words.size() > roles_in_line_max)
    return fail(Code::invalid, "it has more than " + std::to_string(roles_in_line_max) + " roles");
  authz::Permissions permissions;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string place = "word " + std::to_string(i + 2);
    const std::string_view word = words[i];
    const std::size_t colon = word.find(':');
    const auto* const role = std::ranges::find(
        authz::all_rights, wire::keyword_of(word.substr(0, colon)), authz::name_of);
    if (role == authz::all_rights.end()) {
      return fail(Code::invalid,
                  place +
                      " is not a role: use invoke, observe, read, operate, deploy or admin, and "
                      "repeat the role for each pattern, as in 'deploy:Orders* deploy:Cart'");
    }
    const std::string_view pattern =
        colon == std::string_view::npos ? authz::all_services : word.substr(colon + 1);
    if (!is_service_pattern(pattern)) {
      return fail(Code::invalid,
                  place +
                      " needs the name of a service right after its colon, without a "
                      "key, a handler or quotes; * matches any text");
    }
    permissions.grant_role(*role, pattern);
  }
  return permissions;
}

bool limits_calls(const authz::Permissions& permissions) {
  const authz::Caller caller(&permissions);
  return caller.may_any(authz::Right::invoke) && !caller.may_all(authz::Right::invoke);
}

Result<void> for_each_line(std::string_view text,
                           const std::function<Result<void>(std::string_view)>& take) {
  const char line_end = text.contains('\n') ? '\n' : '\r';
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find(line_end));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (const Result<void> taken = take(line); !taken)
      return fail(Code::invalid, "line " + std::to_string(number) + ": " + taken.error().detail);
  }
  return {};
}

}  // namespace perdure::net
