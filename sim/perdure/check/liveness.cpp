#include "sim/perdure/check/liveness.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/wire/features.h"
#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/obligations.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The bound of docs/user/cluster.md, for a request and for the core's readiness.
constexpr Duration served_within = seconds(10);
// Calls that earlier faults have delayed may take 20 s.
constexpr Duration settles_after_other_faults = seconds(20);
// The operator undoes all changes, and again once no earlier request can still take effect.
constexpr Duration settles_after_operator = seconds(35);
// A flapping node is then up while its status is checked, but does not count as stable yet.
constexpr Duration steady_at_the_end = seconds(22);
constexpr Duration filling_time = seconds(20), replacing_time = seconds(20);
constexpr Duration quiet_time = seconds(35);  // longer than any probation of a sick node
constexpr Duration wrap_up_time = seconds(15);
constexpr Duration request_interval = seconds(1), request_retry_pause = milliseconds(200);
constexpr Duration status_timeout = seconds(4), resize_interval = milliseconds(100);
constexpr Duration filler_interval = milliseconds(20);
constexpr std::size_t filler_bytes = 16 << 10;
// Repeated keys add records to the logs, but no rows.
constexpr std::uint64_t liveness_keys = 24;

Asked send_to(const std::string& node, std::uint64_t number, std::string body = "x") {
  return {.authority = node + ":8080",
          .method = "POST",
          .target = "/Echo/echo/send",
          .headers = {{"content-type", "text/plain"},
                      {"idempotency-key", fmt::format("liveness{}", number % liveness_keys)}},
          .body = std::move(body)};
}

std::string incompressible_text(Dice dice) {
  std::string text(filler_bytes, ' ');
  for (char& letter : text) letter = static_cast<char>(dice.between('!', '~'));
  return text;
}

Asked admin_request(const std::string& node, bool is_query) {
  return {.authority = node + ":9070",
          .method = is_query ? "POST" : "PATCH",
          .target = is_query ? "/query" : "/services/Echo",
          .headers = {{"content-type", "application/json"}, {"accept", "application/json"}},
          .body = is_query ? R"({"query":"SELECT count(*) FROM sys_invocation_status"})"
                           : R"({"public":true})"};
}

// The nodes that the log of each host has last called sick, suspect or dead.
class LoggedHealth {
 public:
  void see(const TraceEvent& event) {
    const auto key = [&event] { return std::pair(std::string(event.host), event.number("node")); };
    if (event.name == "node.shard.opened" && event.shard == 0) {
      std::erase_if(unhealthy_, [&event](const auto& each) { return each.first == event.host; });
    } else if (event.name == "node.sick" ||
               (event.name == "node.health" && event.text("is") != "alive")) {
      unhealthy_.insert(key());
    } else if (event.name == "node.recovered" || event.name == "node.health") {
      unhealthy_.erase(key());
    }
  }
  bool names(const std::string& host, std::uint64_t node) const {
    return unhealthy_.contains({host, node});
  }

 private:
  std::set<std::pair<std::string, std::uint64_t>> unhealthy_;
};

class LivenessClient {
 public:
  LivenessClient(io::World& world, Experiment& experiment, const Fleet& fleet,
                 const FleetShape& shape, const std::vector<faults::Fault>& active,
                 const LoggedHealth& logged)
      : world_(world),
        experiment_(experiment),
        fleet_(fleet),
        shape_(shape),
        faults_text_(show_all(active)),
        owed_(obligations_under(active, fleet.names())),
        logged_(logged) {}

