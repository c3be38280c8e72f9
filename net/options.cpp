// The table of all settings, by section of the reference.
#include "net/options.h"

#include <algorithm>
#include <utility>

#include "engine/http/headers.h"
#include "engine/wire/values.h"
#include "net/config/addresses.h"
#include "net/config/option_types.h"
#include "net/cpus.h"
#include "net/memory/setting.h"
#include "net/objects/open.h"
#include "net/orchestration/settings.h"
#include "net/units.h"

namespace perdure::net {
namespace {

using namespace option_types;

// The setting 'node', which is applied first, supplies a missing host or port.
Option advertised_node(Words words) {
  Option option =
      address(words, [](Settings& s) -> std::string& { return s.node.advertised_node; });
  option.set = [](Settings& settings, std::string_view value) -> Result<void> {
    settings.node.advertised_node.clear();
    if (wire::bare_value(value).empty()) return {};
    TRY(parsed, tcp_address(value, settings.node.node_address));
    if (parsed.ends_with(":0")) return wrong_value(value, "needs a port other than 0");
    settings.node.advertised_node = parsed;
    return {};
  };
  return option;
}

Result<std::string> header_name(std::string_view text) {
  std::string name(text);
  if (!http::is_token(name))
    return fail(Code::invalid, "'" + name + "' is not the name of a header");
  http::make_lower(name);
  return name;
}

// A URL or a host stays as it is. The setting 'ingress' supplies the host for a bare port.
Option advertised_ingress(Words words) {
  Option option = text(words, "HOST:PORT",
                       [](Settings& s) -> std::string& { return s.node.advertised_ingress; });
  option.set = [](Settings& settings, std::string_view value) -> Result<void> {
    std::string& advertised = settings.node.advertised_ingress;
    advertised = wire::bare_value(value);
    if (advertised.contains(' ')) return wrong_value(value, "is not an address or a URL");
    if (advertised.empty() || advertised.find_first_not_of("0123456789") != std::string::npos)
      return {};
    TRY(completed, tcp_address(advertised, settings.node.ingress_address));
    advertised = completed;
    return {};
  };
  return option;
}

Option addresses(Words words, Find<std::vector<std::string>> find) {
  const auto parse = [](std::string_view value) {
    return tcp_address(value, node::Options().node_address);
  };
  return list(words, "addresses", "HOST:PORT", parse, find);
}

Option replication(Words words) {
  const auto show = [](log::Replication value) {
    return value.zones > 1 ? log::to_text(value) : std::to_string(value.copies);
  };
  return field<log::Replication>(
      words, "integer, or a map like {node: 3, zone: 2}", "COPIES",
      [](Settings& s) -> auto& { return s.node.replication; }, log::parse_replication, show);
}

Option roles(Words words) {
  using membership::NodeRole;
  static const std::vector<std::pair<std::string, NodeRole>> known = {
      {"metadata", NodeRole::metadata},
      {"log", NodeRole::log},
      {"worker", NodeRole::worker},
      {"ingress", NodeRole::ingress},
      {"admin", NodeRole::admin}};
  const auto parse = [](std::string_view value) -> Result<std::uint32_t> {
    if (wire::keyword_of(value) == "all" || wire::keyword_of(value) == "all roles") {
      return membership::every_role;
    }
    std::uint32_t chosen = 0;
    for (const std::string& part : wire::list_value(value)) {
      const std::string word = standard_keyword(part);
      const auto found = std::ranges::find(known, word, &std::pair<std::string, NodeRole>::first);
      if (found == known.end()) {
        std::vector<std::string> names;
        for (const auto& role : known) names.push_back(role.first);
        return fail(Code::invalid,
                    "unknown role '" + part + "' (closest match: " + nearest(word, names) + ")");
      }
      chosen |= static_cast<std::uint32_t>(found->second);
    }
    if (chosen == 0) return fail(Code::invalid, "at least one role is required");
    return chosen;
  };
  const auto show = [](std::uint32_t chosen) {
    std::vector<std::string> names;
    for (const auto& [word, role] : known) {
      if ((chosen & static_cast<std::uint32_t>(role)) != 0) names.push_back(word);
    }
    return list_as_text(names);
  };
  Option option = field<std::uint32_t>(
      words, "comma-separated roles", "ROLE,...", [](Settings& s) -> auto& { return s.node.roles; },
      parse, show);
  option.default_text = "all roles";
  return option;
}

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Strings = std::vector<std::string>;

std::vector<Option> server_options() {
  return {
      text({"data-dir",
            "Directory for all persistent data. It is created if missing, and locked while the "
            "server runs."},
           "DIR", [](Settings& s) -> std::string& { return s.process.data_dir; }),
      address(
          {"ingress",
           "Listen address of the ingress, where clients invoke services over HTTP/1.1 or HTTP/2. "
           "Write unix:PATH for a Unix socket."},
          [](Settings& s) -> std::string& { return s.node.ingress_address; }, listen_address),
      address(
          {"admin",
           "Listen address of the admin API: deployments, invocation management and SQL. Write "
           "unix:PATH for a Unix socket."},
          [](Settings& s) -> std::string& { return s.node.admin_address; }, listen_address),
      advertised_ingress(
          {"advertised-ingress",
           "Ingress address reported to clients. If unset, the value of 'ingress'."}),
      number<std::uint32_t>({"shards",
                             "Number of event-loop threads, which run the partitions. A start with "
                             "another number first copies the write-ahead log."},
                            1, 64, [](Settings& s) -> auto& { return s.process.shards; }),
      number<std::size_t>(
          {"blocking-threads", "Maximum number of threads for blocking system calls."}, 1, 64,
          [](Settings& s) -> auto& { return s.process.blocking_threads; }),
      duration<Duration>(
          {"drain",
           "How long a graceful shutdown waits for in-flight requests and running steps. A planned "
           "change of a partition's leader waits for steps almost as long."},
          milliseconds(0), minutes(10), [](Settings& s) -> auto& { return s.node.drain; }),
      duration<Duration>(
          {"idle-timeout",
           "Close a client's connection after this long without a request. Keep it longer than the "
           "idle timeout of any load balancer in front of the server."},
          seconds(1), hours(24 * 365), [](Settings& s) -> auto& { return s.access.idle; }),
      choice<io::Level>({"log-level", "Minimum severity of the events that are logged."},
                        {{"debug", io::Level::debug},
                         {"info", io::Level::info},
                         {"warn", io::Level::warn},
                         {"error", io::Level::error}},
                        [](Settings& s) -> auto& { return s.process.log.level; }),
      choice<LineFormat>({"log-format", "Format of the log lines written to standard error."},
                         {{"pretty", LineFormat::pretty}, {"json", LineFormat::json}},
                         [](Settings& s) -> auto& { return s.process.log.format; }),
  };
}

std::vector<Option> cluster_options() {
  return {
      name({"cluster-name", "Name of the cluster. It must be the same on all nodes."},
           [](Settings& s) -> std::string& { return s.node.cluster_name; }),
      name({"node-name", "Name of this node. It must be unique in the cluster."},
           [](Settings& s) -> std::string& { return s.node.node_name; }),
      address({"node",
               "Listen address of the node port, which serves other nodes, /health, /metrics and "
               "the 'cluster' and 'log' subcommands."},
              [](Settings& s) -> std::string& { return s.node.node_address; }),
      advertised_node(
          {"advertised-node",
           "Address at which other nodes reach this node. If unset, the value of 'node'."}),
      text(
          {"secret-file",
           "File whose first line is the cluster's shared secret (at least 16 bytes). If set, "
           "other nodes must prove that they know it, and so must requests to the node port that "
           "change something or read stored data. A further line 'accept SECRET' serves rotation."},
          "FILE", [](Settings& s) -> std::string& { return s.secret_file; }),
      text({"tls-cert",
            "PEM file with this node's certificate. Set it together with 'tls-key' and 'tls-ca' to "
            "require mutual TLS 1.3 on the node port."},
           "FILE", [](Settings& s) -> std::string& { return s.tls.cert; }),
      text({"tls-key", "PEM file with the private key for 'tls-cert'."}, "FILE",
           [](Settings& s) -> std::string& { return s.tls.key; }),
      text({"tls-ca",
            "PEM file with the cluster's CA certificate. Any certificate signed by this CA is "
            "accepted, whatever its name."},
           "FILE", [](Settings& s) -> std::string& { return s.tls.ca; }),
      number<std::uint32_t>(
          {"partitions", "Number of partitions. Used only when the cluster is created."}, 1, 1024,
          [](Settings& s) -> auto& { return s.node.partitions; }),
      addresses(
          {"join",
           "Node addresses of the cluster to join; one reachable address is enough. If unset, a "
           "node with an empty data directory creates a new cluster. A node that has already "
           "joined uses this list only when it cannot reach the others at their known addresses."},
          [](Settings& s) -> Strings& { return s.node.join; }),
      replication({"replication",
                   "Number of copies of each log record, and of replicas of each partition. With N "
                   "copies, data survives the loss of N-1 disks. {node: 3, zone: 2} means three "
                   "copies across two zones. Used only when the cluster is created; change it "
                   "later with 'perdure cluster reconfigure'."}),
      truth_or_neither(
          {"auto-provision",
           "Whether a node with an empty data directory may create a new cluster. If true, it does "
           "so when it finds none to join. If false, it waits for 'perdure cluster provision'. If "
           "unset, it does so only when 'join' is empty or starts with its own address."},
          [](Settings& s) -> auto& { return s.node.auto_provision; }),
      roles({"roles",
             "Roles of this node: any of metadata, log, worker, ingress and admin. The node that "
             "creates the cluster needs 'metadata'. A node cannot drop that role by restarting "
             "without it."}),
      text({"zone",
            "Availability zone of this node. Copies are spread across zones if 'replication' "
            "requires it."},
           "NAME", [](Settings& s) -> std::string& { return s.node.zone; }),
      text({"region",
            "Region of this node. Copies are spread across regions if 'replication' requires it."},
           "NAME", [](Settings& s) -> std::string& { return s.node.region; }),
  };
}

std::vector<Option> security_options() {
  const auto origin = [](std::string_view value) -> Result<std::string> {
    return value == "*" ? "*" : origin_of(value);
  };
  const auto word = [](std::string_view value) -> Result<std::string> {
    return std::string(value);
  };
  const auto port = [](std::string_view value) -> Result<std::string> {
    std::string name = wire::keyword_of(value);
    if (name == "ingress" || name == "admin") return name;
    return wrong_value(value, "is neither ingress nor admin");
  };
  const auto issuer_url = [](std::string_view value) -> Result<std::string> {
    const std::string_view url = wire::bare_value(value);
    return std::string(url.substr(0, url.find("/.well-known/openid-configuration")));
  };
  return {
      text({"ingress-tls-cert",
            "PEM file with the certificate chain of the ingress, which then accepts only TLS."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tls_cert; }),
      text({"ingress-tls-key", "PEM file with the private key for 'ingress-tls-cert'."}, "FILE",
           [](Settings& s) -> std::string& { return s.access.ingress.tls_key; }),
      text({"ingress-tls-client-ca",
            "PEM file with CA certificates. If set, clients of the ingress must show a certificate "
            "that one of them signed."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tls_client_ca; }),
      text({"ingress-tokens-file",
            "File of bearer tokens for the ingress, with lines like 'NAME ROLE,... TOKEN'. Every "
            "request but the health check then needs a token with the role invoke or admin."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tokens; }),
      text({"admin-tls-cert",
            "PEM file with the certificate chain of the admin port, which then accepts only TLS."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tls_cert; }),
      text({"admin-tls-key", "PEM file with the private key for 'admin-tls-cert'."}, "FILE",
           [](Settings& s) -> std::string& { return s.access.admin.tls_key; }),
      text({"admin-tls-client-ca",
            "PEM file with CA certificates. If set, clients of the admin port must show a "
            "certificate that one of them signed."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tls_client_ca; }),
      text({"admin-tokens-file",
            "File of bearer tokens for the admin port, with lines like 'NAME ROLE,... TOKEN'. "
            "Every request but the health check then needs a token with the route's role."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tokens; }),
      field<std::string>(
          {"oidc-issuer",
           "URL of the OpenID Connect issuer whose JWTs the ports accept. Those ports then need a "
           "token."},
          "text", "URL", [](Settings& s) -> std::string& { return s.access.oidc.issuer; },
          issuer_url, as_is),
      list({"oidc-audience", "A JWT must have one of these in its claim 'aud'."}, "audiences",
           "NAME", word, [](Settings& s) -> Strings& { return s.access.oidc.audiences; }),
      text({"oidc-roles-file",
            "File that maps the claims of JWTs to roles, with lines like 'CLAIM=VALUE ROLE,...'."},
           "FILE", [](Settings& s) -> std::string& { return s.access.oidc.roles_file; }),
      list({"oidc-ports", "The ports that accept JWTs: ingress, admin or both."}, "ports", "PORT",
           port, [](Settings& s) -> Strings& { return s.access.oidc.ports; }),
      text({"oidc-client-id", "ID of the public client with which the console signs in."}, "ID",
           [](Settings& s) -> std::string& { return s.access.oidc.client_id; }),
      list({"oidc-scopes", "Scopes that the console asks for when it signs in."}, "scopes", "SCOPE",
           word, [](Settings& s) -> Strings& { return s.access.oidc.scopes; }),
      list({"allowed-hosts",
            "DNS names by which clients may reach the admin and node ports, such as "
            "ops.example.com, *.example.com or *. IP addresses and this machine's own names are "
            "always allowed. If unset, other names are refused for browsers, and public names also "
            "on loopback addresses."},
           "host names", "HOST", host_pattern,
           [](Settings& s) -> Strings& { return s.access.allowed_hosts; }),
      list({"allowed-origins",
            "Origins of web pages that may call the admin and node ports, such as "
            "https://ops.example.com, or * for all."},
           "origins", "ORIGIN", origin,
           [](Settings& s) -> Strings& { return s.access.allowed_origins; }),
  };
}

std::vector<Option> limit_options() {
  return {
      memory_setting(),
      bytes<std::size_t>({"request-bytes-max",
                          "Maximum size of a request body, and of one protocol message from a "
                          "handler. Larger requests get status 413."},
                         1024, 59 << 20,  // what fits between nodes: node::check_limits
                         [](Settings& s) -> auto& { return s.node.request_bytes_max; }),
      number<std::uint32_t>({"concurrent-requests-max",
                             "Maximum number of in-flight ingress requests per shard. Further "
                             "requests get status 429."},
                            1, 1'000'000,
                            [](Settings& s) -> auto& { return s.node.concurrent_requests_max; }),
      number<std::uint32_t>({"concurrent-invocations-max",
                             "Maximum number of running invocation attempts per shard. Further "
                             "invocations are queued. With several deployments, no single one "
                             "gets all."},
                            1, 1'000'000,
                            [](Settings& s) -> auto& { return s.node.concurrent_invocations_max; }),
  };
}

std::vector<Option> storage_options() {
  return {
      bytes<std::uint64_t>(
          {"segment-bytes",
           "Size of one write-ahead log file. It must hold the largest request; if it is too "
           "small, the server refuses to start and prints the minimum."},
          1 << 20, 1 << 30, [](Settings& s) -> auto& { return s.node.segment_bytes; }),
      bytes<std::uint64_t>({"checkpoint-log-bytes",
                            "Start a checkpoint when a shard has this much log that is not yet "
                            "checkpointed. This limits the replay after a crash. A large payload "
                            "counts a sixteenth of its size."},
                           1 << 20, 1ULL << 40,
                           [](Settings& s) -> auto& { return s.node.checkpoint_log_bytes; }),
      bytes<std::uint64_t>({"dirty-bytes-max",
                            "Start a checkpoint when a partition has this many bytes of dirty rows "
                            "in memory, or a shard has twice as many."},
                           1 << 20, 1ULL << 40,
                           [](Settings& s) -> auto& { return s.node.dirty_bytes_max; }),
      duration<Duration>(
          {"checkpoint-every",
           "Start a checkpoint when a partition's oldest dirty row reaches this age."},
          seconds(1), hours(24), [](Settings& s) -> auto& { return s.node.checkpoint_every; }),
      duration<Duration>({"scrub-every", "Verify and repair stored data this often. 0s: never."},
                         {}, hours(8760), [](Settings& s) -> auto& { return s.node.scrub_every; }),
      rate({"scrub-bytes-per-second", "Limit the average rate at which scrubbing reads the disk."},
           64 << 10, 1ULL << 40,
           [](Settings& s) -> auto& { return s.node.scrub_bytes_per_second; }),
      duration<Duration>(
          {"erase-within", "Remove deleted data from this node's files within this time."},
          minutes(1), hours(8760), [](Settings& s) -> auto& { return s.node.erase_within; }),
  };
}

Option bucket_url(Words words, Find<std::string> find,
                  Result<std::string> (*canonical)(std::string_view) = canonical_bucket_url) {
  const auto parse = [canonical](std::string_view value) -> Result<std::string> {
    const std::string_view bare = wire::bare_value(value);
    return bare.empty() ? Result<std::string>() : canonical(bare);
  };
  return field(words, "string", "URL", find, parse, as_is);
}

std::vector<Option> backup_options() {
  return {
      bucket_url({"snapshot-destination",
                  "Bucket for snapshots and the log archive: s3://bucket/prefix, "
                  "gs://bucket/prefix, az://container/prefix or file:///path. "
                  "Give all nodes the same one. If unset, there are no backups."},
                 [](Settings& s) -> std::string& { return s.node.backup.destination; }),
      duration<Duration>({"archive-interval",
                          "How often new log records are uploaded. A loss of all disks costs about "
                          "this much work. Each upload is one request per changed partition."},
                         milliseconds(100), hours(1),
                         [](Settings& s) -> auto& { return s.node.backup.archive_every; }),
      bytes<std::uint64_t>(
          {"archive-backlog-max",
           "While the bucket is down, a shard keeps its log until it has this size. "
           "Beyond that it trims, and the backup resumes from a new snapshot."},
          1 << 20, 1ULL << 50,
          [](Settings& s) -> auto& { return s.node.backup.backlog_bytes_max; }),
      duration<Duration>(
          {"snapshot-interval", "How often a snapshot of a changed partition is uploaded."},
          seconds(1), hours(24 * 365),
          [](Settings& s) -> auto& { return s.node.backup.snapshot_every; }),
      bytes<std::uint64_t>(
          {"snapshot-log-bytes",
           "Also upload a snapshot when a partition has archived this much log since "
           "its last one. This limits the replay during a restore."},
          64 << 10, 1ULL << 50,
          [](Settings& s) -> auto& { return s.node.backup.snapshot_log_bytes; }),
      rate({"snapshot-bandwidth",
            "Bytes per second that a node may use to upload snapshots and read them "
            "back. 0 means no limit."},
           0, 1ULL << 40,
           [](Settings& s) -> auto& { return s.node.backup.snapshot_bytes_per_second; }),
      number<std::uint32_t>({"snapshots-retained",
                             "Snapshots of each partition that a restore point keeps, with the log "
                             "after them. The older ones stand in for a damaged one."},
                            1, 100,
                            [](Settings& s) -> auto& { return s.node.backup.retention.snapshots; }),
      duration<Duration>({"restore-window",
                          "How far back 'restore-to' can name any time. The bucket keeps the log "
                          "and the snapshots of this period; 0 keeps only restore points."},
                         seconds(0), hours(24 * 7),
                         [](Settings& s) -> auto& { return s.node.backup.retention.window; }),
      duration<Duration>({"backup-interval", "How often a restore point is made that is kept."},
                         seconds(1), hours(24 * 365),
                         [](Settings& s) -> auto& { return s.node.backup.point_every; }),
      number<std::uint32_t>(
          {"backups-retained",
           "Number of scheduled restore points to keep. As many manual ones are kept "
           "too."},
          1, 1000, [](Settings& s) -> auto& { return s.node.backup.retention.points; }),
      duration<Duration>(
          {"backup-cleanup-delay",
           "An object that no restore point needs stays for at least this long, so that "
           "a restore in progress can finish."},
          seconds(1), hours(24 * 30),
          [](Settings& s) -> auto& { return s.node.backup.cleanup_every; }),
      duration<Duration>({"backup-verify-interval",
                          "How often the newest restore point is read back, and repaired if it is "
                          "damaged. 0s turns that off."},
                         seconds(0), hours(24 * 30),
                         [](Settings& s) -> auto& { return s.node.backup.verify_every; }),
      bucket_url(
          {"restore-from",
           "Bucket to restore a cluster from. Used only when the cluster is created, so it is "
           "harmless on a node that has data or joins others."},
          [](Settings& s) -> std::string& { return s.node.backup.restore_from; }),
      text({"restore-to",
            "Restore point, as 'perdure backup list' names it, or a time such as "
            "2027-01-05T09:30:00Z. If unset, the latest point."},
           "POINT", [](Settings& s) -> std::string& { return s.node.backup.restore_to; }),
      truth({"restore-beside-original",
             "Let a restored cluster run handlers although another cluster still writes to the "
             "backup. Both then run the same unfinished invocations."},
            [](Settings& s) -> auto& { return s.node.backup.restore_beside_original; }),
      truth({"repartition",
             "Restore to as many partitions as 'partitions' says, instead of the backup's number."},
            [](Settings& s) -> auto& { return s.node.backup.repartition; }),
      bucket_url(
          {"import-from",
           "Folder or bucket that 'perdure export' has filled. Used only when the cluster is "
           "created."},
          [](Settings& s) -> std::string& { return s.node.backup.import_from; },
          canonical_export_url),
      truth(
          {"start-paused",
           "Start no handler in the cluster until 'perdure cluster resume', or until this node is "
           "restarted without this setting. Queries and the admin API work."},
          [](Settings& s) -> auto& { return s.node.start_paused; }),
  };
}

std::vector<Option> invocation_options() {
  constexpr Duration ever = hours(24 * 3650);
  return {
      text({"request-identity-private-key-pem-file",
            "PEM file with an Ed25519 private key for signing requests to handlers. The server "
            "logs the public key at startup; services configured with it reject other requests. If "
            "unset, requests are not signed."},
           "FILE", [](Settings& s) -> std::string& { return s.signing_key_file; }),
      text({"http-proxy",
            "Forward proxy for http:// deployments, as http://[USER:PASSWORD@]HOST:PORT. If unset, "
            "the variable http_proxy or HTTP_PROXY."},
           "URL", [](Settings& s) -> std::string& { return s.http_proxy; }),
      text({"https-proxy",
            "Forward proxy for https:// deployments. If unset, the variable https_proxy or "
            "HTTPS_PROXY."},
           "URL", [](Settings& s) -> std::string& { return s.https_proxy; }),
      text({"no-proxy",
            "Comma-separated hosts, domains and networks of deployments that are reached without a "
            "proxy, or * for all. If unset, the variable no_proxy or NO_PROXY."},
           "HOST,...", [](Settings& s) -> std::string& { return s.no_proxy; }),
      list({"deployment-routing-headers",
            "Names of additional headers by which a proxy chooses the version of a service. "
            "Registrations of one URI are different deployments if they differ in one of them."},
           "header names", "NAME", header_name,
           [](Settings& s) -> Strings& { return s.node.deployment_routing_headers; }),
      duration<Duration>({"discovery-timeout",
                          "How long a registration waits for the deployment's manifest, including "
                          "its cold start."},
                         milliseconds(100), hours(1),
                         [](Settings& s) -> auto& { return s.node.discovery_timeout; }),
      text(
          {"aws-assume-role-external-id",
           "External ID that the server presents when it assumes the role of a Lambda deployment."},
          "ID", [](Settings& s) -> std::string& { return s.node.serverless.external_id; }),
      bytes<std::size_t>(
          {"request-compression-threshold",
           "Compress a request to a Lambda function from this size on, if its SDK supports that."},
          0, 4u << 20,
          [](Settings& s) -> auto& { return s.node.serverless.compression_threshold_bytes; }),
      truth({"protocol-v7",
             "Offer version 7 of the service protocol to new invocations. If false, they use at "
             "most version 6. Invocations that have started keep their version."},
            [](Settings& s) -> bool& { return s.node.protocol_v7; }),
      duration<milliseconds>(
          {"inactivity-timeout",
           "Ask a handler to suspend after it has sent no message for this long. With 0ms, "
           "handlers run in request-response mode, as over HTTP/1.1: they suspend at every wait "
           "and are invoked again."},
          milliseconds(0), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.inactivity_timeout; }),
      duration<milliseconds>(
          {"abort-timeout",
           "Abort the attempt if the handler is still running this long after it was asked to "
           "suspend."},
          milliseconds(1), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.abort_timeout; }),
      duration<milliseconds>(
          {"journal-retention", "How long the journal of a completed invocation is kept."},
          milliseconds(0), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.journal_retention; }),
      duration<milliseconds>(
          {"failure-retention",
           "How long the result and the journal of a failed invocation are kept at least."},
          milliseconds(0), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.failure_retention; }),
      duration<milliseconds>(
          {"idempotency-retention",
           "How long the result of a client's request, or of a call with an idempotency key, is "
           "kept."},
          milliseconds(0), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.idempotency_retention; }),
      duration<milliseconds>({"workflow-retention", "How long a completed workflow is kept."},
                             milliseconds(0), ever,
                             [](Settings& s) -> auto& {
                               return s.node.invocation_defaults.workflow_completion_retention;
                             }),
      duration<milliseconds>(
          {"retry-initial-interval", "Delay before the first retry of a failed attempt."},
          milliseconds(1), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.retry_initial_interval; }),
      duration<milliseconds>(
          {"retry-max-interval", "Maximum delay between retries."}, milliseconds(1), ever,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.retry_max_interval; }),
      number_or_no_end(
          {"retry-max-attempts",
           "Maximum number of attempts of one step, including the first. Attempts that fail with "
           "an explicit retry delay do not count."},
          1, 1'000'000'000,
          [](Settings& s) -> auto& { return s.node.invocation_defaults.retry_max_attempts; }),
      choice<wire::OnMaxAttempts>(
          {"retry-on-max-attempts",
           "What happens to an invocation after 'retry-max-attempts': it is paused until an "
           "operator resumes it, or it is killed."},
          {{"pause", wire::OnMaxAttempts::pause}, {"kill", wire::OnMaxAttempts::kill}},
          [](Settings& s) -> auto& { return s.node.invocation_defaults.retry_on_max_attempts; }),
      truth({"lazy-state",
             "Send state entries to a handler when it reads them, instead of sending all state at "
             "the start of each attempt."},
            [](Settings& s) -> bool& { return s.node.invocation_defaults.enable_lazy_state; }),
  };
}

void append(std::vector<Option>& all, std::string_view section, std::vector<Option> more) {
  for (Option& option : more) {
    option.section = section;
    all.push_back(std::move(option));
  }
}

std::vector<Option> make_options() {
  std::vector<Option> all;
  append(all, "Server", server_options());
  append(all, "Cluster", cluster_options());
  append(all, "Orchestration", orchestration_options());
  append(all, "Security", security_options());
  append(all, "Limits", limit_options());
  append(all, "Storage", storage_options());
  append(all, "Backup", backup_options());
  append(all, "Invocations", invocation_options());
  for (Option& option : all) {
    if (follows_memory(option.name)) option.doc += " A small 'memory' lowers the default.";
    if (option.name == "shards") option.default_text = "one per usable CPU, at most 8";
    if (option.name == "blocking-threads") option.default_text = "one per usable CPU, 4 to 8";
  }
  return all;
}

}  // namespace

Settings::Settings() {
  static const std::uint32_t cpus = std::min(usable_cpus(), 8U);
  process.shards = cpus;
  process.blocking_threads = std::max<std::size_t>(process.blocking_threads, cpus);
}

const std::vector<Option>& all_options() {
  static const std::vector<Option> options = make_options();
  return options;
}

}  // namespace perdure::net
