#include "net/access/issuer.h"

#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>

#include "engine/s3/round_trip.h"
#include "engine/wire/json.h"
#include "net/config/addresses.h"
#include "net/config/text_file.h"

namespace perdure::net {
namespace {

constexpr Duration key_refresh_interval = std::chrono::minutes(5);
constexpr Duration key_retry_interval = std::chrono::seconds(10);
// Tokens with made-up keys cause no more fetches than this.
constexpr Duration key_fetch_interval_min = std::chrono::seconds(1);
constexpr Duration key_fetch_timeout = std::chrono::seconds(10);
constexpr Duration key_wait_max = std::chrono::seconds(5);
constexpr Duration key_poll_interval = std::chrono::milliseconds(50);
constexpr std::size_t issuer_document_bytes_max = 256 << 10;

Result<std::string> get_from_issuer(io::World& world, const std::string& url, Instant deadline) {
  TRY(endpoint, s3::parse_url(url, "'" + s3::printable(url) + "'"));
  Result<s3::Reply> reply =
      s3::round_trip({world.clock, world.fibers, world.http, world.random, world.trace}, endpoint,
                     {.method = "GET",
                      .target = endpoint.path.empty() ? "/" : endpoint.path,
                      .headers = {{"accept", "application/json"}, {"user-agent", "perdure"}}},
                     "",
                     {.deadline = deadline,
                      .stall = key_fetch_timeout,
                      .reply_bytes_max = issuer_document_bytes_max});
  if (!reply) return fail(reply.error().code, "GET " + url + ": " + reply.error().detail);
  if (reply->status != 200)
    return fail(Code::failed, "GET " + url + ": status " + std::to_string(reply->status));
  return std::move(reply->body);
}

// Returns "" for anything but a string in a JSON object.
std::string text_in_document(const std::string& document, const char* name) {
  const auto json = wire::json_from_text<nlohmann::json>(document);
  return json && json->contains(name) && json->at(name).is_string()
             ? json->at(name).get<std::string>()
             : "";
}

Result<void> check_discovery(const std::string& discovery, const std::string& issuer) {
  const std::string named = text_in_document(discovery, "issuer");
  if (is_same_issuer(named, issuer)) return {};
  return fail(Code::invalid, named.empty() ? "its discovery document names no issuer"
                                           : "it calls itself '" + s3::printable(named) +
                                                 "'; set --oidc-issuer to that");
}

}  // namespace

Result<void> check_issuer_url(const std::string& url, const std::string& setting) {
  TRY(endpoint, s3::parse_url(url, setting));
  const std::string host = endpoint.host();
  if (endpoint.scheme == "https" ||
      is_local_address((host.contains(':') ? "[" + host + "]" : host) + ":80"))
    return {};
  return fail(Code::invalid,
              setting + " must start with https://, unless it leads to this machine");
}

Issuer::Issuer(OidcOptions options, std::string saved_path, VerifySignature verify)
    : options_(std::move(options)), saved_path_(std::move(saved_path)), verify_signature_(verify) {
  const std::string saved = read_small_file(saved_path_).value_or("");
  published_ = std::make_shared<const Published>(
      published_in(text_in_document(saved, "discovery"), text_in_document(saved, "key_set"))
          .value_or(Published()));
}

std::shared_ptr<const Issuer::Published> Issuer::published() const {
  const std::scoped_lock lock(mutex_);
  return published_;
}

Result<Issuer::Published> Issuer::published_in(std::string discovery, std::string key_set) const {
  TRY_VOID(check_discovery(discovery, options_.issuer));
  Result<std::vector<SigningKey>> keys = parse_key_set(key_set);
  if (!keys) return fail(Code::invalid, "its jwks_uri cannot be used: " + keys.error().detail);
  const auto endpoint = [&discovery](const char* name) {
    std::string url = text_in_document(discovery, name);
    return check_issuer_url(url, name) ? url : "";
  };
  Published published{.name = text_in_document(discovery, "issuer"),
                      .authorization_endpoint = endpoint("authorization_endpoint"),
                      .token_endpoint = endpoint("token_endpoint"),
                      .keys = *std::move(keys)};
  published.discovery = std::move(discovery);
  published.key_set = std::move(key_set);
  return published;
}

Result<Issuer::Published> Issuer::fetch(io::World& world) const {
  const Instant deadline = world.fibers.now() + key_fetch_timeout;
  const std::string& base = options_.issuer;
  TRY(discovery,
      get_from_issuer(world,
                      base + (base.ends_with('/') ? "" : "/") + ".well-known/openid-configuration",
                      deadline));
  TRY_VOID(check_discovery(discovery, base));
  const std::string keys_url = text_in_document(discovery, "jwks_uri");
  TRY_VOID(check_issuer_url(keys_url, "its jwks_uri"));
  TRY(key_set, get_from_issuer(world, keys_url, deadline));
  return published_in(std::move(discovery), std::move(key_set));
}

void Issuer::take(Result<Published> fetched, io::World& world) {
  const std::scoped_lock lock(mutex_);
  const std::string before = std::exchange(failure_, fetched ? "" : fetched.error().detail);
  if (!fetched) {
    if (failure_ == before) return;
    world.trace.event(
        io::Level::warn, "oidc.fetch.failed",
        {{"issuer", options_.issuer}, {"kept_keys", published_->keys.size()}, {"why", failure_}});
    return;
  }
  const bool has_changed =
      fetched->key_set != published_->key_set || fetched->discovery != published_->discovery;
  if (has_changed || !before.empty()) {
    world.trace.event(io::Level::info, "oidc.keys",
                      {{"issuer", options_.issuer}, {"keys", fetched->keys.size()}});
  }
  if (!has_changed) return;
  published_ = std::make_shared<const Published>(*std::move(fetched));
  ++version_;
}

void Issuer::keep_fetching(io::World& world) {
  io::Fibers& fibers = world.fibers;
  while (true) {
    const Instant began = fibers.now();
    is_wanted_ = false;
    ++fetches_begun_;
    Result<Published> fetched = fetch(world);
    if (!fetched && fetched.error().code == Code::cancelled) return;
    const Instant due = began + (fetched ? key_refresh_interval : key_retry_interval);
    take(std::move(fetched), world);
    ++fetches_ended_;
    do {
      if (!fibers.sleep_until(fibers.now() + key_poll_interval)) return;
    } while (fibers.now() < (is_wanted_ ? began + key_fetch_interval_min : due));
  }
}

Result<void> Issuer::await_fetch(io::Fibers& fibers) {
  const std::uint64_t wanted = fetches_begun_ + 1, known = version();
  const Instant deadline = fibers.now() + key_wait_max;
  while (fetches_ended_ < wanted) {
    if (fetches_begun_ < wanted) is_wanted_ = true;
    if (fibers.now() >= deadline)
      return version() != known ? Result<void>() : fail(Code::failed, "it does not respond");
    TRY_VOID(fibers.sleep_until(fibers.now() + key_poll_interval));
  }
  const std::scoped_lock lock(mutex_);
  return failure_.empty() ? Result<void>() : fail(Code::failed, failure_);
}

// The file is a cache, so it is not synced. A damaged one is ignored.
Result<void> Issuer::save() {
  const std::uint64_t current = version();
  if (!may_save_ || current == saved_version_) return {};
  saved_version_ = current;
  const std::shared_ptr<const Published> known = published();
  const std::string temporary = saved_path_ + ".new";
  std::ofstream file(temporary);
  file << nlohmann::json{{"discovery", known->discovery}, {"key_set", known->key_set}}.dump(
      -1, ' ', false, nlohmann::json::error_handler_t::replace);
  file.close();
  if (file && std::rename(temporary.c_str(), saved_path_.c_str()) == 0) return {};
  return fail(Code::failed, "cannot write '" + saved_path_ + "'");
}

std::string Issuer::metrics() const {
  const std::scoped_lock lock(mutex_);
  return "# HELP perdure_oidc_fetch_failing 1 if the last request for the issuer's keys failed.\n"
         "# TYPE perdure_oidc_fetch_failing gauge\nperdure_oidc_fetch_failing " +
         std::string(failure_.empty() ? "0\n" : "1\n");
}

}  // namespace perdure::net
