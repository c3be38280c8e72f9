// perdure cluster status | nodes | partitions | logs
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>

#include "engine/wire/json.h"
#include "net/verbs/backup.h"
#include "net/verbs/cluster.h"
#include "net/verbs/help.h"
#include "net/verbs/table.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using Json = nlohmann::json;

struct Look {
  const char *name, *doc, *path;
  const char* member;  // that its answer has
  std::string (*show)(const Json&);
  const char* details;  // Explains the columns in --help.
};

// A node, or nobody.
std::string node_text(const Json& object, const char* name) {
  const std::string number = text_of(object, name);
  return number == "0" || number == "-" ? "-" : "N" + number;
}

std::string nodes_list(const Json& numbers) {
  std::string text;
  for (const Json& number : numbers) text += (text.empty() ? "N" : " N") + number.dump();
  return text.empty() ? "-" : text;
}

std::string nodes_text(const Json& status) {
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> held;  // by node: leads, all
  for (const Json& partition : status.at("partitions")) {
    auto& [leads, all] = held[text_of(partition, "node")];
    leads += text_of(partition, "mode") == "leader" ? 1 : 0;
    ++all;
  }
  Table table({"NODE", "NAME", "STATE", "HEALTH", "ZONE", "VERSION", "SHARDS", "LEADERS",
               "REPLICAS", "ADDRESS", "INGRESS", "ROLES", "COMMIT", "FEATURE-LEVEL"});
  for (const Json& node : status.at("nodes")) {
    const auto& [leads, all] = held[text_of(node, "id")];
    table.add({"N" + text_of(node, "id") + ":" + text_of(node, "incarnation"),
               text_of(node, "name"), text_of(node, "state"), text_of(node, "health"),
               text_of(node, "zone"), text_of(node, "version"), text_of(node, "shards"),
               std::to_string(leads), std::to_string(all), text_of(node, "node"),
               text_of(node, "ingress"), text_of(node, "roles"), text_of(node, "commit"),
               text_of(node, "feature_level")});
  }
  return table.text();
}

// Of a node that is no member of the group: nothing.
std::string metadata_text(const Json& status) {
  const auto found = status.find("metadata");
  if (found == status.end() || !found->contains("voters")) return {};
  return "metadata: leader " + node_text(*found, "leader") + ", voters " +
         nodes_list(found->at("voters")) + ", term " + text_of(*found, "term") + "\n";
}

std::string notices_text(const Json& status) {
  std::string text;
  if (status.value("paused", false))
    text = "paused: no handler starts until 'perdure cluster resume'\n";
  for (const Json& node : status.at("nodes")) {
    if (node.contains("why"))
      text += "sick: node " + text_of(node, "name") + ": " + text_of(node, "why") + "\n";
    const Json disk = node.value("disk", Json());
    if (disk.is_null() || disk == "ok") continue;
    text += "disk: node " + text_of(node, "name") +
            (disk == "low" ? " is low on space\n" : " is full, and takes no new work\n");
  }
  for (const std::string& warning : status.value("warnings", std::vector<std::string>())) {
    text += "warning: " + warning + "\n";
  }
  for (const std::string& report : status.value("data_loss", std::vector<std::string>())) {
    text += "DATA LOSS: " + report + "\n";
  }
  const auto backup = status.find("backup");
  return backup != status.end() && backup->is_object() ? text + backup_status_text(*backup) : text;
}

std::string status_text(const Json& status) {
  Table table({"PARTITION", "NODE", "SHARD", "MODE", "EPOCH", "APPLIED-LSN", "DIRTY-BYTES"});
  for (const Json& partition : status.at("partitions")) {
    table.add({text_of(partition, "id"), node_text(partition, "node"), text_of(partition, "shard"),
               text_of(partition, "mode"), text_of(partition, "epoch"),
               text_of(partition, "applied"), text_of(partition, "dirty_bytes")});
  }
  return "cluster " + text_of(status, "cluster") + ", fingerprint " +
         text_of(status, "fingerprint") + "\n" + metadata_text(status) +
         "feature level: " + text_of(status, "feature_level") + "\n" + notices_text(status) + "\n" +
         nodes_text(status) + "\n" + table.text();
}

std::string plan_text(const Json& plan) {
  Table table({"PARTITION", "LEADER", "REPLICAS", "PINNED", "FROZEN"});
  for (const Json& line : plan.at("partitions")) {
    table.add({text_of(line, "id"), node_text(line, "leader"), nodes_list(line.at("replicas")),
               node_text(line, "pinned"), line.at("frozen").get<bool>() ? "yes" : "no"});
  }
  return "placement version " + text_of(plan, "version") + ", replication " +
         text_of(plan, "replication") + "\n\n" + table.text();
}

