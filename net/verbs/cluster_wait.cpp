// `perdure cluster wait-safe`
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "engine/wire/time_text.h"
#include "engine/wire/values.h"
#include "net/verbs/cluster.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

constexpr std::chrono::milliseconds safety_poll_interval(500);

int wait_until_safe(const ToldOfCluster& told, const std::string& timeout_text) {
  const auto timeout = wire::duration_value(timeout_text);
  if (!timeout) return complain("--timeout: " + timeout.error().detail, 64);
  const auto began = std::chrono::steady_clock::now();
  std::string shown;
  while (true) {
    const auto answer = ask_probe({.node = told.node,
                                   .tls = told.tls,
                                   .request = {.method = "GET", .target = "/cluster/safe"},
                                   .secret_file = told.secret_file});
    if (!answer) return answer.error();
    const auto waited = std::chrono::steady_clock::now() - began;
    const bool is_late = std::chrono::floor<std::chrono::milliseconds>(waited) >= *timeout;
    if (told.json && (answer->status == 200 || is_late)) std::fputs(answer->body.c_str(), stdout);
    if (answer->status == 200) {
      if (!told.json) std::puts("safe to lose any one node");
      return 0;
    }
    const std::string reasons = reasons_of_probe(*answer);
    if (is_late) return complain("it is not safe to lose a node: " + reasons, refused);
    if (std::exchange(shown, reasons) != reasons) complain("waiting: " + reasons, 0);
    std::this_thread::sleep_for(safety_poll_interval);
  }
}

}  // namespace

void add_cluster_wait(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  CLI::App* const command =
      cluster_verb(cluster, "wait-safe", "Wait until it is safe to lose any one node.", told);
  set_help(command,
           "It is safe when all nodes are up, and the loss of any one would neither lose data nor "
           "stop writes. Run it between the replacements of two disks, against a node with the "
           "metadata role. The exit code is 1 after the timeout.",
           {"perdure cluster wait-safe --timeout 30m"});
  const auto timeout = std::make_shared<std::string>("10m");
  command->add_option("--timeout", *timeout, "How long to wait; 0s checks once. Default: 10m.")
      ->type_name("DURATION");
  command->callback([=] { chosen([=] { return wait_until_safe(*told, *timeout); }); });
}

}  // namespace perdure::net
