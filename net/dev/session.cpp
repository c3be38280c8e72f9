#include "net/dev/session.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "engine/base/bytes.h"
#include "engine/build_info/build_info.h"
#include "engine/wire/time_text.h"
#include "net/client/text.h"
#include "net/config/environment.h"
#include "net/dev/command_watcher.h"
#include "net/processes/free_port.h"

namespace perdure::net::dev {
namespace {

constexpr std::size_t commands_max = 32;
constexpr std::chrono::milliseconds pause_poll_interval{250};

// "node" for "cd app && DEBUG=1 /usr/bin/node app.ts".
std::string program_of(std::string command) {
  std::ranges::replace(command, '&', ';');
  std::istringstream statements(command);
  for (std::string statement; std::getline(statements, statement, ';');) {
    std::istringstream words(statement);
    for (std::string word; words >> word && word != "cd" && word != "." && word != "export";) {
      if (!word.contains('=') && word != "exec" && word != "env")
        return client::one_line(word.substr(word.rfind('/') + 1), 20);
    }
  }
  return "sh";
}

Result<void> check_for_development(const Serve& server) {
  for (const char* const setting :
       {"admin-tokens-file", "admin-tls-cert", "ingress-tls-cert", "join", "roles", "rejoin"}) {
    const auto given = server.origins.find(setting);
    if (given == server.origins.end()) continue;
    return fail(Code::invalid, given->second +
                                   " needs 'perdure serve': 'perdure dev' runs a single server, "
                                   "without TLS or admin tokens");
  }
  if (server.dev_commands->size() > commands_max)
    return fail(Code::invalid, "--run may be given at most 32 times");
  for (const std::string& command : *server.dev_commands) {
    if (command.find_first_not_of(" \t\r\n") == std::string::npos)
      return fail(Code::invalid, "--run needs a command, but its value is empty");
  }
  return {};
}

// Inside the project, every write of the server would make some file watchers reload the service.
Result<std::string> default_data_dir() {
  namespace fs = std::filesystem;
  fs::path state = environment_value("XDG_STATE_HOME");
  if (!state.is_absolute()) state = fs::path(environment_value("HOME")) / ".local/state";
  std::error_code error;
  const fs::path project = fs::current_path(error);
  if (!error) fs::create_directories(state / "perdure", error);
  if (error) {
    return fail(Code::failed,
                fmt::format("cannot create a data directory in {}: {}; give --data-dir",
                            state.string(), error.message()));
  }
  return fmt::format("{}/perdure/dev-{:016x}", state.string(), hash64(project.string()));
}

void bypass_proxy_on_loopback(std::string& no_proxy) {
  for (const char* const variable : {"no_proxy", "NO_PROXY"}) {
    if (no_proxy.empty()) no_proxy = environment_value(variable);
  }
  if (no_proxy != "*") no_proxy += ",localhost,127.0.0.0/8,::1";
}

}  // namespace

Result<std::unique_ptr<Session>> Session::create(Serve& server) {
  TRY_VOID(check_for_development(server));
  if (!server.origins.contains("data-dir")) {
    TRY(directory, default_data_dir());
    server.settings.process.data_dir = std::move(directory);
  }
  auto session = std::make_unique<Session>();
  const std::vector<std::string>& commands = *server.dev_commands;
  for (const std::string& command : commands) {
    Service service{.command = command, .label = program_of(command)};
    if (std::ranges::count(commands, service.label, program_of) > 1)
      service.label += "#" + std::to_string(session->services_.size() + 1);
    if (session->services_.empty()) service.port = environment_value("PORT");
    if (service.port.empty()) {
      TRY(port, free_port());
      service.port = std::to_string(port);
    }
    TRY(supervisor, Supervisor::create(command, service.label));
    service.supervisor = std::move(supervisor);
    session->services_.push_back(std::move(service));
  }
  Reporter& reporter = session->reporter_.emplace(STDOUT_FILENO);
  for (std::size_t i = 0; i < commands.size(); ++i) reporter.begin_outage();
  Settings& settings = server.settings;
  session->data_dir_ = settings.process.data_dir;
  settings.process.log.intercept = std::bind_front(&Reporter::take_event, &reporter);
  if (!server.origins.contains("log-level")) settings.process.log.level = io::Level::warn;
  bypass_proxy_on_loopback(settings.no_proxy);
  return session;
}

void Session::start(const std::string& ingress, const std::string& admin,
                    const std::function<void()>& stop_server) {
  const client::ApiClient api = client::ApiClient::at(admin).value();
  const std::string ingress_url = client::ApiClient::at(ingress).value().name();
  reporter_->report("ready",
                    fmt::format("Perdure {} at {}, with its data in {}", build_info().version,
                                ingress_url, std::filesystem::absolute(data_dir_).string()));
  reporter_->report("console", api.name() + "/ui/");
  registrar_.emplace(api, *reporter_);
  threads_.emplace_back([this, api](const std::stop_token& stop) { report_pauses(api, stop); });
  for (const Service& service : services_) {
    const CommandWatcher::Needs needs{
        .command = service.command,
        .label = service.label,
        // Python would hold back what it prints to a pipe.
        .variables = {"PORT=" + service.port, "RESTATE_INGRESS_URL=" + ingress_url,
                      "RESTATE_ADMIN_URL=" + api.name(), "PYTHONUNBUFFERED=1"},
        .supervisor = *service.supervisor,
        .registrar = *registrar_,
        .reporter = *reporter_};
    threads_.emplace_back([this, needs, stop_server](const std::stop_token& stop) {
      Result<void> watched = CommandWatcher(needs).run(stop);
      if (watched) return;
      const std::scoped_lock lock(mutex_);
      result_ = std::move(watched);
      stop_server();
    });
  }
}

Result<void> Session::stop() {
  reporter_->begin_outage();
  for (std::jthread& thread : threads_) thread.request_stop();
  // A thread may be waiting for a service's response, so the services end first.
  for (const Service& service : services_) service.supervisor->stop();
  threads_.clear();
  services_.clear();
  return result_;
}

// The table has every pause, whether a failure or an operator has caused it.
void Session::report_pauses(const client::ApiClient& admin, const std::stop_token& stop) {
  WallTime since;
  std::set<std::string> reported;  // The ids and times of the last result.
  for (; !stop.stop_requested(); std::this_thread::sleep_for(pause_poll_interval)) {
    const auto asked_at =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    const auto rows = admin.rows(
        "SELECT id, target, modified_at, last_failure FROM sys_invocation WHERE status = 'paused' "
        "AND modified_at > " +
        client::sql_literal(wire::instant_text(since, 3, "Z")) +
        " ORDER BY modified_at DESC LIMIT 10000");
    if (!rows) continue;
    std::set<std::string> paused;
    for (const nlohmann::json& row : *rows) {
      const std::string id = client::member_text(row, "id");
      const std::string& pause = *paused.insert(id + client::member_text(row, "modified_at")).first;
      if (reported.contains(pause)) continue;
      reporter_->report_invocation("paused", client::member_text(row, "target"), id,
                                   client::member_text(row, "last_failure"));
    }
    reported = std::move(paused);
    since = asked_at - std::chrono::seconds(30);  // A pause gets its time before it is stored.
  }
}

}  // namespace perdure::net::dev
