#include "net/config/review.h"

#include <sys/stat.h>

#include <set>
#include <sstream>

#include "engine/backup/window.h"
#include "engine/wire/values.h"
#include "host/input/variables.h"
#include "net/config/addresses.h"
#include "net/config/text_file.h"
#include "net/secret.h"
#include "net/sockets/address.h"

namespace perdure::net {
namespace {

struct Listening {
  std::string setting, address;
};

std::vector<Listening> open_ports(const Settings& settings) {
  const node::Options& node = settings.node;
  std::vector<Listening> ports;
  if (node.has(membership::NodeRole::ingress)) ports.push_back({"ingress", node.ingress_address});
  if (node.has(membership::NodeRole::admin)) ports.push_back({"admin", node.admin_address});
  ports.push_back({"node", node.node_address});
  return ports;
}

bool collide(const std::string& one, const std::string& other) {
  if (one.starts_with(unix_scheme) || other.starts_with(unix_scheme)) return one == other;
  const Result<HostPort> a = parse_host_port(one);
  const Result<HostPort> b = parse_host_port(other);
  if (!a || !b || a->port == 0 || a->port != b->port) return false;
  return a->host == b->host || a->host.empty() || b->host.empty();
}

// Returns "" if the port is protected or only this machine can reach it.
std::string exposure_of(const Listening& port, const Settings& settings) {
  if (is_local_address(port.address)) return "";
  const std::string start = "the " + port.setting + " port listens on " + port.address;
  const std::string unprotected =
      "UNPROTECTED PORT: " + start + ", and any client that reaches it can ";
  if (port.setting == "node") {
    if (!settings.secret_file.empty() || !settings.tls.cert.empty()) return "";
    return unprotected + "read all data and remove nodes; set --secret-file or --tls-cert";
  }
  const bool is_ingress = port.setting == "ingress";
  const PortFiles& files = is_ingress ? settings.access.ingress : settings.access.admin;
  if (files.tokens.empty() && files.tls_client_ca.empty() &&
      !settings.access.oidc.protects(port.setting)) {
    return unprotected + (is_ingress ? "invoke every public handler" : "read and change all data") +
           "; set --" + port.setting + "-tokens-file";
  }
  if (!files.tls_cert.empty()) return "";
  return start + " without TLS, so tokens cross the network unencrypted; set --" + port.setting +
         "-tls-cert";
}

void warn_of_readable_secrets(const Settings& settings, std::vector<std::string>& warnings) {
  const AccessOptions& access = settings.access;
  for (const std::string& path :
       std::set{settings.secret_file, settings.signing_key_file, settings.tls.key,
                access.ingress.tls_key, access.ingress.tokens, access.admin.tls_key,
                access.admin.tokens}) {
    struct stat facts = {};
    if (::stat(path.c_str(), &facts) != 0 || (facts.st_mode & S_IROTH) == 0) continue;
    warnings.push_back("'" + path + "' holds a secret and is world-readable; run chmod o-r on it");
  }
}

// Such a secret is easy to guess. It is not refused, because other nodes and clients may use it.
void warn_of_unexpanded_secrets(const Settings& settings, std::vector<std::string>& warnings) {
  for (const std::string& path : std::set{settings.secret_file, settings.access.ingress.tokens,
                                          settings.access.admin.tokens}) {
    struct stat facts = {};  // A pipe can be read only once.
    if (::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) continue;
    std::istringstream lines(read_text_file(path).value_or(""));
    std::string line;
    for (std::size_t number = 1; std::getline(lines, line); ++number) {
      line.resize(std::min(line.find('#'), line.size()));
      const std::string_view text = wire::bare_value(line);
      const std::string_view last_word =
          wire::bare_value(text.substr(text.find_last_of(" \t") + 1));
      if (!host::is_only_a_variable(text) && !host::is_only_a_variable(last_word)) continue;
      warnings.push_back("the secret in line " + std::to_string(number) + " of '" + path +
                         "' is a variable that was not expanded; write its value");
    }
  }
}

void warn_of_ignored_secret(const std::string& path, std::vector<std::string>& warnings) {
  struct stat facts = {};  // A pipe can be read only once.
  if (::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) return;
  const Result<SecretFile> file = read_secrets(path);
  if (file && !file->warning.empty()) warnings.push_back("'" + path + "': " + file->warning);
}

// Returns why a setting that was given changes nothing, or "".
std::string why_without_effect(const Option& option, const Settings& settings) {
  const node::Options& node = settings.node;
  for (const auto& [role, word] : {std::pair(membership::NodeRole::ingress, "ingress"),
                                   std::pair(membership::NodeRole::admin, "admin")}) {
    if (option.name.starts_with(word) && !node.has(role)) {
      return std::string("'roles' does not include ") + word;
    }
  }
  const OidcOptions& oidc = settings.access.oidc;
  if (option.name == "oidc-ports" && oidc.issuer.empty()) return "'oidc-issuer' is not set";
  if (option.name == "oidc-scopes" && oidc.client_id.empty()) return "'oidc-client-id' is not set";
  const bool tunes_backups = option.section == "Backup" && option.name != "snapshot-destination" &&
                             option.name != "start-paused" && option.name != "repartition" &&
                             option.name != "import-from" && !option.name.starts_with("restore-");
  if (tunes_backups && node.backup.destination.empty()) return "'snapshot-destination' is not set";
  if (option.name == "leave-timeout" && !settings.leave_on_stop && settings.stateful_set.empty()) {
    return "neither 'leave-on-stop' nor 'stateful-set' is set";
  }
  if ((option.name == "remove-stateless-after" || option.name == "replace-after") &&
      !node.has(membership::NodeRole::metadata)) {
    return "'roles' does not include metadata";
  }
  const wire::EffectiveOptions& invocations = node.invocation_defaults;
  if (option.name == "retry-on-max-attempts" && !invocations.retry_max_attempts) {
    return "'retry-max-attempts' is unlimited";
  }
  return "";
}

}  // namespace

Result<void> check_combination(const Settings& settings) {
  if (const Result<void> limits = node::check_limits(settings.node); !limits) {
    return fail(Code::invalid,
                "--request-bytes-max and --segment-bytes do not match: " + limits.error().detail);
  }
  if (settings.node.backup.restore_beside_original && settings.node.backup.restore_from.empty()) {
    return fail(Code::invalid, "--restore-beside-original needs --restore-from");
  }
  if (!settings.node.backup.restore_to.empty() && settings.node.backup.restore_from.empty()) {
    return fail(Code::invalid, "--restore-to needs --restore-from, the bucket that has the point");
  }
  if (settings.node.backup.repartition && settings.node.backup.restore_from.empty()) {
    return fail(Code::invalid,
                "--repartition needs --restore-from; without a backup, use 'perdure export' and "
                "--import-from");
  }
  if (!settings.node.backup.import_from.empty() && !settings.node.backup.restore_from.empty()) {
    return fail(Code::invalid, "give either --import-from or --restore-from, not both");
  }
  if (settings.node.rejoin && settings.node.join.empty()) {
    return fail(Code::invalid, "--rejoin needs --join, or a removed node would create a cluster");
  }
  const std::vector<Listening> ports = open_ports(settings);
  for (std::size_t i = 0; i < ports.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (!collide(ports[i].address, ports[j].address)) continue;
      return fail(Code::invalid, "--" + ports[j].setting + " and --" + ports[i].setting +
                                     " both listen on " + ports[i].address +
                                     "; give each its own port");
    }
  }
  return {};
}

