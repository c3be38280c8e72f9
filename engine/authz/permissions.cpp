#include "engine/authz/permissions.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/pattern.h"

namespace perdure::authz {

std::string_view name_of(Right right) {
  constexpr auto names =
      std::to_array<std::string_view>({"invoke", "observe", "read", "operate", "deploy", "admin"});
  return names.at(static_cast<std::size_t>(right));
}

void Permissions::grant_role(Right role, std::string_view pattern) {
  for (const Right right : all_rights) {
    if (right == role || role == Right::admin || (right == Right::observe && role != Right::invoke))
      grant(right, pattern);
  }
}

void Permissions::grant(Right right, std::string_view pattern) {
  CHECK(!pattern.empty() && !pattern.contains(' '));
  if (Caller(this).may(right, pattern)) return;
  std::vector<std::string>& patterns = patterns_.at(static_cast<std::size_t>(right));
  std::erase_if(patterns, [&](const std::string& own) { return matches_pattern(pattern, own); });
  patterns.emplace(std::ranges::lower_bound(patterns, pattern), pattern);
}

void Permissions::grant(const Permissions& other) {
  for (const Right right : all_rights) {
    for (const std::string& pattern : other.patterns(right)) grant(right, pattern);
  }
}

std::string Permissions::text() const {
  std::string text;
  for (const Right right : all_rights) {
    for (const std::string& pattern : patterns(right))
      text.append(text.empty() ? "" : " ").append(name_of(right)).append(":").append(pattern);
  }
  return text;
}

Permissions Permissions::from_text(std::string_view text) {
  Permissions permissions;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    const std::size_t colon = std::min(word.find(':'), word.size());
    const auto* const right = std::ranges::find(all_rights, word.substr(0, colon), name_of);
    if (right != all_rights.end() && colon + 1 < word.size())
      permissions.grant(*right, word.substr(colon + 1));
  }
  return permissions;
}

bool Caller::has(Right right, std::string_view service) const {
  return std::ranges::any_of(permissions_->patterns(right), [service](const std::string& pattern) {
    return matches_pattern(pattern, service);
  });
}

std::string missing_right(Right right, std::string_view service) {
  return "this request needs the role '" + std::string(name_of(right)) + "' for " +
         (service == all_services ? "all services" : "the service '" + std::string(service) + "'");
}

}  // namespace perdure::authz