std::string logs_text(const Json& logs) {
  Table table({"PARTITION", "LOGLET", "BASE", "TAIL", "SEQUENCER", "REPLICATION", "NODESET"});
  for (const Json& log : logs.at("logs")) {
    for (const Json& loglet : log.at("loglets")) {
      const std::string tail = text_of(loglet, "tail");
      table.add({text_of(log, "partition"), text_of(loglet, "id"), text_of(loglet, "base"),
                 tail == "0" ? "open" : tail, node_text(loglet, "sequencer"),
                 text_of(loglet, "replication"), nodes_list(loglet.at("nodeset"))});
    }
  }
  return table.text();
}

constexpr Look status_look = {
    "status",
    "Show the nodes and the state of every partition replica.",
    "/cluster/status",
    "nodes",
    &status_text,
    "The first table is explained in 'perdure cluster nodes --help'. The second shows each "
    "replica's mode, the partition's leader epoch, the last log sequence number (LSN) applied, and "
    "the size of the changes that are not yet checkpointed."};
constexpr Look nodes_look = {
    "nodes",
    "List the nodes with their state and health.",
    "/cluster/status",
    "nodes",
    &nodes_text,
    "NODE is the node's ID and incarnation, which increases at each restart. STATE is the "
    "membership state, set by drain, activate and remove. HEALTH is what the failure detector of "
    "the queried node reports. LEADERS counts the partitions that the node leads, and REPLICAS all "
    "its replicas, leaders included. FEATURE-LEVEL is the highest that the node's release "
    "supports; the cluster uses a level once all its nodes support it."};
constexpr Look plan_look = {
    "partitions",
    "Show the placement: each partition's leader and replicas.",
    "/cluster/partitions",
    "partitions",
    &plan_text,
    "The placement is the desired state; 'perdure cluster status' shows the actual state. PINNED "
    "and FROZEN are set by 'perdure cluster reconfigure'."};
constexpr Look logs_look = {
    "logs",
    "List the loglets of every log and the nodes that store them.",
    "/cluster/logs",
    "logs",
    &logs_text,
    "Each partition's log is a chain of loglets, of which only the last is open for writes. A "
    "loglet holds the log sequence numbers (LSNs) from BASE up to, but not including, TAIL. Its "
    "SEQUENCER writes copies of each record to nodes of its NODESET."};

int show(const ToldOfCluster& told, const Look& look, const std::string& json) {
  const Result<Json> seen = wire::json_from_text<Json>(json);
  const bool known = seen && seen->is_object() && seen->contains(look.member);
  if (!known)
    return complain(told.node +
                        " did not return a cluster status; check that --node is the node address "
                        "of a Perdure server (port 5122 by default)",
                    refused);
  std::fputs((told.json ? json : look.show(*seen)).c_str(), stdout);
  std::fflush(stdout);
  return 0;
}

int look_once(const ToldOfCluster& told, const Look& look) {
  const auto answer = ask({.node = told.node,
                           .tls = told.tls,
                           .request = {.method = "GET", .target = look.path},
                           .secret_file = told.secret_file});
  return answer ? show(told, look, answer->body) : answer.error();
}

// Again and again, until somebody stops us; a server that is away is waited for.
int look_at(const ToldOfCluster& told, const Look& look) {
  if (!told.watch) return look_once(told, look);
  const bool screen = ::isatty(STDOUT_FILENO) == 1;
  while (true) {
    if (screen) std::fputs("\x1b[H\x1b[2J", stdout);
    (void)look_once(told, look);
    std::this_thread::sleep_for(std::chrono::duration<double>(told.every));
  }
}

}  // namespace

int show_plan(const ToldOfCluster& told, const std::string& json) {
  return show(told, plan_look, json);
}

void add_cluster_looks(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  for (const Look& each : {status_look, nodes_look, plan_look, logs_look}) {
    CLI::App* const made = cluster_verb(cluster, each.name, each.doc, told);
    const std::string example = "perdure cluster " + std::string(each.name);
    set_help(made, each.details, {example, example + " --node 10.0.0.1:5122 --watch"});
    made->add_flag("--watch", told->watch, "Refresh the output until interrupted.");
    made->add_option("--interval", told->every, "Time between refreshes with --watch. Default: 2.")
        ->type_name("SECONDS")
        ->check(CLI::Range(0.1, 3600.0));
    // The former name of --interval.
    made->add_option("--every", told->every)->check(CLI::Range(0.1, 3600.0))->group("");
    made->callback([=] { chosen([=] { return look_at(*told, each); }); });
  }
}

}  // namespace perdure::net