std::vector<std::string> warnings_about(const Serve& serve) {
  const node::Options& node = serve.settings.node;
  std::vector<std::string> warnings = serve.warnings;
  for (const Option& option : all_options()) {
    const auto origin = serve.origins.find(option.name);
    if (origin == serve.origins.end()) continue;
    const std::string why = why_without_effect(option, serve.settings);
    if (!why.empty()) warnings.push_back(origin->second + " has no effect, because " + why);
  }
  if (serve.settings.process.data_dir.starts_with('~')) {
    warnings.push_back("the '~' in the data directory '" + serve.settings.process.data_dir +
                       "' is not expanded; write the full path");
  }
  // Only a warning, because a node that has data ignores the setting.
  if (const Result<void> spelled = backup::check_point_or_time(node.backup.restore_to); !spelled)
    warnings.push_back("a restore would refuse 'restore-to': " + spelled.error().detail);
  const wire::EffectiveOptions& invocations = node.invocation_defaults;
  if (invocations.retry_initial_interval > invocations.retry_max_interval) {
    warnings.emplace_back(
        "'retry-initial-interval' is longer than 'retry-max-interval', which limits every delay");
  }
  for (const Listening& port : open_ports(serve.settings)) {
    const std::string exposure = exposure_of(port, serve.settings);
    if (!exposure.empty()) warnings.push_back(exposure);
  }
  warn_of_readable_secrets(serve.settings, warnings);
  warn_of_unexpanded_secrets(serve.settings, warnings);
  warn_of_ignored_secret(serve.settings.secret_file, warnings);
  return warnings;
}

std::vector<std::string> warnings_about(const Serve& serve, const StoredSettings& stored) {
  const node::Options& node = serve.settings.node;
  std::vector<std::string> warnings;
  if (serve.origins.contains("partitions") && node.partitions != stored.partitions) {
    warnings.push_back(serve.origins.at("partitions") +
                       " has no effect: the cluster was created with " +
                       std::to_string(stored.partitions) + " partitions");
  }
  if (serve.origins.contains("shards") && serve.settings.process.shards > stored.shards) {
    warnings.push_back(serve.origins.at("shards") + " has only a partial effect: at most " +
                       std::to_string(stored.shards) +
                       " shards run partitions in this start; the event reshard.skipped says why");
  }
  if (serve.origins.contains("replication") &&
      log::to_text(node.replication) != log::to_text(stored.replication)) {
    warnings.push_back(
        serve.origins.at("replication") + " has no effect: the cluster's replication is " +
        log::to_text(stored.replication) + "; change it with 'perdure cluster reconfigure'");
  }
  return warnings;
}

}  // namespace perdure::net
