#include "net/options.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/wire/values.h"
#include "net/config/addresses.h"
#include "net/cpus.h"
#include "net/memory/setting.h"
#include "net/objects/open.h"
#include "net/orchestration/settings.h"
#include "net/units.h"

namespace perdure::net {
namespace {

// A field of the settings, by a function that finds it.
template <class T>
using Find = T& (*)(Settings&);

template <class T>
T default_of(Find<T> find) {
  Settings defaults;
  return find(defaults);
}

struct Words {  // what every row has
  std::string_view name, doc;
};

Option row(const Words& words, std::string type, std::string placeholder,
           std::string default_text) {
  Option option;
  option.name = words.name;
  option.doc = words.doc;
  option.type = std::move(type);
  option.placeholder = std::move(placeholder);
  option.default_text = std::move(default_text);
  return option;
}

// A row for one field, which `parse` reads from text and `show` writes as text.
template <class T, class Parse, class Show>
Option field(const Words& words, std::string type, std::string placeholder, Find<T> find,
             Parse parse, Show show) {
  Option option = row(words, std::move(type), std::move(placeholder), show(default_of(find)));
  option.set = [find, parse](Settings& settings, std::string_view value) -> Result<void> {
    TRY(parsed, parse(value));
    find(settings) = static_cast<T>(std::move(parsed));
    return {};
  };
  option.get = [find, show](Settings settings) -> std::string { return show(find(settings)); };
  return option;
}

std::unexpected<Error> wrong_value(std::string_view value, const std::string& why) {
  return fail(Code::invalid, "'" + std::string(value) + "' " + why);
}

template <class T>
struct Range {
  T least, most;
  Result<T> (*parse)(std::string_view);
  std::string (*show)(T);

