// Maps the claims of a JWT to roles. Their file has one rule in each line:
//
//     groups=orders                 deploy:Orders* operate:Orders*
//     realm_access.roles="On call"  operate read
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "engine/authz/permissions.h"
#include "engine/base/result.h"

namespace perdure::net {

// Some issuers let users enter any address, and then say that it is not verified.
bool trusts_email(const nlohmann::json& claims);

class ClaimRules {
 public:
  static constexpr std::size_t count_max = 1000;

  // Error: invalid, with the line's number.
  static Result<ClaimRules> parse(std::string_view text);

  // The roles of all rules that match.
  authz::Permissions permissions_for(const nlohmann::json& claims) const;
  bool limits_calls() const;  // in some rule

 private:
  struct Rule {
    std::string claim, value;  // `value` is a pattern
    authz::Permissions permissions;
  };

  std::vector<Rule> rules_;
};

}  // namespace perdure::net
