#include "net/dev/command_watcher.h"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <thread>

#include "net/client/text.h"
#include "net/dev/source_files.h"

namespace perdure::net::dev {
namespace {

constexpr std::chrono::milliseconds poll_interval{100};
constexpr std::chrono::seconds scan_interval{1};
constexpr std::chrono::seconds usual_start_time{5};
constexpr std::chrono::seconds old_worker_grace{2};
constexpr int probe_doublings_max = 10;

}  // namespace

Result<void> CommandWatcher::run(const std::stop_token& stop) {
  start_command();
  for (; !stop.stop_requested(); std::this_thread::sleep_for(poll_interval)) {
    if (const std::optional<int> status = needs_.supervisor.take_exit_status())
      TRY_VOID(note_exit(*status));
    note_edits();
    update_ports();
    if (node_watch_.has_missed_edit()) start_command();
    if (await_old_workers()) continue;
    for (auto& [number, port] : ports_) {
      if (Clock::now() >= port.next_probe && !stop.stop_requested()) probe_port(port, stop);
    }
    if (!stop.stop_requested()) report_if_unavailable();
  }
  return {};
}

void CommandWatcher::start_command() {
  edit_at_start_ = last_edit_ = last_edit(needs_.command);
  needs_.reporter.report("starting", needs_.label + ": " + client::one_line(needs_.command));
  needs_.supervisor.start(needs_.variables);
  is_running_ = true;
  report_at_ = Clock::now() + usual_start_time;
}

Result<void> CommandWatcher::note_exit(int status) {
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  if (is_first_start_ && (code == 126 || code == 127)) {
    return fail(Code::invalid, fmt::format("--run '{}': a program was {}", needs_.command,
                                           code == 127 ? "not found" : "not executable"));
  }
  needs_.reporter.report(
      "exited", fmt::format("{}: with code {}; it starts again when you save a source file",
                            needs_.label, code));
  is_running_ = false;
  report_at_ = Clock::time_point::max();
  end_first_start();
  return {};
}

void CommandWatcher::note_edits() {
  if (Clock::now() < next_file_scan_) return;
  const Edit edit = last_edit(needs_.command);
  next_file_scan_ = Clock::now() + scan_interval;
  // An edit while the command ran also counts: it may have come after the code was loaded.
  if (!is_running_ && edit != edit_at_start_) return start_command();
  if (std::exchange(last_edit_, edit) == edit) return;
  node_watch_.note_edit(edit);
  for (auto& [number, port] : ports_)
    port.next_probe = std::min(port.next_probe, Clock::now() + scan_interval);
}

void CommandWatcher::update_ports() {
  std::erase_if(ports_, [this](const auto& entry) {
    const Port& port = entry.second;
    if (std::ranges::all_of(port.sockets, &ListeningSocket::is_open)) return false;
    if (port.registered) needs_.registrar.release(port.registered->uri);
    if (!service_ports_.contains(entry.first)) return true;
    if (last_edit(needs_.command) == port.loaded_edit) return true;
    for (const ListeningSocket& socket : port.sockets) {
      if (!socket.is_open()) old_workers_.emplace(socket.pid, Clock::now() + old_worker_grace);
    }
    return true;
  });
  const bool is_starting = !is_serving() && report_at_ != Clock::time_point::max();
  if (!is_running_ || (!is_starting && Clock::now() < next_port_scan_)) return;
  next_port_scan_ = Clock::now() + scan_interval;
  const std::vector<pid_t> processes = descendants_of(needs_.supervisor.pid());
  node_watch_.find_among(processes);
  for (ListeningSocket& socket : listening_sockets_of(processes)) {
    Port& port = ports_[socket.port];
    // A process that a handler forks may have the socket too, and its end is no reload.
    if (port.registered || std::ranges::count(port.sockets, socket) > 0) continue;
    if (port.sockets.empty()) port.loaded_edit = last_edit(needs_.command);
    port.sockets.push_back(std::move(socket));
    port.next_probe = Clock::now();
  }
}

// A worker that has stopped listening after an edit may wait for its open connections, which can
// take hours, while its reloader waits for it. Returns whether one is left.
bool CommandWatcher::await_old_workers() {
  std::erase_if(old_workers_, [](const auto& worker) {
    const auto& [pid, grace_ends] = worker;
    if (arguments_of(pid).empty()) return true;  // It has ended.
    if (Clock::now() < grace_ends) return false;
    if (listening_sockets_of({pid}).empty()) ::kill(pid, SIGKILL);
    return true;
  });
  return !old_workers_.empty();
}

void CommandWatcher::probe_port(Port& port, const std::stop_token& stop) {
  const Result<Endpoint> endpoint = probe(port.sockets.front().address);
  const auto is_current = [&] {
    return !stop.stop_requested() && std::ranges::all_of(port.sockets, &ListeningSocket::is_open);
  };
  if (!is_current()) return;
  // Other workers keep their socket while they wait like that.
  if (port.registered && !endpoint && endpoint.error().code == Code::timed_out) {
    needs_.registrar.release(std::exchange(port.registered, std::nullopt)->uri);
    return start_command();
  }
  Result<void> added;
  if (endpoint && *endpoint != port.registered) {
    // The worker that has responded may have started during the probe.
    for (ListeningSocket& socket : listening_sockets_of(descendants_of(needs_.supervisor.pid()))) {
      if (socket.port == port.sockets.front().port && std::ranges::count(port.sockets, socket) == 0)
        port.sockets.push_back(std::move(socket));
    }
    added = needs_.registrar.add(*endpoint, needs_.label);
  }
  if (endpoint && added) {
    service_ports_.insert(port.sockets.front().port);
    port = {.sockets = port.sockets,
            .registered = *endpoint,
            .loaded_edit = port.loaded_edit,
            .next_probe = Clock::time_point::max()};
    return end_first_start();
  }
  probe_problem_ = endpoint ? "the server has refused it" : endpoint.error().detail;
  if (!added && is_current() && port.last_error != added.error().detail) {
    port.last_error = added.error().detail;
    needs_.reporter.report("error", fmt::format("{}: cannot register {}: {}", needs_.label,
                                                endpoint->uri, client::one_line(port.last_error)));
  }
  // The port may be a debugger's or a web server's, which should not get requests all the time.
  const bool may_be_starting =
      !endpoint && endpoint.error().code == Code::timed_out && !is_serving();
  if (!may_be_starting) port.failed_probes = std::min(port.failed_probes + 1, probe_doublings_max);
  port.next_probe = Clock::now() + poll_interval * (1 << port.failed_probes);
}

void CommandWatcher::report_if_unavailable() {
  if (is_serving()) report_at_ = Clock::now() + usual_start_time;
  if (Clock::now() < report_at_) return;
  report_at_ = Clock::time_point::max();
  needs_.reporter.report(
      "waiting",
      needs_.label + ": no endpoint yet: " +
          (ports_.empty() || probe_problem_.empty() ? "it serves no TCP port" : probe_problem_));
  end_first_start();
}

void CommandWatcher::end_first_start() {
  if (std::exchange(is_first_start_, false)) needs_.reporter.end_outage();
}

bool CommandWatcher::is_serving() const {
  return std::ranges::any_of(ports_,
                             [](const auto& entry) { return entry.second.registered.has_value(); });
}

}  // namespace perdure::net::dev
