#include "net/config/restate.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "engine/wire/json.h"
#include "engine/wire/values.h"
#include "host/input/variables.h"
#include "net/config/addresses.h"
#include "net/config/sources.h"

namespace perdure::net {
namespace {

// How a value of Restate becomes one of ours.
enum class Conversion {
  same,
  port,
  host,
  log_filter,
  sibling,
  region,
  zone,
  bucket_endpoint,
  bucket_region
};

struct Counterpart {
  std::string_view theirs, ours;
  Conversion conversion = Conversion::same;
  std::string_view note = "";
};

// A later row overrides an earlier one for the same setting of ours.
constexpr Counterpart counterparts[] = {
    {"base-dir", "data-dir", Conversion::sibling,
     "Perdure cannot open Restate's data, so this is a new directory beside it"},
    {"admin.deployment-routing-headers", "deployment-routing-headers"},
    {"cluster-name", "cluster-name"},
    {"node-name", "node-name"},
    {"roles", "roles"},
    {"auto-provision", "auto-provision"},
    {"default-num-partitions", "partitions"},
    {"default-replication", "replication"},
    {"bifrost.replicated-loglet.default-log-replication", "replication"},
    {"default-thread-pool-size", "shards"},
    {"location", "region", Conversion::region},
    {"location", "zone", Conversion::zone},
    {"shutdown-timeout", "drain"},
    {"log-filter", "log-level", Conversion::log_filter, "Perdure has one level for all modules"},
    {"log-format", "log-format"},
    {"bind-port", "node", Conversion::port},
    {"bind-ip", "node", Conversion::host},
    {"bind-address", "node"},
    {"advertised-host", "advertised-node"},
    {"advertised-address", "advertised-node"},
    {"metadata-client.addresses", "join"},
    {"ingress.bind-port", "ingress", Conversion::port},
    {"bind-ip", "ingress", Conversion::host},
    {"ingress.bind-ip", "ingress", Conversion::host},
    {"ingress.bind-address", "ingress"},
    {"ingress.advertised-ingress-endpoint", "advertised-ingress"},
    {"ingress.advertised-address", "advertised-ingress"},
    {"ingress.concurrent-api-requests-limit", "concurrent-requests-max", Conversion::same,
     "Perdure's limit applies to each shard"},
    {"networking.message-size-limit", "request-bytes-max"},
    {"worker.invoker.message-size-limit", "request-bytes-max"},
    {"ingress.request-size-limit", "request-bytes-max"},
    {"admin.bind-port", "admin", Conversion::port},
    {"bind-ip", "admin", Conversion::host},
    {"admin.bind-ip", "admin", Conversion::host},
    {"admin.bind-address", "admin"},
    {"request-identity-private-key-pem-file", "request-identity-private-key-pem-file"},
    {"worker.invoker.request-identity-private-key-pem-file",
     "request-identity-private-key-pem-file"},
    {"aws-assume-role-external-id", "aws-assume-role-external-id"},
    {"worker.invoker.aws-assume-role-external-id", "aws-assume-role-external-id"},
    {"request-compression-threshold", "request-compression-threshold"},
    {"worker.invoker.request-compression-threshold", "request-compression-threshold"},
    {"worker.invoker.inactivity-timeout", "inactivity-timeout"},
    {"worker.invoker.abort-timeout", "abort-timeout"},
    {"worker.invoker.concurrent-invocations-limit", "concurrent-invocations-max", Conversion::same,
     "Perdure's limit applies to each shard"},
    {"worker.invoker.disable-eager-state", "lazy-state"},
    {"default-journal-retention", "journal-retention"},
    {"default-idempotency-retention", "idempotency-retention"},
    {"default-workflow-completion-retention", "workflow-retention"},
    {"default-retry-policy.initial-interval", "retry-initial-interval"},
    {"default-retry-policy.max-interval", "retry-max-interval"},
    {"default-retry-policy.max-attempts", "retry-max-attempts", Conversion::same,
     "Perdure counts the attempts of each step"},
    {"default-retry-policy.on-max-attempts", "retry-on-max-attempts"},
    {"worker.snapshots.destination", "snapshot-destination", Conversion::same,
     "Perdure cannot read Restate's snapshots; choose a prefix of its own"},
    {"worker.snapshots.aws-endpoint-url", "snapshot-destination", Conversion::bucket_endpoint},
    {"worker.snapshots.aws-region", "snapshot-destination", Conversion::bucket_region},
    {"worker.snapshots.snapshot-interval", "snapshot-interval"},
    {"worker.snapshots.num-retained", "snapshots-retained"},
    {"experimental-enable-protocol-v7", "protocol-v7"},
    {"http-proxy", "http-proxy"},
    {"no-proxy", "no-proxy"},
    {"worker.invoker.http-proxy", "http-proxy"},
    {"worker.invoker.no-proxy", "no-proxy"},
};

// What to do about the keys that contain these words. Their values may be secret, and are never
// printed. TLS is not translated, because Perdure would accept more certificates than Restate.
constexpr std::pair<std::string_view, std::string_view> replacements[] = {
    {"aws-access-key-id", "set the variable AWS_ACCESS_KEY_ID"},
    {"aws-secret-access-key", "set the variable AWS_SECRET_ACCESS_KEY"},
    {"aws-session-token", "set the variable AWS_SESSION_TOKEN"},
    {"aws-profile", "set the variable AWS_PROFILE"},
    {"additional-request-headers", "register each deployment with additional_headers"},
    {"kafka-clusters", "use POST /kafka-clusters"},
    {"tls.cert-file", "set tls-cert"},
    {"tls.key-file", "set tls-key"},
    {"tls.ca-files", "set tls-ca, which admits every certificate of that CA,"},
    {"total-memory-size", "set memory, the budget of the whole process,"},
    {"tracing-endpoint", "set the variable OTEL_EXPORTER_OTLP_ENDPOINT"},
    {"tracing-services-endpoint", "set the variable OTEL_EXPORTER_OTLP_ENDPOINT"},
    {"tracing-headers", "set the variable OTEL_EXPORTER_OTLP_HEADERS"},
};

// These override Restate's own variables. It also reads the proxy variables, as Perdure does.
constexpr std::pair<std::string_view, std::string_view> unprefixed_variables[] = {
    {"RUST_LOG=", "log-filter"},
    {"AWS_EXTERNAL_ID=", "aws-assume-role-external-id"},
    {"MEMORY_LIMIT=", "rocksdb-total-memory-size"},
};

// Keys of Restate's server start with one of these. The variables of its CLI and SDKs do not.
constexpr std::string_view restate_server_prefixes[] = {
    "admin.",   "bifrost.",    "default-", "disable-",    "experimental-",   "gossip-",
    "ingress.", "listen-mode", "log-",     "metadata-",   "networking.",     "rocksdb-",
    "tracing-", "worker.",     "max-",     "force-node-", "use-random-ports"};

struct RestateValue {
  std::string shown;  // the key or the variable as it was written
  std::string text;
};
using RestateValues = std::map<std::string, RestateValue>;  // by the key in Restate's file

const Counterpart* counterpart_of(std::string_view key) {
  const auto* const found = std::ranges::find(counterparts, key, &Counterpart::theirs);
  return found == std::end(counterparts) ? nullptr : found;
}

bool is_restate_key(std::string_view key) {
  return counterpart_of(key) != nullptr ||
         std::ranges::any_of(restate_server_prefixes,
                             [key](std::string_view prefix) { return key.starts_with(prefix); });
}

// Unlike a key in a file, a RESTATE_* variable cannot be a misspelt setting of ours.
bool configures_server(std::string_view key) {
  constexpr std::string_view prefixes[] = {"additional-request-headers",
                                           "aws-",
                                           "bootstrap-",
                                           "hlc-",
                                           "http2-",
                                           "initialization-",
                                           "process-",
                                           "storage-",
                                           "tls",
                                           "tokio-"};
  return is_restate_key(key) || key == "config" || key.contains('.') ||
         std::ranges::any_of(prefixes, [key](auto prefix) { return key.starts_with(prefix); });
}

// RESTATE_WORKER__INVOKER__ABORT_TIMEOUT is the key worker.invoker.abort-timeout.
RestateValues restate_variables(std::span<const std::string> environment) {
  constexpr std::string_view prefix = "RESTATE_";
  RestateValues values;
  for (const std::string& entry : environment) {
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with(prefix) || equals == std::string::npos) continue;
    std::string key = wire::keyword_of(entry.substr(prefix.size(), equals - prefix.size()));
    for (std::size_t at = 0; (at = key.find("--", at)) != std::string::npos;)
      key.replace(at, 2, ".");
    if (!configures_server(key)) continue;
    values[key] = {.shown = entry.substr(0, equals), .text = entry.substr(equals + 1)};
  }
  return values;
}

// Of a filter like "warn,restate=info": the level of Restate's own code.
std::string level_of_filter(std::string_view filter) {
  std::string level;
  for (const std::string& directive : wire::list_value(filter)) {
    if (directive.starts_with("restate=")) return directive.substr(directive.find('=') + 1);
    if (!directive.contains('=')) level = directive;
  }
  return level;
}

std::optional<std::string> with_bucket_option(const std::string& url, const std::string& option) {
  if (!url.starts_with("s3://")) return std::nullopt;
  return url + (url.contains('?') ? "&" : "?") + option;
}

// Returns nullopt if `text` has nothing for this row. `before` is what earlier rows gave the same
// setting, or its default.
std::optional<std::string> converted(const Counterpart& row, const std::string& text,
                                     const std::string& before) {
  const std::size_t dot = text.find('.');
  switch (row.conversion) {
    case Conversion::same: return text;
    case Conversion::sibling:
      return text.find_first_not_of("./") == std::string::npos
                 ? text + "/perdure-data"
                 : text.substr(0, text.find_last_not_of('/') + 1) + "-perdure";
    case Conversion::port: return ":" + text;  // Restate listens on all interfaces
    case Conversion::host:
      return tcp_address(text.contains(':') ? "[" + text + "]" : text, before).value_or(text);
    case Conversion::log_filter: return level_of_filter(text);
    case Conversion::bucket_endpoint: return with_bucket_option(before, "endpoint=" + text);
    case Conversion::bucket_region: return with_bucket_option(before, "region=" + text);
    case Conversion::region: return text.substr(0, dot);
    case Conversion::zone:
      return dot == std::string::npos ? std::nullopt : std::optional(text.substr(dot + 1));
  }
  return std::nullopt;
}

// A port is not opened unasked, because it has no credentials yet.
std::string loopback_warnings(const std::map<std::string, std::string>& translated) {
  if (!translated.contains("join") && !translated.contains("advertised-node")) return "";
  std::string lines;
  for (const std::string port : {"node", "ingress", "admin"}) {
    const std::string address = find_option(port)->get(Settings());
    if (!translated.contains(port))
      lines += "# " + port + " = \"" + address.substr(address.rfind(':')) + "\"\n";
  }
  if (lines.empty()) return "";
  return "\n# Warning: Restate listens on all interfaces by default, and Perdure only on "
         "loopback.\n"
         "# No other machine can join or call this node until you set:\n" +
         lines;
}

// A key or a value may have several lines, and TOML allows no control character in a comment.
std::string comment_line(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' ' || c == 0x7F; }, ' ');
  return "# " + text + "\n";
}

