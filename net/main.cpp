// The server binary: options → worlds → shards → serve until told to stop.
//
// Exit codes: 0 stopped in order; 64 the command line, environment or file is wrong;
// 65 the data directory is not ours to use; 69 an address or directory is in use;
// 74 the disk or the system failed.
#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/build_info/build_info.h"
#include "engine/io/fibers.h"
#include "engine/io/streams.h"
#include "engine/node/rooms.h"
#include "engine/node/shard.h"
#include "net/access/access.h"
#include "net/access/issuer.h"
#include "net/access/node_credentials.h"
#include "net/config/environment.h"
#include "net/config/review.h"
#include "net/crash.h"
#include "net/dev/session.h"
#include "net/disk/private_files.h"
#include "net/host_zones.h"
#include "net/jose/signature.h"
#include "net/kafka/kafka.h"
#include "net/memory/guard.h"
#include "net/memory/setting.h"
#include "net/objects/open.h"
#include "net/options.h"
#include "net/orchestration/lifecycle.h"
#include "net/parts.h"
#include "net/proxy_settings.h"
#include "net/serverless/cloud_environment.h"
#include "net/trace/line_writer.h"
#include "net/trace/metric_catalog.h"
#include "net/trace/otel_settings.h"
#include "net/trace/start_up.h"
#include "net/world.h"

namespace perdure::net {
namespace {

int exit_code(Code code) {
  switch (code) {
    case Code::invalid:
    case Code::not_found:
    case Code::fenced:  // another start is a later life, and an old copy of a disk may catch up
    case Code::corrupt: return 65;
    case Code::conflict: return 69;
    default: return 74;
  }
}

int refuse(const Error& why, int code) {
  LineWriter(STDERR_FILENO).write("perdure: " + why.detail + "\n");
  return code;
}

void log_warnings(io::Trace& trace, const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) {
    trace.event(io::Level::warn, "settings.warning", {{"why", warning}});
  }
}

// A data file that took the place of a closed standard error would receive the log lines.
void open_standard_descriptors() {
  for (int fd = 0; fd <= STDERR_FILENO; ++fd) {
    if (::fcntl(fd, F_GETFD) < 0) ::open("/dev/null", O_RDWR);
  }
}

// One node of shards; each is touched on its own loop only.
class Server {
 public:
  Server(Process& process, const node::Options& options)
      : process_(process),
        options_(options),
        shards_(process.shards()),
        opening_(process.shards()) {}

  Result<node::Addresses> start() {
    process_.on_shard(0, [this](io::World& world) { note(can_listen(world.streams)); });
    if (failure_) return std::unexpected(*failure_);
    process_.for_each_shard([this](std::uint32_t index, io::World& world) {
      if (given_up_) return note(fail(Code::cancelled, "startup was interrupted by a stop signal"));
      opening_[index] = world.fibers.self();
      shards_[index] = std::make_unique<node::Shard>(options_, world);
      const Result<void> opened = shards_[index]->open();
      note(opened);
      if (!opened) process_.interrupt();  // others may wait for this one for ever
    });
    if (failure_) return std::unexpected(*failure_);
    node::Addresses bound;
    const auto listen = [this](std::uint32_t index, const std::string& ingress) {
      Result<node::Addresses> addresses = shards_[index]->listen(ingress);
      if (!addresses) note(std::unexpected(addresses.error()));
      return addresses ? *addresses : node::Addresses();
    };
    process_.on_shard(0, [&](io::World&) { bound = listen(0, options_.ingress_address); });
    if (failure_) return std::unexpected(*failure_);
    process_.for_each_shard([&](std::uint32_t index, io::World&) {
      if (index > 0) listen(index, bound.ingress);
    });
    if (failure_) return std::unexpected(*failure_);
    return bound;
  }

  const node::Shard::Rooms& first_shard() const { return shards_.front()->rooms(); }

  // A start() that waits for others, in another thread, comes back.  Once it has, nothing.
  void give_up() {
    given_up_ = true;
    process_.for_each_shard(
        [this](std::uint32_t index, io::World& world) { world.fibers.cancel(opening_[index]); });
  }

  // Ends the process when a shard can do no more.  What waits is unwound with the loops.
  void watch() {
    for (std::uint32_t index = 0; index < process_.shards(); ++index) {
      process_.start_on_shard(index, [this, index] {
        const Error why = shards_[index]->wait_until_failed();
        if (why.code == Code::cancelled) return;
        note(std::unexpected(why));
        process_.interrupt();
      });
    }
  }
  std::optional<Error> failure() {
    const std::lock_guard lock(mutex_);
    return failure_;
  }

