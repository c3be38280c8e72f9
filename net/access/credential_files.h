// The files of a server's credentials. One thread reloads each of them when it changes.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "net/access/reloadable.h"
#include "net/tls/credentials.h"
#include "net/trace/trace.h"

namespace perdure::net {

class CredentialFiles {
 public:
  // Names a credential in the log and in the metrics.
  struct Name {
    std::string port, what;
  };

  // Loads the value, which lives as long as this object. `describe` gives a note for the log line
  // of a reload. Errors: those of `load`.
  template <class T>
  Result<const Reloadable<T>*> watch(Name name, std::vector<std::string> paths,
                                     typename Reloadable<T>::Load load,
                                     std::function<std::string(const T&)> describe = {}) {
    if constexpr (requires(const T& loaded) { loaded.expiry(); })
      load = unless_expired<T>(std::move(load));
    TRY(made, Reloadable<T>::make(std::move(paths), std::move(load)));
    const std::shared_ptr<Reloadable<T>> value = std::move(made);
    Watched& watched = watched_.emplace_back();
    watched.name = std::move(name);
    watched.poll = [value] { return value->poll(); };
    if (describe) watched.describe = [value, describe] { return describe(*value->current()); };
    if constexpr (requires(const T& loaded) { loaded.expiry(); })
      watched.expiry = [value] { return value->current()->expiry(); };
    return value.get();
  }
  // Makes the thread call `task` twice a second.
  void also_run(std::function<void(Log&)> task) { tasks_.push_back(std::move(task)); }

  // Reloads until the returned thread is destroyed. Nothing may be added afterwards.
  std::jthread keep_reloading(Log& log);
  std::string metrics() const;                // for Prometheus; any thread may call it
  std::vector<std::string> warnings() const;  // about expired certificates

 private:
  struct Watched {
    Name name;
    std::function<std::optional<Result<void>>()> poll;
    std::function<std::string()> describe;
    std::function<CertificateExpiry()> expiry;
    std::atomic<bool> has_failed = false;
  };

  // A server may start with an expired certificate, but does not give up another one for it.
  template <class T>
  static typename Reloadable<T>::Load unless_expired(typename Reloadable<T>::Load load) {
    return [load = std::move(load), is_first = true]() mutable -> Result<std::shared_ptr<const T>> {
      TRY(loaded, load());
      if (!std::exchange(is_first, false)) TRY_VOID(check_unexpired(loaded->expiry()));
      return loaded;
    };
  }
  static Result<void> check_unexpired(const CertificateExpiry& expiry);
  static void poll(Watched& watched, Log& log);

  std::deque<Watched> watched_;
  std::vector<std::function<void(Log&)>> tasks_;
};

WallTime system_time();

}  // namespace perdure::net