RestateValues all_restate_values(const std::vector<TomlEntry>& file,
                                 std::span<const std::string> environment) {
  RestateValues values = restate_variables(environment);
  for (const std::string& entry : environment) {
    for (const auto& [start, key] : unprefixed_variables) {
      if (!entry.starts_with(start)) continue;
      values[std::string(key)] = {.shown = entry.substr(0, start.size() - 1),
                                  .text = entry.substr(start.size())};
    }
  }
  std::map<std::string, std::string> tables;  // such as default-replication = {zone = 2, node = 3}
  for (const TomlEntry& entry : file) {
    const std::string table = entry.key.substr(0, entry.key.rfind('.'));
    if (table != entry.key && table.ends_with("replication")) {
      std::string& scopes = tables[table];
      scopes.append(scopes.empty() ? "" : ", ").append(entry.key.substr(table.size() + 1));
      scopes.append(": ").append(entry.text.value_or(""));
      continue;
    }
    values.emplace(entry.key, RestateValue{.shown = entry.key, .text = entry.text.value_or("")});
  }
  for (const auto& [key, scopes] : tables)
    values.emplace(key, RestateValue{.shown = key, .text = "{" + scopes + "}"});
  return values;
}

// Returns false if the value has no part for this row.
Result<bool> apply_counterpart(const Counterpart& row, const std::string& value,
                               const host::VariableCheck& variables, Settings& settings) {
  if (value.empty()) return fail(Code::invalid, "it has no value");
  if (const std::string variable(variables.find(value)); !variable.empty()) {
    return fail(Code::invalid, "'" + variable + "' was not expanded");
  }
  const Option* const option = find_option(row.ours);
  const auto text = converted(row, value, option->get(settings));
  if (!text && row.conversion == Conversion::zone) return false;
  if (!text) return fail(Code::invalid, "that is not an s3:// URL");
  TRY_VOID(option->set(settings, *text));
  return true;
}

