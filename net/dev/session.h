// What `perdure dev` adds to a server in the same process: the commands behind --run, and a report
// of what happens. It changes the server only through the admin API.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "net/dev/registrar.h"
#include "net/dev/reporter.h"
#include "net/dev/supervisor.h"
#include "net/options.h"

namespace perdure::net::dev {

class Session {
 public:
  // Adapts the settings of `server`, which must end before the session does. The commands inherit
  // the state that the process has now. Precondition: it has one thread. Errors: invalid, failed.
  static Result<std::unique_ptr<Session>> create(Serve& server);

  // Starts the commands, once the server listens at these addresses. `stop_server` is called from
  // another thread if the session cannot go on.
  void start(const std::string& ingress, const std::string& admin,
             const std::function<void()>& stop_server);
  // Ends all commands. Returns why the session could not go on, if so.
  Result<void> stop();

 private:
  struct Service {
    std::string command, label, port;
    std::unique_ptr<Supervisor> supervisor;
  };

  void report_pauses(const client::ApiClient& admin, const std::stop_token& stop);

  std::string data_dir_;
  std::vector<Service> services_;
  std::optional<Reporter> reporter_;
  std::optional<Registrar> registrar_;
  std::mutex mutex_;
  Result<void> result_;  // under mutex_
  std::vector<std::jthread> threads_;
};

}  // namespace perdure::net::dev
