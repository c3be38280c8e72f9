#include "net/access/jwt_reader.h"

#include <nlohmann/json.hpp>

namespace perdure::net {
namespace {

constexpr std::size_t cached_jwt_bytes_max = 2 << 20;
constexpr std::size_t jwt_entry_bytes = 512;  // beside its texts
constexpr std::size_t holder_name_bytes_max = 256;

std::string first_text_claim(const nlohmann::json& claims,
                             std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    const auto found = claims.find(name);
    if (name == std::string_view("email") && !trusts_email(claims)) continue;
    if (found != claims.end() && found->is_string() &&
        !found->get_ref<const std::string&>().empty())
      return found->get<std::string>().substr(0, holder_name_bytes_max);
  }
  return "-";
}

}  // namespace

void JwtReader::follow_changes() {
  const std::uint64_t version = issuer_.version();
  if (version == issuer_version_ && rules_.get() == cached_rules_) return;
  issuer_version_ = version;
  cached_rules_ = rules_.get();
  cache_.clear();
  cached_bytes_ = 0;
}

bool JwtReader::limits_calls() { return rules_.get()->limits_calls(); }

JwtReader::Holder JwtReader::cached(std::string_view token) {
  follow_changes();
  const auto found = cache_.find(token);
  return found != cache_.end() && clock_.wall() < found->second.until ? found->second.holder
                                                                      : nullptr;
}

Result<JwtReader::Holder> JwtReader::check(std::string_view token) {
  follow_changes();
  const std::shared_ptr<const Issuer::Published> published = issuer_.published();
  TRY(claims, check_jwt(token, {.issuer = issuer_.options().issuer,
                                .audiences = audiences_,
                                .keys = published->keys,
                                .verify_signature = issuer_.verify_signature(),
                                .now = clock_.wall()}));
  auto holder = std::make_shared<const TokenHolder>(TokenHolder{
      .name = first_text_claim(claims, {"preferred_username", "email", "sub", "client_id"}),
      .roles = {},
      .permissions = cached_rules_->permissions_for(claims),
      .subject = first_text_claim(claims, {"sub"})});
  cached_bytes_ += token.size() + (2 * holder->permissions.text().size()) + jwt_entry_bytes;
  if (cached_bytes_ > cached_jwt_bytes_max) {
    cache_.clear();
    cached_bytes_ = 0;
  }
  cache_.insert_or_assign(std::string(token), Entry{holder, accepted_until(claims)});
  return holder;
}

Result<JwtReader::Holder> JwtReader::read(std::string_view token) {
  const auto check_on_large_stack = [&] {
    Result<Holder> checked;
    io::Group checking(fibers_);
    checking.start("jwt.check", [&] { checked = check(token); }, io::Stack::large);
    checking.join();
    return checked;
  };
  Result<Holder> holder = check_on_large_stack();
  if (holder || holder.error().code != Code::not_found) return holder;
  if (const Result<void> fetched = issuer_.await_fetch(fibers_); !fetched) {
    return fail(Code::retry_later,
                "no known key has signed the token, and the issuer's keys cannot be fetched: " +
                    fetched.error().detail);
  }
  holder = check_on_large_stack();
  if (!holder) holder.error().code = Code::invalid;
  return holder;
}

}  // namespace perdure::net