  std::string text() const { return show(least) + " to " + show(most); }
  Result<T> operator()(std::string_view value) const {
    TRY(parsed, parse(value));
    if (parsed < least || parsed > most) return wrong_value(value, "is not in the range " + text());
    return parsed;
  }
};

Option with_range(Option option, std::string range) {
  option.range = std::move(range);
  return option;
}

std::string as_is(const std::string& value) { return value; }
std::string number_as_text(std::uint64_t value) { return std::to_string(value); }
std::string truth_as_text(std::optional<bool> is) { return !is ? "" : *is ? "true" : "false"; }

std::string list_as_text(const std::vector<std::string>& items) {
  std::string joined;
  for (const std::string& item : items) joined += (joined.empty() ? "" : ",") + item;
  return joined;
}

// Other words for keywords, Restate's among them.
std::string standard_keyword(std::string_view value) {
  static const std::map<std::string, std::string> synonyms = {{"trace", "debug"},
                                                              {"information", "info"},
                                                              {"warning", "warn"},
                                                              {"err", "error"},
                                                              {"text", "pretty"},
                                                              {"plain", "pretty"},
                                                              {"compact", "pretty"},
                                                              {"infinite", "unlimited"},
                                                              {"infinity", "unlimited"},
                                                              {"inf", "unlimited"},
                                                              {"http-ingress", "ingress"},
                                                              {"log-server", "log"},
                                                              {"metadata-server", "metadata"}};
  const std::string word = wire::keyword_of(value);
  const auto found = synonyms.find(word);
  return found == synonyms.end() ? word : found->second;
}

// Only a line ending is removed, because a path may contain blanks and quotes.
Option text(Words words, std::string placeholder, Find<std::string> find) {
  const bool is_required = !default_of(find).empty();
  const auto parse = [is_required](std::string_view value) -> Result<std::string> {
    if (value.empty() && is_required) return fail(Code::invalid, "the value must not be empty");
    return std::string(is_required ? value : value.substr(0, value.find_last_not_of("\r\n") + 1));
  };
  return field(words, "string", std::move(placeholder), find, parse, as_is);
}

Option name(Words words, Find<std::string> find) {
  const auto parse = [](std::string_view value) -> Result<std::string> {
    const std::string_view bare = wire::bare_value(value);
    const bool plain = std::ranges::all_of(bare, [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '.' || c == '_' || c == '-';
    });
    if (plain && !bare.empty() && bare.size() <= 64) return std::string(bare);
    return wrong_value(
        value, "is not a valid name: use 1 to 64 letters, digits, dots, underscores or dashes");
  };
  return with_range(field(words, "name", "NAME", find, parse, as_is),
                    "1 to 64 characters from a-z A-Z 0-9 . _ -");
}

using ParseAddress = Result<std::string> (*)(std::string_view, std::string_view);

// The default supplies a missing host or port.
Option address(Words words, Find<std::string> find, ParseAddress complete = tcp_address) {
  const auto parse = [complete, usual = default_of(find)](std::string_view value) {
    return complete(value, usual);
  };
  return field(words, "address", "HOST:PORT", find, parse, as_is);
}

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

template <class Int>
Option number(Words words, std::uint64_t least, std::uint64_t most, Find<Int> find) {
  const Range<std::uint64_t> range{least, most, parse_number, number_as_text};
  return with_range(field(words, "integer", "N", find, range, number_as_text), range.text());
}

Option number_or_no_end(Words words, std::uint64_t least, std::uint64_t most,
                        Find<std::optional<std::uint64_t>> find) {
  const Range<std::uint64_t> range{least, most, parse_number, number_as_text};
  const auto parse = [range](std::string_view value) -> Result<std::optional<std::uint64_t>> {
    if (standard_keyword(value) == "unlimited") return std::nullopt;
    TRY(parsed, range(value));
    return parsed;
  };
  const auto show = [](std::optional<std::uint64_t> value) {
    return value ? std::to_string(*value) : "unlimited";
  };
  return with_range(field(words, "integer or unlimited", "N|unlimited", find, parse, show),
                    range.text());
}

template <class Int>
Option bytes(Words words, std::uint64_t least, std::uint64_t most, Find<Int> find) {
  const Range<std::uint64_t> range{least, most, parse_bytes, bytes_as_text};
  return with_range(field(words, "size", "SIZE", find, range, bytes_as_text), range.text());
}

// A size per second. "unlimited" stands for 0, where the range includes that.
Option rate(Words words, std::uint64_t least, std::uint64_t most, Find<std::uint64_t> find) {
  Option option = bytes(words, least, most, find);
  option.set = [set = option.set, least](Settings& settings, std::string_view value) {
    const std::string word = standard_keyword(value);
    if (word == "unlimited" && least == 0) return set(settings, "0");
    const bool has_suffix = word.ends_with("/s") || word.ends_with("/sec");
    return set(settings, has_suffix
                             ? wire::bare_value(value).substr(0, wire::bare_value(value).rfind('/'))
                             : value);
  };
  return option;
}

template <class Span>
Option duration(Words words, Duration least, Duration most, Find<Span> find) {
  const Range<Duration> range{least, most, parse_duration, duration_as_text};
  const auto parse = [range](std::string_view value) -> Result<Span> {
    TRY(parsed, range(value));
    return std::chrono::duration_cast<Span>(parsed);
  };
  return with_range(field(words, "duration", "DURATION", find, parse, duration_as_text),
                    range.text());
}

Option truth(Words words, Find<bool> find) {
  return field(words, "true or false", "true|false", find, parse_truth, truth_as_text);
}

Option truth_or_neither(Words words, Find<std::optional<bool>> find) {
  return field(words, "true or false", "true|false", find, parse_truth, truth_as_text);
}

template <class Enum>
Option choice(Words words, std::vector<std::pair<std::string, Enum>> values, Find<Enum> find) {
  std::string type = "one of: ", placeholder;
  for (const auto& [word, value] : values) {
    type += (placeholder.empty() ? "" : ", ") + word;
    placeholder += (placeholder.empty() ? "" : "|") + word;
  }
  const auto parse = [values, type](std::string_view text) -> Result<Enum> {
    for (const auto& [word, value] : values) {
      if (word == wire::keyword_of(text) || word == standard_keyword(text)) return value;
    }
    return wrong_value(text, "is not " + type);
  };
  const auto show = [values](Enum value) {
    return std::ranges::find(values, value, &std::pair<std::string, Enum>::second)->first;
  };
  return field(words, type, placeholder, find, parse, show);
}

// `item` is the placeholder of one item.
Option list(Words words, std::string_view items, std::string_view item,
            Result<std::string> (*parse_item)(std::string_view),
            Find<std::vector<std::string>> find) {
  const auto parse = [parse_item](std::string_view value) -> Result<std::vector<std::string>> {
    std::vector<std::string> parts = wire::list_value(value);
    for (std::string& part : parts) {
      TRY(parsed, parse_item(part));
      part = parsed;
    }
    return parts;
  };
  return field(words, "comma-separated " + std::string(items), std::string(item) + ",...", find,
               parse, list_as_text);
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
      duration<Duration>({"drain", "How long a graceful shutdown waits for in-flight requests."},
                         milliseconds(0), minutes(10),
                         [](Settings& s) -> auto& { return s.node.drain; }),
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
      text({"secret-file",
            "File whose first line is the cluster's shared secret (at least 16 bytes). If set, "
            "other nodes must prove that they know it, and so must requests to the node port that "
            "change something or read stored data."},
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
  return {
      text({"ingress-tls-cert",
            "PEM file with the certificate chain of the ingress, which then accepts only TLS. It "
            "is reloaded when it changes."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tls_cert; }),
      text({"ingress-tls-key", "PEM file with the private key for 'ingress-tls-cert'."}, "FILE",
           [](Settings& s) -> std::string& { return s.access.ingress.tls_key; }),
      text({"ingress-tls-client-ca",
            "PEM file with CA certificates. If set, clients of the ingress must show a certificate "
            "that one of them signed."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tls_client_ca; }),
      text({"ingress-tokens-file",
            "File of bearer tokens for the ingress, with lines like 'NAME ROLE,... TOKEN'. Every "
            "request but the health check then needs a token with the role invoke or admin. It is "
            "reloaded when it changes."},
           "FILE", [](Settings& s) -> std::string& { return s.access.ingress.tokens; }),
      text({"admin-tls-cert",
            "PEM file with the certificate chain of the admin port, which then accepts only TLS. "
            "It is reloaded when it changes."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tls_cert; }),
      text({"admin-tls-key", "PEM file with the private key for 'admin-tls-cert'."}, "FILE",
           [](Settings& s) -> std::string& { return s.access.admin.tls_key; }),
      text({"admin-tls-client-ca",
            "PEM file with CA certificates. If set, clients of the admin port must show a "
            "certificate that one of them signed."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tls_client_ca; }),
      text({"admin-tokens-file",
            "File of bearer tokens for the admin port, with lines like 'NAME ROLE,... TOKEN'. "
            "Every request but the health check then needs a token: with the role read to read and "
            "query, and with the role admin to change. It is reloaded when it changes."},
           "FILE", [](Settings& s) -> std::string& { return s.access.admin.tokens; }),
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
  };
}

Option bucket_url(Words words, Find<std::string> find) {
  const auto parse = [](std::string_view value) -> Result<std::string> {
    const std::string_view bare = wire::bare_value(value);
    return bare.empty() ? Result<std::string>() : canonical_bucket_url(bare);
  };
  return field(words, "string", "URL", find, parse, as_is);
}

std::vector<Option> backup_options() {
  return {
      bucket_url({"snapshot-destination",
                  "Bucket for snapshots and the log archive: s3://bucket/prefix or file:///path. "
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
      bucket_url(
          {"restore-from",
           "Bucket to restore a cluster from. Used only when the cluster is created, so it is "
           "harmless on a node that has data or joins others."},
          [](Settings& s) -> std::string& { return s.node.backup.restore_from; }),
      text({"restore-to",
            "Restore point, as 'perdure backup list' names it. If unset, the latest one."},
           "POINT", [](Settings& s) -> std::string& { return s.node.backup.restore_to; }),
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
          {"idempotency-retention",
           "How long the result of a request with an idempotency key is kept."},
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

std::string nearest(std::string_view word, std::span<const std::string> candidates) {
  const auto changes = [&](std::string_view other) {  // Levenshtein's distance
    std::vector<std::size_t> above(other.size() + 1);
    for (std::size_t i = 0; i < above.size(); ++i) above[i] = i;
    for (std::size_t i = 0; i < word.size(); ++i) {
      std::vector<std::size_t> here = {i + 1};
      for (std::size_t j = 0; j < other.size(); ++j) {
        const std::size_t replaced = above[j] + (word[i] == other[j] ? 0 : 1);
        here.push_back(std::min({replaced, above[j + 1] + 1, here[j] + 1}));
      }
      above = std::move(here);
    }
    return above.back();
  };
  const auto best = std::ranges::min_element(candidates, {}, changes);
  return best == candidates.end() ? "" : *best;
}

}  // namespace perdure::net