  void run(Duration settle, bool expects_replacement) {
    if (!sleep(settle)) return;
    const Instant begun = world_.fibers.now();
    if (!can_trim_logs()) fill_disks_until_refused();
    const Duration filled_for = world_.fibers.now() - begun;
    io::Group clients(world_.fibers);
    for (std::size_t node = 0; node < fleet_.hosts().size(); ++node)
      clients.start("liveness.client", [this, node] { keep_asking(node); }, io::Stack::large);
    use_every_key();
    if (can_trim_logs())
      clients.start("liveness.filler", [this] { fill_disks(); }, io::Stack::large);
    if (!sleep(filling_time + replacing_time - filled_for)) return;
    const std::uint64_t changes = leader_changes();
    if (!sleep(quiet_time)) return;
    if (const std::uint64_t more = leader_changes() - changes; more > 0)
      report("liveness.stable", fmt::format("leaders still change, {} times lately", more));
    clients.stop();
    // So far the requests were only accepted. Their handlers must have run, too. The status is
    // checked before the faults are repaired, also if a distant node makes these calls slow.
    const Instant status_due =
        begun + filling_time + replacing_time + quiet_time + wrap_up_time - status_timeout;
    std::uint64_t key = 0;
    while (key < liveness_keys && world_.fibers.now() < status_due) require_result(key++);
    check_status(expects_replacement);
    while (key < liveness_keys) require_result(key++);
    experiment_.universe().recorder.count("check.liveness_finished", 1);
    experiment_.universe().recorder.count(property::its_word, 1);
    if (owed_.named_min > 0) experiment_.universe().recorder.count(property::not_silent, 1);
  }

 private:
  bool sleep(Duration time) {
    return world_.fibers.sleep_until(world_.fibers.now() + time).has_value();
  }

  void report(std::string check, const std::string& detail) {
    experiment_.report({.check = std::move(check),
                        .subject = "cluster",
                        .detail = fmt::format("under {}: {}", faults_text_, detail)});
  }

  const std::string& core_node() const {
    return *std::ranges::find_if(fleet_.names(),
                                 [this](const std::string& node) { return !owed_.concerns(node); });
  }

  Result<Answered> get(const std::string& node, std::string target) {
    return ask(world_, {.authority = node + ":5122", .method = "GET", .target = std::move(target)},
               world_.fibers.now() + status_timeout);
  }

  static std::string text_of(const Result<Answered>& response) {
    return response ? fmt::format("{} {}", response->status, response->body.substr(0, 300))
                    : response.error().detail;
  }

  // Empty if it is ready.
  std::string why_unready(const std::string& node) {
    const Result<Answered> response = get(node, "/health/ready");
    return response && response->status == 200 ? "" : text_of(response);
  }

  // A node that owes no progress must serve only for as long as it reports ready.
  void require_served(const std::string& node, const Asked& request) {
    const Instant deadline = world_.fibers.now() + served_within;
    const Host& host = experiment_.universe().host(node);
    const std::uint32_t incarnation = host.up() ? host.incarnation() : 0;
    Result<Answered> response;
    do {
      response = ask(world_, request, deadline);
      if (response && response->status / 100 == 2) return;
      if (!owed_.owes_progress(node) && !why_unready(node).empty()) return;
      if (owed_.may_exit(node) && host.incarnation() != incarnation) return;
      if (!sleep(request_retry_pause)) return;
    } while (world_.fibers.now() < deadline);
    report("liveness.served",
           fmt::format("{} has not served {} {} within {}: {}", node, request.method,
                       request.target, faults::show(served_within), text_of(response)));
  }

  void require_result(std::uint64_t key) {
    Asked call = send_to(core_node(), key);
    call.target = "/Echo/echo";
    require_served(core_node(), call);
  }

  // The first request with a key is the one whose body is stored.
  void use_every_key() {
    for (std::uint64_t key = 0; key < liveness_keys; ++key)
      require_served(core_node(), send_to(core_node(), key));
  }

