// `perdure health`: the health check of a container, whose image has no shell and no HTTP client.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "net/config/environment.h"
#include "net/config/sources.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"
#include "net/verbs/verbs.h"

namespace perdure::net {
namespace {

constexpr Duration health_check_timeout = std::chrono::seconds(4);

struct HealthCheck {
  GivenValues flags;
  bool live = false;
};

// A server that listens on all interfaces is reached through the loopback interface.
std::string address_to_check(const std::string& listen_address) {
  const std::size_t colon = listen_address.rfind(':');
  const std::string host = listen_address.substr(0, colon);
  if (host.empty() || host == "0.0.0.0") return "127.0.0.1" + listen_address.substr(colon);
  if (host == "[::]") return "[::1]" + listen_address.substr(colon);
  return listen_address;
}

int check_health(const HealthCheck& check) {
  const std::vector<std::string> environment = process_environment();
  const Result<Serve> server = resolve_settings(check.flags, environment);
  if (!server) return complain(server.error().detail, 64);
  const auto credentials = Credentials::load(server->settings.tls);
  if (!credentials) return complain(credentials.error().detail, 64);

  const std::string address = address_to_check(server->settings.node.node_address);
  const std::string state = check.live ? "live" : "ready";
  const Result<Answer> answer = call(address, {.method = "GET", .target = "/health/" + state}, "",
                                     health_check_timeout, *credentials);
  // Container engines define only the exit codes 0 and 1 for a health check.
  if (!answer) return complain("no response from " + address + ": " + answer.error().detail, 1);
  if (answer->status != 200) {
    return complain(address + " is not " + state + ": " + reasons_of_probe(*answer), 1);
  }
  std::puts(state.c_str());
  return 0;
}

}  // namespace

void add_health(CLI::App& app, const Chosen& chosen) {
  CLI::App* const command =
      app.add_subcommand("health", "Check that a server is ready, as a container's health check.");
  set_help(command,
           "It exits with 0 if the server is ready, and otherwise prints the reason and exits with "
           "1. It takes the node address and the TLS files from the same environment variables and "
           "file as 'perdure serve'.",
           {"perdure health", "perdure health --live --config /etc/perdure/perdure.toml"});
  const auto check = std::make_shared<HealthCheck>();
  const auto add_setting = [&](const std::string& name, const char* value, const char* doc) {
    const auto keep = [check, name](const std::string& text) {
      check->flags[name] = {.origin = "--" + name, .text = text};
    };
    command->add_option_function<std::string>("--" + name, keep, doc)->type_name(value);
  };
  command->add_flag("--ready")->description(
      "Fail unless the server can serve requests. This is the default.");
  command->add_flag("--live", check->live, "Fail only for problems that a restart may cure.")
      ->excludes("--ready");
  add_setting("config", "FILE", "The server's TOML file.");
  add_setting("node", "HOST:PORT", "The server's node address. Default: 127.0.0.1:5122.");
  add_setting("tls-cert", "FILE", "PEM file with a client certificate, if the nodes use TLS.");
  add_setting("tls-key", "FILE", "PEM file with the private key for --tls-cert.");
  add_setting("tls-ca", "FILE", "PEM file with the cluster's CA certificate.");
  command->callback([chosen, check] { chosen([check] { return check_health(*check); }); });
}

}  // namespace perdure::net
