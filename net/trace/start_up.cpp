#include "net/trace/start_up.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include "engine/build_info/build_info.h"
#include "net/client/api_client.h"
#include "net/options.h"

namespace perdure::net {

bool is_routine_at_start(std::string_view event) {
  constexpr auto routine = std::to_array<std::string_view>(
      {"wal.opened", "raft.leads", "raft.restored", "node.plan.changed", "node.shard.opened",
       "log.seal.started", "log.copy.sealed", "log.ended", "log.reader.sealed",
       "processor.leader.announced"});
  return std::ranges::count(routine, event) > 0;
}

void log_starting(io::Trace& trace, const Settings& settings) {
  std::error_code ignored;
  const std::string data_dir =
      std::filesystem::absolute(settings.process.data_dir, ignored).lexically_normal().string();
  trace.event(io::Level::info, "server.starting",
              {{"version", build_info().text}, {"data_dir", data_dir}});
}

void log_console_address(io::Trace& trace, const Settings& settings, const std::string& admin) {
  Result<client::ApiClient> port = client::ApiClient::at(admin);
  if (!port || !settings.node.has(membership::NodeRole::admin)) return;
  if (!settings.access.admin.tls_cert.empty()) port->endpoint.scheme = "https";
  trace.event(io::Level::info, "console.serving", {{"url", port->name() + "/ui/"}});
}

}  // namespace perdure::net