  void keep_asking(std::size_t index) {
    const std::string& node = fleet_.names()[index];
    const Host& host = *fleet_.hosts()[index];
    const std::uint64_t crashes = host.crashes();
    // A disk that the clients fill faster than it is trimmed is full for a part of each second.
    const auto pause = [&] {
      return unready_since_.contains(node) ? request_retry_pause : request_interval;
    };
    for (std::uint64_t round = 0; sleep(pause()); ++round) {
      if (host.crashes() != crashes && !owed_.may_exit(node))
        report("no-harm", node + " has exited");
      if (const std::string why = why_unready(node); !why.empty()) {
        check_core_is_ready(node, why);
        continue;
      }
      unready_since_.erase(node);
      require_served(node, send_to(node, round + index));
      if (round % 4 == 0) require_served(node, admin_request(node, round % 8 == 0));
    }
  }

  void check_core_is_ready(const std::string& node, const std::string& why) {
    const Instant now = world_.fibers.now();
    unready_since_.try_emplace(node, now);
    const auto stays_unready = [&](const std::string& each) {
      const auto since = unready_since_.find(each);
      return since != unready_since_.end() && now - since->second >= served_within;
    };
    if (stays_unready(node) && owed_.owes_progress(node))
      report("liveness.ready", fmt::format("{} is not ready: {}", node, why));
    for (const auto& [one, other] : owed_.broken_links) {
      if (stays_unready(one) && stays_unready(other))
        report("liveness.ready", fmt::format("neither {} nor {} is ready", one, other));
    }
  }

  // Leaves each disk a little more than twice its reserve, less what its logs have grown since the
  // first call. Tables and the reserve grow with the workload, and do not count. A core suffices
  // only if its nodes can take each other's replicas, so the reserve is the one that a node would
  // have with the largest of them. Returns the most.
  std::uint64_t limit_log_growth() {
    std::uint64_t free_max = 0, largest_replica_kib = 0;
    for (Host* host : fleet_.hosts()) {
      for (const ShardView& shard : shards_on(*host)) {
        if (shard.state())
          largest_replica_kib =
              std::max(largest_replica_kib, shard.state()->disk().report.largest_replica_kib);
      }
    }
    for (Host* host : fleet_.hosts()) {
      const std::vector<ShardView> shards = shards_on(*host);
      if (owed_.impaired.contains(host->name()) || shards.empty() || !shards.front().state())
        continue;
      std::uint64_t log_bytes = 0;
      for (const ShardView& shard : shards) {
        for (const auto& [stream, wal] : shard.wals()) log_bytes += wal->disk_bytes();
      }
      const cluster::DiskSpace& disk = shards.front().state()->disk();
      const std::uint64_t first = first_log_bytes_.try_emplace(host, log_bytes).first->second;
      // A full disk has a larger reserve, which must not earn it more space.
      if (disk.is_full()) continue;
      std::uint64_t& limit = log_bytes_max_[host];
      const std::uint64_t reserve =
          disk.reserve_bytes + ((largest_replica_kib - disk.report.largest_replica_kib) << 10);
      limit = std::max(limit, first + reserve * 5 / 2);
      const std::uint64_t free = limit - std::min(limit, log_bytes);
      host->disk().leave_free(free);
      free_max = std::max(free_max, free);
    }
    return free_max;
  }

  // A trim would otherwise leave the data on one disk, so the server refuses work instead.
  bool can_trim_logs() const {
    std::set<std::uint32_t> impaired;
    for (const std::string& node : owed_.impaired) impaired.insert(shape_.index_of(node));
    return shape_.count(membership::NodeRole::worker, impaired) >= std::min(shape_.copies, 2U);
  }