  // Of a server that has started: what precedes stop() when the process is told to end.
  void depart(const Settings& settings) {
    on_every_shard(&node::Shard::announce_stop);
    if (!options_.leaves_on_stop())
      return wait_for_other_pods(settings, [this] { return reports_node_down(); });
    on_every_shard(&node::Shard::close_client_ports);
    on_every_shard(&node::Shard::leave);
  }
  bool reports_node_down() {
    bool is_down = false;
    process_.on_shard(0, [&](io::World& world) {
      const cluster::ClusterState& state = *first_shard().state;
      for (const membership::NodeEntry& node : state.nodes().nodes) {
        if (node.state != membership::NodeState::active || node.is_stateless() ||
            node.id == world.peers.self().node || state.is_usable(node.id))
          continue;
        world.trace.event(io::Level::warn, "node.stop.delayed", {{"why", node.name + " is down"}});
        is_down = true;
      }
    });
    return is_down;
  }
  bool was_removed() {
    bool removed = false;
    process_.on_shard(0, [&](io::World&) { removed = shards_[0] && shards_[0]->was_removed(); });
    return removed;
  }

  void stop() {
    process_.for_each_shard([this](std::uint32_t index, io::World&) {
      if (shards_[index]) shards_[index]->drain();
    });
    process_.for_each_shard([this](std::uint32_t index, io::World&) {
      if (shards_[index]) shards_[index]->stop();
    });
    process_.for_each_shard([this](std::uint32_t index, io::World&) { shards_[index].reset(); });
  }

 private:
  void on_every_shard(void (node::Shard::*step)()) {
    process_.for_each_shard([&](std::uint32_t index, io::World&) { (*shards_[index].*step)(); });
  }
  // Who has joined a cluster and cannot serve then is missed there, with the copies it holds.
  Result<void> can_listen(io::Streams& streams) const {
    for (const auto& [role, address] :
         {std::pair(membership::NodeRole::ingress, options_.ingress_address),
          std::pair(membership::NodeRole::admin, options_.admin_address)}) {
      if (!options_.has(role)) continue;
      const auto listener = streams.listen(address);  // and lets go of it
      if (!listener) return std::unexpected(listener.error());
    }
    return {};
  }
  void note(Result<void> result) {
    if (result) return;
    const std::lock_guard lock(mutex_);
    if (!failure_) failure_ = result.error();
  }

