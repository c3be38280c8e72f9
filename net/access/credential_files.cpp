#include "net/access/credential_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "engine/wire/time_text.h"

namespace perdure::net {
namespace {

constexpr Duration reload_interval = std::chrono::milliseconds(500);

std::string expiry_series(const std::string& port, std::string_view kind, WallTime time) {
  return fmt::format("perdure_certificate_expiry_timestamp_seconds{{port=\"{}\",kind=\"{}\"}} {}\n",
                     port, kind,
                     std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count());
}

}  // namespace

WallTime system_time() {
  return WallTime(
      std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now().time_since_epoch()));
}

Result<void> CredentialFiles::check_unexpired(const CertificateExpiry& expiry) {
  if (expiry.own > system_time()) return {};
  return fail(Code::invalid,
              "the certificate expired at " + wire::instant_text(expiry.own, 0, "Z"));
}

std::vector<std::string> CredentialFiles::warnings() const {
  std::vector<std::string> all;
  for (const Watched& watched : watched_) {
    if (!watched.expiry) continue;
    if (const Result<void> valid = check_unexpired(watched.expiry()); !valid)
      all.push_back("the " + watched.name.port + " port: " + valid.error().detail);
  }
  return all;
}

void CredentialFiles::poll(Watched& watched, Log& log) {
  const std::optional<Result<void>> reloaded = watched.poll();
  if (!reloaded) return;
  watched.has_failed = !*reloaded;
  const auto& [port, what] = watched.name;
  if (!*reloaded) {
    log.write(io::Level::error, system_time(), 0, "access.reload.failed",
              {{"port", port}, {"kept", what}, {"why", reloaded->error().detail}});
  } else if (log.wants(io::Level::info) && watched.describe) {
    log.write(io::Level::info, system_time(), 0, "access.reloaded",
              {{"port", port}, {"what", what}, {"now", watched.describe()}});
  } else if (log.wants(io::Level::info)) {
    log.write(io::Level::info, system_time(), 0, "access.reloaded",
              {{"port", port}, {"what", what}});
  }
}

std::jthread CredentialFiles::keep_reloading(Log& log) {
  if (watched_.empty()) return {};
  return std::jthread([this, &log](const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any timer;
    while (
        !timer.wait_for(lock, stop, reload_interval, [&stop] { return stop.stop_requested(); })) {
      for (Watched& watched : watched_) poll(watched, log);
      for (const auto& task : tasks_) task(log);
    }
  });
}

std::string CredentialFiles::metrics() const {
  std::string failures, expiries;
  for (const Watched& watched : watched_) {
    const auto& [port, what] = watched.name;
    failures += fmt::format("perdure_credential_reload_failed{{port=\"{}\",what=\"{}\"}} {}\n",
                            port, what, watched.has_failed ? 1 : 0);
    if (!watched.expiry) continue;
    const CertificateExpiry expiry = watched.expiry();
    expiries += expiry_series(port, "chain", expiry.chain);
    if (expiry.authorities.empty()) continue;
    // A CA file may keep an expired certificate beside its successor.
    const auto next = std::ranges::upper_bound(expiry.authorities, system_time());
    expiries += expiry_series(port, "ca",
                              next != expiry.authorities.end() ? *next : expiry.authorities.back());
  }
  const auto gauge = [](std::string_view name, std::string_view help, const std::string& series) {
    return series.empty()
               ? ""
               : fmt::format("# HELP {0} {1}\n# TYPE {0} gauge\n{2}", name, help, series);
  };
  return gauge(
             "perdure_credential_reload_failed",
             "1 if a credential's file has changed and is invalid, so that the old one is in use.",
             failures) +
         gauge("perdure_certificate_expiry_timestamp_seconds",
               "When the first certificate of a port's chain, or the next of its CAs, expires.",
               expiries);
}

}  // namespace perdure::net