std::string settings_without_counterpart(const RestateValues& values) {
  std::string lines;
  for (const auto& [key, value] : values) {
    if (counterpart_of(key) != nullptr) continue;
    lines += comment_line("  " + value.shown);
    if (key == "config") lines += comment_line("    translate the file that it names too");
    for (const auto& [words, advice] : replacements) {
      if (key.contains(words)) lines += comment_line("    " + std::string(advice) + " instead");
    }
  }
  return lines.empty() ? "" : "\n# Perdure has no setting for:\n" + lines;
}

std::string other_variables(const RestateValues& values, std::span<const std::string> environment) {
  std::set<std::string> names;
  for (const std::string& entry : environment) names.insert(entry.substr(0, entry.find('=')));
  for (const auto& [key, value] : values) names.erase(value.shown);
  std::string lines;
  for (const std::string& name : names) lines += comment_line("  " + name);
  return lines.empty() ? "" : "\n# These other variables are not translated:\n" + lines;
}

}  // namespace

bool is_read_by_restate(std::string_view entry) {
  return entry.starts_with("RESTATE_") ||
         std::ranges::any_of(unprefixed_variables,
                             [entry](const auto& each) { return entry.starts_with(each.first); });
}

std::string translate_restate(const std::vector<TomlEntry>& file,
                              std::span<const std::string> environment) {
  const RestateValues values = all_restate_values(file, environment);
  const host::VariableCheck variables(environment);
  Settings settings;
  std::map<std::string, std::string> comments;  // by our setting
  std::string refused;
  for (const Counterpart& row : counterparts) {
    const auto given = values.find(std::string(row.theirs));
    if (given == values.end()) continue;
    const std::string ours(row.ours);
    std::string line = given->second.shown;
    const Result<bool> applied = apply_counterpart(row, given->second.text, variables, settings);
    if (!applied) {
      refused += comment_line(line.append(" is our " + ours + ", but " + applied.error().detail));
    } else if (*applied) {
      if (comments.contains(ours) && row.conversion == Conversion::same)
        line += ", which overrides the above";
      comments[ours] += comment_line(line.append(row.note.empty() ? "" : ": ").append(row.note));
    }
  }

  std::string out;
  for (const Option& option : all_options()) {
    if (!comments.contains(option.name)) continue;
    out += comments[option.name] + option.name + " = ";
    wire::append_json(out, option.get(settings));
    out += '\n';
  }
  if (!refused.empty()) out += "\n" + refused;
  return out + loopback_warnings(comments) + settings_without_counterpart(values) +
         other_variables(values, environment);
}