  // Appends more to each log than its disk has space for.
  void fill_disks() {
    const std::uint64_t free_max = limit_log_growth();
    io::Group resizing(world_.fibers);
    resizing.start("liveness.disks", [this] {
      while (sleep(resize_interval)) limit_log_growth();
    });
    const std::uint64_t sends = free_max * (shape_.nodes - 1) / shape_.copies / filler_bytes + 1;
    const std::string filler = incompressible_text(experiment_.dice("liveness.filler"));
    const Instant begun = world_.fibers.now();
    for (std::uint64_t sent = 0; sent < sends && world_.fibers.now() < begun + filling_time;
         ++sent) {
      require_served(core_node(), send_to(core_node(), sent, filler));
      experiment_.universe().recorder.count("check.liveness_filler_bytes", filler_bytes);
      const auto due = static_cast<std::int64_t>(sent), all = static_cast<std::int64_t>(sends);
      if (!world_.fibers.sleep_until(begun + filling_time * 3 / 4 * due / all)) return;
    }
    // A disk that has filled up stays so, which the clients must get the time to notice.
    if (!sleep(served_within + 2 * request_interval)) return;
    resizing.stop();
    enlarge_disks();
  }

  // The refusal must name its cause. The clients then show that added space ends it.
  void fill_disks_until_refused() {
    use_every_key();
    limit_log_growth();
    const std::string filler = incompressible_text(experiment_.dice("liveness.filler"));
    const Instant end = world_.fibers.now() + filling_time;
    Instant served_at = world_.fibers.now();
    for (std::uint64_t sent = 0; world_.fibers.now() < end && sleep(filler_interval); ++sent) {
      const Result<Answered> response =
          ask(world_, send_to(core_node(), sent, filler), served_at + served_within);
      if (response && response->status / 100 == 2) served_at = world_.fibers.now();
      if (response && response->status == 503 && response->body.contains("is full")) {
        experiment_.universe().recorder.count("check.liveness_filler_refused", 1);
        break;
      }
      if (world_.fibers.now() - served_at >= served_within)
        return report("liveness.served",
                      "a send is neither served nor refused for a full disk: " + text_of(response));
    }
    enlarge_disks();
  }

  void enlarge_disks() {
    for (Host* host : fleet_.hosts()) {
      if (!owed_.impaired.contains(host->name())) enlarge_disk(experiment_, *host);
    }
  }

  std::uint64_t leader_changes() const {
    const Recorder& recorder = experiment_.universe().recorder;
    return recorder.hits("processor.leader.announced") + recorder.hits("raft.leads");
  }

  void check_status(bool expects_replacement) {
    const Result<Answered> status = get(core_node(), "/cluster/status");
    const Result<Answered> metrics = get(core_node(), "/metrics");
    for (const Result<Answered>* response : {&status, &metrics}) {
      if (!*response || (*response)->status != 200)
        return report("liveness.served", "there is no status: " + text_of(*response));
    }
    const nlohmann::json cluster = nlohmann::json::parse(status->body);
    std::set<NodeId> named, replaced;
    std::set<std::uint32_t> absent;
    std::set<std::string> removed(fleet_.names().begin(), fleet_.names().end());
    for (const nlohmann::json& node : cluster.at("nodes")) {
      if (node.at("state") == "gone") continue;
      const auto name = node.at("name").get<std::string>();
      removed.erase(name);
      const auto id = node.at("id").get<std::uint64_t>();
      const bool is_named = node.at("health") != "alive";
      if (is_named) named.insert(NodeId(id));
      const bool keeps_replicas = !is_named ||
                                  node.value("defect", "") == "deployment_unreachable" ||
                                  node.value("defect", "") == "clock_wrong";
      if (!keeps_replicas) {
        replaced.insert(NodeId(id));
        absent.insert(shape_.index_of(name));
      }
      if (is_named && !owed_.concerns(name))
        report("liveness.named", "status names a healthy node: " + node.dump());
      if (!metrics->body.contains(
              fmt::format("perdure_node_unhealthy{{node=\"N{}\"}} {:d}", id, is_named)))
        report("liveness.named", "the metrics disagree with the status of " + name);
      if (logged_.names(core_node(), id) != is_named)
        report("liveness.named", "the log disagrees with the status of " + name);
    }
    if (owed_.is_bucket_impaired) check_backup_status(cluster.at("backup"));
    // An operator's request may still remove a node as its fault begins.
    std::erase_if(removed, [this](const std::string& name) { return !owed_.concerns(name); });
    if (named.size() > owed_.named_max() || named.size() + removed.size() < owed_.named_min)
      return report("liveness.named", fmt::format("status names {} nodes", named.size()));
    if (expects_replacement && shape_.count(membership::NodeRole::worker, absent) >= shape_.copies)
      check_copies(cluster, replaced);
  }

