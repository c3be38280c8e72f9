// The bearer tokens of a port. Their file has one line for each:
//
//     # name    roles         token
//     checkout  invoke        3f9c0d...
//     grafana   read,invoke   b07a41...
//     ci        deploy:Cart*  5d12e8...
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/authz/permissions.h"
#include "engine/base/result.h"

namespace perdure::net {

// The first three roles. authz::Right has all.
enum class Role { invoke, read, admin };
std::string_view role_name(Role role);

struct TokenHolder {
  std::string name;
  std::vector<Role> roles;  // those that it has for all services
  authz::Permissions permissions = {};
  std::string subject = {};  // of a JWT

  bool has(Role role) const;
};

class Tokens {
 public:
  static constexpr std::size_t count_max = 1000;
  static constexpr std::size_t token_bytes_min = 16;
  static constexpr std::size_t token_bytes_max = 512;

  // Error: invalid, with the line's number but none of its text.
  static Result<Tokens> parse(std::string_view text);

  // Returns nullptr for an unknown token. The time that it takes depends on the number of tokens
  // and on the longest one, but not on how much of `presented` is right.
  const TokenHolder* find(std::string_view presented) const;
  bool empty() const { return entries_.empty(); }
  bool limits_calls() const { return limits_calls_; }  // for some token

 private:
  struct Entry {
    TokenHolder holder;
    std::size_t size = 0;
    std::string padded;  // with zeros to width_
  };

  std::vector<Entry> entries_;
  std::size_t width_ = 0;
  bool limits_calls_ = false;
};

}  // namespace perdure::net