std::string restate_file_hint(const std::vector<TomlEntry>& file) {
  std::string lines;
  bool is_restates = false;
  for (const TomlEntry& entry : file) {
    const Counterpart* const row = counterpart_of(entry.key);
    if (row != nullptr && row->theirs != row->ours) {
      lines += "  " + entry.key + " is our " + std::string(row->ours) + "\n";
    }
    // A misspelt setting of ours may start like one of Restate's.
    const bool may_be_ours = entry.key.starts_with("log-") || entry.key.starts_with("ingress.") ||
                             entry.key.starts_with("admin.") || entry.key.starts_with("max-");
    is_restates = is_restates || (row == nullptr && !may_be_ours && is_restate_key(entry.key));
  }
  if (lines.empty() && !is_restates) return "";
  return "The file has settings of Restate.\n" + lines;
}

std::vector<std::string> restate_variable_warnings(std::span<const std::string> environment) {
  std::vector<std::string> warnings;
  for (const auto& [key, value] : restate_variables(environment)) {
    const Counterpart* const row = counterpart_of(key);
    std::string advice = "Perdure has no such setting";
    for (const auto& [words, replacement] : replacements) {
      if (key.contains(words)) advice = std::string(replacement) + " instead";
    }
    if (row != nullptr) advice = "the corresponding setting is " + variable_of(row->ours);
    if (key == "config") advice = "'perdure config translate' converts the file for PERDURE_CONFIG";
    warnings.push_back(value.shown + " is ignored; " + advice);
  }
  return warnings;
}

}  // namespace perdure::net