  // Backups begin only once every node supports them.
  void check_backup_status(const nlohmann::json& backup) {
    const auto has_backups = [](Host* host) {
      const std::vector<ShardView> shards = shards_on(*host);
      return !shards.empty() && shards.front().state() &&
             shards.front().state()->nodes().features >= wire::release_3;
    };
    const bool names_cause = backup.is_object() && backup.contains("error") &&
                             backup.at("error").is_string() &&
                             !backup.at("error").get<std::string>().empty();
    if (!names_cause && std::ranges::any_of(fleet_.hosts(), has_backups))
      report("liveness.named", "the status of the backup has no error: " + backup.dump());
  }

  void check_copies(const nlohmann::json& cluster, const std::set<NodeId>& sick) {
    std::map<std::uint64_t, std::uint32_t> copies;
    for (const nlohmann::json& replica : cluster.at("partitions")) {
      const bool counts = !sick.contains(NodeId(replica.at("node").get<std::uint64_t>()));
      copies[replica.at("id").get<std::uint64_t>()] += counts ? 1 : 0;
    }
    for (const auto& [partition, count] : copies) {
      if (count < shape_.copies)
        report("liveness.copies",
               fmt::format("partition {} still has {} healthy replicas", partition, count));
    }
  }

  io::World& world_;
  Experiment& experiment_;
  const Fleet& fleet_;
  const FleetShape& shape_;
  const std::string faults_text_;
  const Obligations owed_;
  const LoggedHealth& logged_;
  std::map<std::string, Instant> unready_since_;
  std::map<const Host*, std::uint64_t> first_log_bytes_, log_bytes_max_;
};

Duration settling_time(const LastingFaults& lasting) {
  if (lasting.alone_after == Duration()) return served_within;
  return served_within +
         (lasting.follows_operator ? settles_after_operator : settles_after_other_faults);
}

}  // namespace

Duration end_of_liveness_check(const LastingFaults& lasting) {
  return lasting.alone_after + settling_time(lasting) + filling_time + replacing_time + quiet_time +
         wrap_up_time;
}

void check_liveness(Experiment& experiment, const Fleet& fleet, const FleetShape& shape,
                    const LastingFaults& lasting, Duration replace_after,
                    const std::function<void()>& end_other_faults) {
  Universe& universe = experiment.universe();
  experiment.fault_hooks().repaired_after =
      [end = end_of_liveness_check(lasting)](const faults::Fault& fault) {
        return kind_of(fault) == faults::Kind::flapping_host ? end - steady_at_the_end : end;
      };
  const bool expects_replacement = replace_after > Duration() && replace_after <= replacing_time;
  const auto logged = std::make_shared<LoggedHealth>();
  universe.recorder.observe([logged](const TraceEvent& event) { logged->see(event); });
  const auto client = [=, &experiment, &fleet, &shape](io::World& world) {
    LivenessClient(world, experiment, fleet, shape, lasting.faults, *logged)
        .run(settling_time(lasting), expects_replacement);
  };
  // A lasting fault may begin at that very time.
  universe.loop.after(nanos(lasting.alone_after) + 1, Life(), Kind::nemesis, 0, [=, &universe] {
    end_other_faults();
    // A cut that has healed would otherwise hold back frames until its planned end.
    if (lasting.alone_after > Duration())
      universe.network().reset_connections_among(universe.hosts());
    universe.recorder.count("check.lasting_faults", 1);
    universe.add_host({.name = "liveness", .helper = true}).start(on_shard_0(client));
  });
}

}  // namespace perdure::sim
