// Follows the command behind one --run, and keeps its endpoints registered.
//
// A reload shows as a listening socket that closes in one of the command's processes. That covers
// a watcher that restarts the program (node --watch), and one that keeps the socket and replaces
// its workers (uvicorn --reload). Code that is replaced inside a process shows as a new manifest
// after an edit.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "net/dev/node_watch.h"
#include "net/dev/registrar.h"
#include "net/dev/supervisor.h"
#include "net/processes/proc.h"

namespace perdure::net::dev {

class CommandWatcher {
 public:
  struct Needs {
    std::string command, label;
    std::vector<std::string> variables;
    Supervisor& supervisor;
    Registrar& registrar;
    Reporter& reporter;
  };
  explicit CommandWatcher(Needs needs) : needs_(std::move(needs)) {}

  // Starts the command, and blocks until `stop`. It ends one outage of the reporter when the first
  // start has succeeded or failed. Error: invalid, if the shell cannot run the command at all.
  Result<void> run(const std::stop_token& stop);

 private:
  using Clock = std::chrono::steady_clock;

  struct Port {
    std::vector<ListeningSocket> sockets;
    std::optional<Endpoint> registered;
    // The last one before the port opened. A worker may still respond after a later edit, until its
    // reloader notices that.
    Edit loaded_edit;
    Clock::time_point next_probe;
    int failed_probes = 0;
    std::string last_error;  // of a registration, which is printed once
  };

  void start_command();
  Result<void> note_exit(int status);
  void note_edits();
  void update_ports();
  bool await_old_workers();
  void probe_port(Port& port, const std::stop_token& stop);
  void report_if_unavailable();
  void end_first_start();
  bool is_serving() const;

  const Needs needs_;
  std::map<std::uint16_t, Port> ports_;
  std::set<std::uint16_t> service_ports_;           // all that have ever been registered
  std::map<pid_t, Clock::time_point> old_workers_;  // with the end of their grace period
  bool is_running_ = false, is_first_start_ = true;
  Edit edit_at_start_, last_edit_;
  NodeWatch node_watch_;
  Clock::time_point next_port_scan_, next_file_scan_;
  Clock::time_point report_at_;  // if the command serves nothing by then
  std::string probe_problem_;
};

}  // namespace perdure::net::dev
