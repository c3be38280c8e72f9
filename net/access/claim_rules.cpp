#include "net/access/claim_rules.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/base/pattern.h"
#include "engine/wire/values.h"
#include "net/access/roles.h"

namespace perdure::net {
namespace {

void skip_blanks(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r"), text.size()));
}

// Removes the text up to one of the `ends` from `line`. Quotes keep blanks in it.
Result<std::string> take_word(std::string_view& line, std::string_view ends) {
  skip_blanks(line);
  if (!line.starts_with('"') && !line.starts_with('\'')) {
    const std::string_view word = line.substr(0, line.find_first_of(ends));
    line.remove_prefix(word.size());
    return std::string(word);
  }
  const std::size_t close = line.find(line.front(), 1);
  if (close == std::string_view::npos) return fail(Code::invalid, "a quote is not closed");
  std::string word(line.substr(1, close - 1));
  line.remove_prefix(close + 1);
  return word;
}

// A name with dots is that of a claim, or else a path through objects.
const nlohmann::json* find_claim(const nlohmann::json& claims, const std::string& name) {
  if (const auto found = claims.find(name); found != claims.end()) return &*found;
  const nlohmann::json* at = &claims;
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find('.', begin), name.size());
    const auto found = at->find(name.substr(begin, end - begin));
    if (found == at->end()) return nullptr;
    at = &*found;
    begin = end + 1;
  }
  return at;
}

std::string with_lower_domain(std::string address) {
  for (std::size_t at = std::min(address.rfind('@'), address.size()); at < address.size(); ++at) {
    if (address[at] >= 'A' && address[at] <= 'Z')
      address[at] = static_cast<char>(address[at] - 'A' + 'a');
  }
  return address;
}

std::vector<std::string> values_of_claim(const nlohmann::json& claims, const std::string& name) {
  const nlohmann::json* const claim = find_claim(claims, name);
  if (claim == nullptr || (name == "email" && !trusts_email(claims))) return {};
  if (name == "email" && claim->is_string()) return {with_lower_domain(claim->get<std::string>())};
  if (claim->is_string() && (name == "scope" || name == "scp"))
    return wire::list_value(claim->get_ref<const std::string&>());
  std::vector<std::string> values;
  if (claim->is_object()) return values;
  for (const nlohmann::json& value : *claim) {  // A single value iterates as itself.
    if (value.is_string()) values.push_back(value.get<std::string>());
    if (value.is_boolean() || value.is_number_integer()) values.push_back(value.dump());
  }
  return values;
}

}  // namespace

bool trusts_email(const nlohmann::json& claims) {
  const nlohmann::json verified = claims.value("email_verified", nlohmann::json(true));
  return verified == true || verified == "true";
}

Result<ClaimRules> ClaimRules::parse(std::string_view text) {
  ClaimRules parsed;
  TRY_VOID(for_each_line(text, [&parsed](std::string_view line) -> Result<void> {
    skip_blanks(line);
    if (line.empty() || line.starts_with('#')) return {};
    TRY(claim, take_word(line, "= \t"));
    skip_blanks(line);
    const bool has_equals = line.starts_with('=');
    line.remove_prefix(has_equals ? 1 : 0);
    TRY(value, take_word(line, " \t"));
    const std::vector<std::string> roles = wire::list_value(line.substr(0, line.find('#')));
    if (claim.empty() || !has_equals || value.empty() || roles.empty())
      return fail(Code::invalid, "expected CLAIM=VALUE and roles, as in 'groups=ops operate read'");
    TRY(permissions, permissions_of_roles(roles));
    if (parsed.rules_.size() == count_max)
      return fail(Code::invalid, "a file may have at most " + std::to_string(count_max) + " rules");
    if (claim == "email") value = with_lower_domain(value);
    parsed.rules_.push_back({std::move(claim), std::move(value), std::move(permissions)});
    return {};
  }));
  std::ranges::stable_sort(parsed.rules_, {}, &Rule::claim);
  return parsed;
}

authz::Permissions ClaimRules::permissions_for(const nlohmann::json& claims) const {
  authz::Permissions permissions;
  std::vector<std::string> values;
  for (std::size_t i = 0; i < rules_.size(); ++i) {
    const Rule& rule = rules_[i];
    if (i == 0 || rule.claim != rules_[i - 1].claim) values = values_of_claim(claims, rule.claim);
    if (std::ranges::any_of(values,
                            [&](const auto& each) { return matches_pattern(rule.value, each); }))
      permissions.grant(rule.permissions);
  }
  return permissions;
}

bool ClaimRules::limits_calls() const {
  return std::ranges::any_of(rules_, net::limits_calls, &Rule::permissions);
}

}  // namespace perdure::net
