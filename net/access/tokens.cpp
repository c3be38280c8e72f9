#include "net/access/tokens.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <array>
#include <span>

#include "engine/wire/values.h"
#include "net/access/roles.h"

namespace perdure::net {
namespace {

// `words` are a name, roles and a token. No error quotes a word, as any may be a misplaced token.
Result<TokenHolder> holder_of(const std::vector<std::string>& words) {
  if (words.size() < 3) return fail(Code::invalid, "expected a name, roles and a token");
  TRY(permissions, permissions_of_roles(std::span(words).subspan(1, words.size() - 2)));
  TokenHolder holder{.name = words.front(), .roles = {}, .permissions = std::move(permissions)};
  for (const auto& [role, right] : {std::pair(Role::invoke, authz::Right::invoke),
                                    {Role::read, authz::Right::read},
                                    {Role::admin, authz::Right::admin}}) {
    if (authz::Caller(&holder.permissions).may_all(right)) holder.roles.push_back(role);
  }
  const std::string& token = words.back();
  if (token.contains('*') && permissions_of_roles({&token, 1}))
    return fail(Code::invalid, "the token is missing after the roles");
  if (token.size() < Tokens::token_bytes_min || token.size() > Tokens::token_bytes_max) {
    return fail(Code::invalid, "the token must have " + std::to_string(Tokens::token_bytes_min) +
                                   " to " + std::to_string(Tokens::token_bytes_max) +
                                   " characters; create one with 'openssl rand -hex 32'");
  }
  if (!std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) {
    return fail(Code::invalid, "the token must consist of printable ASCII characters");
  }
  return holder;
}

// A comment starts with a '#' at the beginning of a word.
std::vector<std::string> words_before_comment(std::string_view line) {
  std::vector<std::string> words = wire::list_value(line);
  words.erase(std::ranges::find_if(words, [](const auto& word) { return word.starts_with('#'); }),
              words.end());
  return words;
}

}  // namespace

std::string_view role_name(Role role) {
  if (role == Role::invoke) return "invoke";
  return role == Role::read ? "read" : "admin";
}

bool TokenHolder::has(Role role) const {
  return std::ranges::any_of(roles, [role](Role own) { return own == role || own == Role::admin; });
}

Result<Tokens> Tokens::parse(std::string_view text) {
  Tokens tokens;
  TRY_VOID(for_each_line(text, [&tokens](std::string_view line) -> Result<void> {
    const std::vector<std::string> words = words_before_comment(line);
    if (words.empty()) return {};
    TRY(holder, holder_of(words));
    const std::string& token = words.back();
    if (std::ranges::find(tokens.entries_, token, &Entry::padded) != tokens.entries_.end())
      return fail(Code::invalid, "an earlier line has the same token");
    if (tokens.entries_.size() == count_max)
      return fail(Code::invalid,
                  "a file may have at most " + std::to_string(count_max) + " tokens");
    if (net::limits_calls(holder.permissions)) tokens.limits_calls_ = true;
    tokens.entries_.push_back({.holder = std::move(holder), .size = token.size(), .padded = token});
    tokens.width_ = std::max(tokens.width_, token.size());
    return {};
  }));
  for (Entry& entry : tokens.entries_) entry.padded.resize(tokens.width_, '\0');
  return tokens;
}

const TokenHolder* Tokens::find(std::string_view presented) const {
  std::array<char, token_bytes_max> padded{};
  presented.copy(padded.data(), padded.size());
  const TokenHolder* found = nullptr;
  for (const Entry& entry : entries_) {
    const auto differs =
        static_cast<std::size_t>(::CRYPTO_memcmp(padded.data(), entry.padded.data(), width_));
    if ((differs | (entry.size ^ presented.size())) == 0) found = &entry.holder;
  }
  return found;
}

}  // namespace perdure::net