  Process& process_;
  const node::Options options_;
  std::vector<std::unique_ptr<node::Shard>> shards_;
  std::vector<io::FiberId> opening_;  // who opens the shard, on its loop
  std::atomic<bool> given_up_ = false;
  std::mutex mutex_;
  std::optional<Error> failure_;  // the first
};

// In doubt a stop is a restart, because a member can still be removed later.
bool leaves_the_cluster(Process& process, const Settings& settings) {
  const Result<bool> leaves = stops_for_good(settings);
  if (leaves) return *leaves;
  process.on_shard(0, [&leaves](io::World& world) {
    world.trace.event(io::Level::warn, "node.leave.skipped", {{"why", leaves.error().detail}});
  });
  return false;
}

// Returns the exit code, or nothing if the node starts again on an empty data directory.
// `session` is null except for `perdure dev`.
std::optional<int> serve(Serve command, std::span<const std::string> environment,
                         dev::Session* session) {
  Settings& settings = command.settings;
  if (const Result<void> can = check_combination(settings); !can) return refuse(can.error(), 64);
  // SQLite sorts through files; a container may have no other place for them.
  if (::access("/var/tmp", W_OK) != 0 && ::access("/tmp", W_OK) != 0) {
    ::setenv("SQLITE_TMPDIR", settings.process.data_dir.c_str(), 0);
  }
  const auto credentials = std::make_shared<CredentialFiles>();
  if (const Result<void> secret = watch_secret(*credentials, settings); !secret)
    return refuse(secret.error(), exit_code(secret.error().code));
  if (const Result<void> certificate = watch_node_certificate(*credentials, settings); !certificate)
    return refuse(certificate.error(), 64);
  settings.node.version = build_info().version;
  settings.node.commit =
      std::string(build_info().commit.substr(0, 12)) + (build_info().modified ? "-modified" : "");
  const auto signing_key = watch_signing_key(*credentials, settings);
  if (!signing_key) return refuse(signing_key.error(), 64);
  const std::shared_ptr<const RequestSigner>& signer = *signing_key;
  const Result<std::unique_ptr<Access>> access =
      Access::load(settings, credentials, jose::signature_verifier());
  if (!access) return refuse(access.error(), 64);
  settings.node.open_port = std::bind_front(&Access::open_port, access->get());
  settings.node.advertised_ingress = advertised_ingress(settings);
  settings.node.console_assets = console::built_assets();
  const Result<http::ProxyRules> proxies = proxy_rules(settings, environment);
  if (!proxies) return refuse(proxies.error(), 64);
  if (const Result<void> listed = complete_join_list(settings); !listed) {
    return refuse(listed.error(), listed.error().code == Code::invalid ? 64 : 74);
  }
  CHECK(settings.memory);
  MemoryGuard memory_guard(settings.memory->total_bytes, MemoryGuard::this_process());
  settings.node.memory = &memory_guard;
  // Each has a heap of its own, and may hold a large row.
  settings.process.read_threads =
      std::clamp<std::size_t>(settings.memory->total_bytes / (16 << 20) - 4, 4, 64);
  Parts parts(signer, *proxies);
  parts.follow(*settings.memory);
  settings.node.on_features = std::bind_front(&Parts::enable_features, &parts);
  Result<std::unique_ptr<Process>> process = Process::make(settings.process, parts.factories());
  if (!process) return refuse(process.error(), exit_code(process.error().code));
  memory_guard.on_pressure([&host = **process] { host.post_to_shards(trim_thread_caches); });

  (*process)->log().set_starting(true);
  (*process)->on_shard(0, [&](io::World& world) { log_starting(world.trace, settings); });
  restrict_old_files(settings.process.data_dir);
  const std::jthread reloading = (*access)->keep_reloading((*process)->log());
  Issuer* const issuer = (*access)->issuer();
  if (issuer != nullptr)
    (*process)->start_on_shard(
        0, [issuer, &world = (*process)->worlds().front()] { issuer->keep_fetching(world); });
  std::vector<std::string> warnings = warnings_about(command);
  std::ranges::copy(credentials->warnings(), std::back_inserter(warnings));
  (*process)->on_shard(0, [&](io::World& world) { log_warnings(world.trace, warnings); });
  (*process)->on_shard(0,
                       [&](io::World& world) { log_memory_plan(world.trace, *settings.memory); });
  (*process)->on_shard(0, [&](io::World& world) { choose_time_zones(environment, world.trace); });
  const OtelSettings otel = otel_settings(environment, {.version = settings.node.version,
                                                        .cluster_name = settings.node.cluster_name,
                                                        .node_name = settings.node.node_name});
  (*process)->on_shard(0, [&](io::World& world) { log_warnings(world.trace, otel.warnings); });
  settings.node.tracing = otel.tracing;
  settings.node.metrics = [&counted = **process, &ports = **access,
                           fixed =
                               prometheus_of_versions() + prometheus_of_memory(*settings.memory)] {
    return documented_prometheus(counted.metrics()) + fixed + ports.metrics() +
           prometheus_of_process();
  };
  settings.node.backup.open = [&host = **process](const io::World& world, std::string_view url) {
    return open_bucket(url, host.bucket_parts(world.peers.self().shard));
  };
  settings.node.backup.open_export = [&host = **process](const io::World&, std::string_view url) {
    return open_export(url, host.bucket_parts(0));
  };
  CloudEnvironment cloud(**process, environment, signer);
  settings.node.serverless.environment = &cloud;
  settings.node.leaves_on_stop = [&] { return leaves_the_cluster(**process, settings); };
  kafka::Consumers consumers(
      [&host = **process](io::World& world) -> Loop& {
        return host.bucket_parts(world.peers.self().shard).offload.loop();
      },
      kafka::prefetch_bytes_for(settings.memory->total_bytes));
  settings.node.kafka = &consumers;
  Server server(**process, settings.node);
  Result<node::Addresses> bound = fail(Code::cancelled, "startup was interrupted by a stop signal");
  LineWriter standard_output(STDOUT_FILENO);
  std::thread starting([&] {  // for as long as others let it wait
    bound = server.start();
    if (!bound) return (*process)->interrupt();
    (*process)->on_shard(0, [&](io::World& world) {
      const node::Shard::Rooms& shard = server.first_shard();
      const StoredSettings stored{.partitions = shard.layout.partitions,
                                  .shards = shard.layout.streams,
                                  .replication = shard.state->replication()};
      log_warnings(world.trace, warnings_about(command, stored));
      log_console_address(world.trace, settings, bound->admin);
    });
    (*process)->log().set_starting(false);
    if (issuer != nullptr) issuer->allow_saving();
    if (session != nullptr) {
      session->start(bound->ingress, bound->admin, [&host = **process] { host.interrupt(); });
    } else {
      standard_output.write("ready ingress=" + bound->ingress + " admin=" + bound->admin +
                            " node=" + bound->node + "\n");
    }
    server.watch();
  });
  const bool is_told_to_stop = (*process)->wait_for_signal() != 0;
  server.give_up();
  starting.join();
  const Result<void> developed = session != nullptr ? session->stop() : Result<void>();
  if (bound && server.failure()) {
    const Error why = *server.failure();
    (*process)->log().flush();
    std::_Exit(refuse(why, exit_code(why.code)));  // the next start recovers
  }
  if (bound) server.depart(settings);
  const bool starts_afresh = settings.node.rejoin && server.was_removed();
  if (starts_afresh) {
    (*process)->on_shard(0, [&](io::World& world) {
      world.trace.event(io::Level::warn, "node.data_dir.set_aside",
                        {{"why", "the cluster has removed this node"}});
    });
  }
  server.stop();
  (*process)->stop();
  if (starts_afresh) {
    const Result<void> moved = set_aside_data_directory(settings.process.data_dir);
    if (!moved) return refuse(moved.error(), 65);
    return is_told_to_stop ? std::optional(0) : std::nullopt;
  }
  if (!developed) return refuse(developed.error(), 64);
  if (bound || bound.error().code == Code::cancelled) return 0;
  return refuse(bound.error(), exit_code(bound.error().code));
}

int develop(Serve command, std::span<const std::string> environment) {
  const Result<std::unique_ptr<dev::Session>> session = dev::Session::create(command);
  if (!session) return refuse(session.error(), session.error().code == Code::invalid ? 64 : 74);
  create_private_files();  // Only now, so that the services keep the user's umask.
  return serve(std::move(command), environment, session->get()).value();
}

// Renewal hooks and log rotation send these to ask for a reload. The server polls its files.
void ignore_reload_signals() {
  for (const int signal : {SIGHUP, SIGUSR1, SIGUSR2}) std::signal(signal, SIG_IGN);
}

// Everything but the tables and the disk stays unused: no address is bound, no log opened.
int handle_snapshots(const HandleSnapshots& command) {
  const std::string mark = command.data_dir + "/" + tools::data_directory_mark();
  if (::access(mark.c_str(), F_OK) != 0) {
    return refuse({Code::not_found, "'" + command.data_dir + "' is not a Perdure data directory: " +
                                        mark + " is missing; check --data-dir"},
                  65);
  }
  Parts parts;
  Result<std::unique_ptr<Process>> process =
      Process::make({.shards = 1, .data_dir = command.data_dir, .log = {}}, parts.factories());
  if (!process) return refuse(process.error(), exit_code(process.error().code));
  Result<std::string> text;
  (*process)->on_shard(
      0, [&](io::World& world) { text = tools::run_verb(command.verb, world, command.partition); });
  (*process)->stop();
  if (!text) return refuse(text.error(), exit_code(text.error().code));
  std::fputs(text->c_str(), stdout);
  return 0;
}

int run(int argc, char** argv) {
  open_standard_descriptors();
  report_crashes();
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  const std::vector<std::string> environment = process_environment();

  Result<Command> command = parse_command(arguments, environment, build_info().text);
  if (!command) return refuse(command.error(), 64);
  Serve* const server = std::get_if<Serve>(&*command);
  if (server != nullptr && server->dev_commands) return develop(std::move(*server), environment);
  create_private_files();
  if (const Print* print = std::get_if<Print>(&*command)) {
    std::fputs(print->text.c_str(), stdout);
    return 0;
  }
  if (const Act* act = std::get_if<Act>(&*command)) return act->run();
  if (const auto* snapshots = std::get_if<HandleSnapshots>(&*command)) {
    return handle_snapshots(*snapshots);
  }
  ignore_reload_signals();
  while (true) {
    if (const std::optional<int> code = serve(*server, environment, nullptr)) return *code;
  }
}

}  // namespace
}  // namespace perdure::net

int main(int argc, char** argv) { return perdure::net::run(argc, argv); }
