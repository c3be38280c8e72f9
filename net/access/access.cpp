#include "net/access/access.h"

#include <algorithm>

#include "engine/http/http_over_streams.h"
#include "engine/io/peers.h"
#include "net/access/credential_files.h"
#include "net/access/gate.h"
#include "net/access/jwt_reader.h"
#include "net/config/addresses.h"
#include "net/sockets/descriptors.h"

namespace perdure::net {
namespace {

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

// `Parsed` is Tokens or ClaimRules.
template <class Parsed>
Result<std::shared_ptr<const Parsed>> parse_file(const std::string& path,
                                                 const std::string& setting) {
  const Result<std::string> text = read_text_file(path);
  Result<Parsed> parsed = text ? Parsed::parse(*text) : std::unexpected(text.error());
  if (parsed) return std::make_shared<const Parsed>(*std::move(parsed));
  return fail(Code::invalid, setting + ": cannot load '" + path + "': " + parsed.error().detail);
}

std::vector<std::string> own_hosts(const node::Options& node) {
  std::vector<std::string> names = host_names_of_machine();
  std::vector<std::string> addresses = node.join;
  addresses.insert(addresses.end(), {node.admin_address, node.node_address, node.advertised_node,
                                     node.advertised_ingress});
  for (const std::string& address : addresses) names.push_back(host_name_of(address));
  return names;
}

// The console's token is an ID token, whose audience is the client.
std::vector<std::string> audiences_of(const OidcOptions& oidc, node::Port port) {
  std::vector<std::string> audiences = oidc.audiences;
  if (port == node::Port::admin && !oidc.client_id.empty()) audiences.push_back(oidc.client_id);
  return audiences;
}

}  // namespace

Result<std::unique_ptr<Access>> Access::load(const Settings& settings) {
  return load(settings, std::make_shared<CredentialFiles>(), nullptr);
}

Result<std::unique_ptr<Access>> Access::load(const Settings& settings,
                                             std::shared_ptr<CredentialFiles> files,
                                             VerifySignature verify_signature) {
  auto access = std::make_unique<Access>();
  access->watched_ = std::move(files);
  TRY(ingress, access->load_files(settings.access.ingress, "ingress"));
  TRY(admin, access->load_files(settings.access.admin, "admin"));
  TRY_VOID(access->load_claim_rules(settings.access.oidc));
  if (access->claim_rules_ != nullptr) {
    access->issuer_ = std::make_shared<Issuer>(
        settings.access.oidc, settings.process.data_dir + "/oidc-keys.json", verify_signature);
    access->watched_->also_run([issuer = access->issuer_](Log& log) {
      if (const Result<void> saved = issuer->save(); !saved)
        log.write(io::Level::error, system_time(), 0, "oidc.save.failed",
                  {{"why", saved.error().detail}});
    });
  }
  access->secrets_ = settings.process.secrets;
  access->files_[node::Port::ingress] = ingress;
  access->files_[node::Port::admin] = admin;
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
    TRY(certificate, watched_->watch<ServerCertificate>(
                         {port, "certificate"}, {tls.cert, tls.key, tls.ca},
                         [tls, port] { return ServerCertificate::load(tls, port); }));
    files.certificate = certificate;
  }
  if (!paths.tokens.empty()) {
    TRY(tokens,
        watched_->watch<Tokens>({port, "tokens"}, {paths.tokens}, [path = paths.tokens, port] {
          return parse_file<Tokens>(path, "--" + port + "-tokens-file");
        }));
    files.tokens = tokens;
  }
  return files;
}

Result<void> Access::load_claim_rules(const OidcOptions& oidc) {
  if (oidc.issuer.empty()) {
    if (oidc.audiences.empty() && oidc.roles_file.empty() && oidc.client_id.empty()) return {};
    return fail(Code::invalid, "the settings that start with --oidc need --oidc-issuer");
  }
  TRY_VOID(check_issuer_url(oidc.issuer, "--oidc-issuer"));
  if (oidc.ports.empty())
    return fail(Code::invalid, "--oidc-ports must name ingress, admin or both");
  if (audiences_of(oidc, oidc.protects("ingress") ? node::Port::ingress : node::Port::admin)
          .empty())
    return fail(Code::invalid,
                "--oidc-issuer needs --oidc-audience, or any of its tokens would do");
  if (oidc.roles_file.empty())
    return fail(Code::invalid, "--oidc-issuer needs --oidc-roles-file, which maps claims to roles");
  if (!oidc.client_id.empty() && !oidc.protects("admin"))
    return fail(Code::invalid,
                "--oidc-client-id is for the console, so --oidc-ports must have admin");
  TRY(rules,
      watched_->watch<ClaimRules>({"oidc", "roles"}, {oidc.roles_file}, [path = oidc.roles_file] {
        return parse_file<ClaimRules>(path, "--oidc-roles-file");
      }));
  claim_rules_ = rules;
  return {};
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
  const bool takes_jwts = issuer_ != nullptr && issuer_->options().protects(port_name(port));
  if (port != node::Port::ingress || files.tokens != nullptr || takes_jwts) {
    Gate::Parts parts{.port = port,
                      .clock = world.clock,
                      .trace = world.trace,
                      .browsers = port != node::Port::ingress ? &browsers_ : nullptr,
                      .is_local = is_local_address(address) && !address.starts_with(unix_scheme),
                      .secret = port == node::Port::node ? secret_ : "",
                      .routes = std::move(routes),
                      .secrets = port == node::Port::node ? secrets_ : Secrets()};
    if (files.tokens != nullptr) parts.tokens.emplace(*files.tokens);
    if (takes_jwts) {
      if (issuer_->verify_signature() == nullptr)
        return fail(Code::invalid,
                    "--oidc-issuer: this program was built without the library cjose");
      parts.jwts = std::make_shared<JwtReader>(*issuer_, *claim_rules_,
                                               audiences_of(issuer_->options(), port), world.clock,
                                               world.fibers);
    }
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

std::jthread Access::keep_reloading(Log& log) { return watched_->keep_reloading(log); }

std::string Access::metrics() const {
  return watched_->metrics() + (issuer_ != nullptr ? issuer_->metrics() : "");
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
