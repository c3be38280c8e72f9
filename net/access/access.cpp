#include "net/access/access.h"

#include <algorithm>
#include <condition_variable>

#include "engine/http/http_over_streams.h"
#include "engine/io/peers.h"
#include "net/access/gate.h"
#include "net/config/addresses.h"
#include "net/sockets/descriptors.h"

namespace perdure::net {
namespace {

constexpr Duration reload_interval = std::chrono::milliseconds(500);

// Owns what the HTTP server of a port borrows.
struct PortServer final : io::HttpServer {
  std::string address() const override { return server->address(); }
  void stop(Instant deadline) override {
    server->stop(deadline);
    if (tls_http != nullptr) tls_http->stop();
  }

  std::unique_ptr<Gate> gate;
  std::unique_ptr<TlsServerStreams> tls_streams;
  std::unique_ptr<http::HttpOverStreams> tls_http;
  std::unique_ptr<io::HttpServer> server;
};

Result<std::shared_ptr<const Tokens>> load_tokens(const std::string& path,
                                                  const std::string& port) {
  const Result<std::string> text = read_text_file(path);
  Result<Tokens> tokens = text ? Tokens::parse(*text) : std::unexpected(text.error());
  if (tokens) return std::make_shared<const Tokens>(*std::move(tokens));
  return fail(Code::invalid,
              "--" + port + "-tokens-file: cannot load '" + path + "': " + tokens.error().detail);
}

std::vector<std::string> own_hosts(const node::Options& node) {
  std::vector<std::string> names = host_names_of_machine();
  std::vector<std::string> addresses = node.join;
  addresses.insert(addresses.end(), {node.admin_address, node.node_address, node.advertised_node,
                                     node.advertised_ingress});
  for (const std::string& address : addresses) names.push_back(host_name_of(address));
  return names;
}

template <class T>
void poll_and_log(Reloadable<T>* value, node::Port port, std::string_view what, Log& log) {
  const std::optional<Result<void>> reloaded = value != nullptr ? value->poll() : std::nullopt;
  if (!reloaded) return;
  const auto now = std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
  const WallTime at(now.time_since_epoch());
  if (!*reloaded) {
    log.write(io::Level::error, at, 0, "access.reload.failed",
              {{"port", port_name(port)}, {"kept", what}, {"why", reloaded->error().detail}});
  } else if (log.wants(io::Level::info)) {
    log.write(io::Level::info, at, 0, "access.reloaded",
              {{"port", port_name(port)}, {"what", what}});
  }
}

}  // namespace

Result<std::unique_ptr<Access>> Access::load(const Settings& settings) {
  auto access = std::make_unique<Access>();
  TRY(ingress, load_files(settings.access.ingress, "ingress"));
  TRY(admin, load_files(settings.access.admin, "admin"));
  access->files_[node::Port::ingress] = std::move(ingress);
  access->files_[node::Port::admin] = std::move(admin);
  access->files_[node::Port::node] = {};
  access->browsers_ = {.own_hosts = own_hosts(settings.node),
                       .allowed_hosts = settings.access.allowed_hosts,
                       .allowed_origins = settings.access.allowed_origins};
  access->secret_ = settings.process.secret;
  access->idle_ = settings.access.idle;
  access->shards_ = settings.process.shards;
  if (settings.memory) {
    access->limits_.connections = settings.memory->connections_max;
    access->limits_.body_buffer_bytes = settings.memory->stream_buffer_bytes;
  }
  return access;
}

Result<Access::Files> Access::load_files(const PortFiles& paths, const std::string& port) {
  Files files;
  const TlsFiles tls{.cert = paths.tls_cert, .key = paths.tls_key, .ca = paths.tls_client_ca};
  if (!tls.cert.empty() || !tls.key.empty() || !tls.ca.empty()) {
    if (tls.cert.empty() || tls.key.empty()) {
      return fail(Code::invalid, "TLS on the " + port + " port needs both --" + port +
                                     "-tls-cert and --" + port + "-tls-key");
    }
    TRY(certificate, Reloadable<ServerCertificate>::make({tls.cert, tls.key, tls.ca}, [tls, port] {
          return ServerCertificate::load(tls, port);
        }));
    files.certificate = std::move(certificate);
  }
  if (!paths.tokens.empty()) {
    TRY(tokens, Reloadable<Tokens>::make({paths.tokens}, [path = paths.tokens, port] {
          return load_tokens(path, port);
        }));
    files.tokens = std::move(tokens);
  }
  return files;
}

io::HttpLimits Access::limits_of(node::Port port) const {
  const DescriptorBudget budget = DescriptorBudget::of_process();
  const std::uint32_t affordable = port == node::Port::ingress
                                       ? std::max(budget.ingress_connections() / shards_, 1U)
                                       : budget.other_connections();
  io::HttpLimits limits = limits_;
  limits.connections = std::min(limits.connections, affordable);
  limits.idle = idle_;
  return limits;
}

// Listeners of one process share an address, so the kernel does not notice two names for one.
Result<void> Access::claim(node::Port port, const std::string& address) {
  const std::scoped_lock lock(mutex_);
  const node::Port owner = bound_.emplace(address, port).first->second;
  if (owner == port) return {};
  return fail(Code::conflict, "--" + std::string(port_name(owner)) + " and --" +
                                  std::string(port_name(port)) + " both listen on " + address +
                                  "; give each its own port");
}

Result<std::unique_ptr<io::HttpServer>> Access::open_port(io::World& world, node::Port port,
                                                          std::string_view address,
                                                          io::Http::Serve routes) {
  const Files& files = files_.at(port);
  auto opened = std::make_unique<PortServer>();
  if (port != node::Port::ingress || files.tokens != nullptr) {
    Gate::Parts parts{.port = port,
                      .clock = world.clock,
                      .trace = world.trace,
                      .browsers = port != node::Port::ingress ? &browsers_ : nullptr,
                      .is_local = is_local_address(address) && !address.starts_with(unix_scheme),
                      .secret = port == node::Port::node ? secret_ : "",
                      .routes = std::move(routes)};
    if (files.tokens != nullptr) parts.tokens.emplace(*files.tokens);
    opened->gate = std::make_unique<Gate>(std::move(parts));
    routes = [&gate = *opened->gate](io::Exchange& exchange) { gate.serve(exchange); };
  }
  if (files.certificate != nullptr) {
    opened->tls_streams = std::make_unique<TlsServerStreams>(
        world.streams, world.trace,
        [current = Reloadable<ServerCertificate>::Reader(*files.certificate)]() mutable {
          return current.get()->session();
        });
    opened->tls_http = std::make_unique<http::HttpOverStreams>(*opened->tls_streams, world.fibers,
                                                               world.clock, world.trace);
    opened->tls_http->evict_idle_connections();
  }
  io::Http& http = opened->tls_http != nullptr ? *opened->tls_http : world.http;
  TRY(server, port == node::Port::node
                  ? world.peers.listen(address, limits_of(port), std::move(routes))
                  : http.serve(address, limits_of(port), std::move(routes)));
  opened->server = std::move(server);
  if (const Result<void> claimed = claim(port, opened->address()); !claimed) {
    opened->stop(world.clock.steady());
    return std::unexpected(claimed.error());
  }
  return opened;
}

std::jthread Access::keep_reloading(Log& log) {
  const auto has_files = [](const auto& port) {
    return port.second.certificate != nullptr || port.second.tokens != nullptr;
  };
  if (std::ranges::none_of(files_, has_files)) return {};
  return std::jthread([this, &log](const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any timer;
    while (
        !timer.wait_for(lock, stop, reload_interval, [&stop] { return stop.stop_requested(); })) {
      for (const auto& [port, files] : files_) {
        poll_and_log(files.certificate.get(), port, "certificate", log);
        poll_and_log(files.tokens.get(), port, "tokens", log);
      }
    }
  });
}

std::string advertised_ingress(const Settings& settings) {
  const std::string& given = settings.node.advertised_ingress;
  const std::string& address = given.empty() ? settings.node.ingress_address : given;
  if (address.contains("://")) return given;
  if (address.starts_with(unix_scheme)) {
    const std::string path = address.substr(unix_scheme.size());
    return "unix://" + std::filesystem::absolute(path).lexically_normal().string();
  }
  if (settings.access.ingress.tls_cert.empty()) return given;
  const std::string host = address.substr(0, address.rfind(':'));
  const bool is_everywhere = host.empty() || host == "0.0.0.0" || host == "[::]";
  const std::string url =
      "https://" + (is_everywhere ? "127.0.0.1" : host) + address.substr(host.size());
  return url.ends_with('/') ? url : url + "/";
}

}  // namespace perdure::net
