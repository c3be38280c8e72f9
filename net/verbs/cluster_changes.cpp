// perdure cluster provision | drain | activate | remove | reconfigure
#include <CLI/CLI.hpp>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "engine/wire/json.h"
#include "net/verbs/cluster.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using Json = nlohmann::json;

std::expected<Answer, int> post(const ToldOfCluster& told, std::string path,
                                std::string body = {}) {
  return ask({.node = told.node,
              .tls = told.tls,
              .request = {.method = "POST", .target = std::move(path)},
              .body = std::move(body),
              .secret_file = told.secret_file});
}

bool is_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == text.npos;
}

// The number of a node, of "2", "N2" or its name; the error is an exit code.
std::expected<std::string, int> number_of(const ToldOfCluster& told, const std::string& which) {
  if (is_number(which)) return which;
  if (which.starts_with('N') && is_number(std::string_view(which).substr(1)))
    return which.substr(1);
  const auto answer = ask({.node = told.node,
                           .tls = told.tls,
                           .request = {.method = "GET", .target = "/cluster/status"},
                           .secret_file = told.secret_file});
  if (!answer) return std::unexpected(answer.error());
  const Result<Json> status = wire::json_from_text<Json>(answer->body);
  if (status && status->contains("nodes")) {
    for (const Json& node : status->at("nodes")) {
      if (text_of(node, "name") == which) return text_of(node, "id");
    }
  }
  return std::unexpected(complain("the cluster has no node '" + which + "'", refused));
}

int provision(const ToldOfCluster& told) {
  const auto answer = post(told, "/cluster/provision");
  if (!answer) return answer.error();
  std::puts(told.json
                ? "{}"
                : "provisioning started; run 'perdure cluster status' to see the new cluster");
  return 0;
}

int change_node(const ToldOfCluster& told, const std::string& state) {
  const auto number = number_of(told, told.which);
  if (!number) return number.error();
  const auto answer = post(told, "/cluster/nodes/" + *number + "/" + state);
  if (!answer) return answer.error();
  if (told.json) {
    std::fputs(answer->body.c_str(), stdout);
    return 0;
  }
  const Result<Json> now = wire::json_from_text<Json>(answer->body);
  std::printf("node N%s is now %s\n", number->c_str(),
              now ? text_of(*now, "state").c_str() : "changed");
  if (now && now->contains("warning")) complain("warning: " + text_of(*now, "warning"), 0);
  return 0;
}

struct Step {
  std::string path, body;
};

// What was asked for, one after the other; a node that is named is looked up first.
std::expected<std::vector<Step>, int> steps_of(const ToldOfCluster& told, bool of_partition) {
  std::vector<Step> steps;
  if (!told.replication.empty()) steps.push_back({"/cluster/replication", told.replication});
  if (!of_partition) return steps;
  const std::string partition = "/cluster/partitions/" + std::to_string(told.partition) + "/";
  if (told.unpin) steps.push_back({partition + "unpin", {}});
  for (const auto& [word, which] : {std::pair("pin", told.pin), std::pair("leader", told.leader)}) {
    if (which.empty()) continue;
    const auto number = number_of(told, which);
    if (!number) return std::unexpected(number.error());
    steps.push_back({partition + word + "/" + *number, {}});
  }
  if (told.freeze) steps.push_back({partition + "freeze", {}});
  if (told.unfreeze) steps.push_back({partition + "unfreeze", {}});
  return steps;
}

int reconfigure(const ToldOfCluster& told, bool of_partition) {
  const auto steps = steps_of(told, of_partition);
  if (!steps) return steps.error();
  if (of_partition && !told.replication.empty() && steps->size() == 1) {
    return complain("--replication applies to the whole cluster, so leave out --partition", 64);
  }
  if (steps->empty()) {
    return complain(
        "nothing to reconfigure: pass --replication, or --partition with --leader, --pin, --unpin, "
        "--freeze or --unfreeze",
        64);
  }
  std::string plan;
  for (const Step& step : *steps) {
    const auto answer = post(told, step.path, step.body);
    if (!answer) return answer.error();
    plan = answer->body;
    const Result<Json> changed = wire::json_from_text<Json>(plan);
    if (changed && changed->contains("warning"))
      complain("warning: " + text_of(*changed, "warning"), 0);
  }
  return show_plan(told, plan);
}

int resume(const ToldOfCluster& told) {
  const auto answer = post(told, "/cluster/resume", "");
  if (!answer) return answer.error();
  const char* const text =
      answer->body.contains("true") ? "resumed\n" : "the cluster was not paused\n";
  std::fputs(told.json ? answer->body.c_str() : text, stdout);
  return 0;
}

void add_node_changes(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  struct Verb {
    const char *name, *doc, *state, *details, *example;
  };
  for (const Verb& each :
       {Verb{"drain", "Move all replicas and log writes off a node.", "draining",
             "The node gets no new replicas or log writes, and keeps running until you remove it. "
             "The command returns at once; the drain is complete when 'perdure cluster partitions' "
             "no longer lists the node. It is refused if too few active nodes would remain for the "
             "replication setting.",
             "perdure cluster drain n3"},
        Verb{"activate", "Cancel a drain and make the node active again.", "active",
             "The node can be given replicas and log writes again.", "perdure cluster activate n3"},
        Verb{"remove", "Remove a node from the cluster permanently.", "gone",
             "Drain the node first, or pass --lost if its disk is lost. The node's process exits, "
             "and it can rejoin only with an empty data directory.",
             "perdure cluster remove n3"}}) {
    CLI::App* const made = cluster_verb(cluster, each.name, each.doc, told);
    set_help(made, each.details, {each.example});
    made->add_option("NODE", told->which,
                     "The node's name (n3) or ID (3 or N3), as shown by 'perdure cluster nodes'.")
        ->required();
    const bool removes = std::string_view(each.name) == "remove";
    if (removes)
      made->add_flag("--lost", told->lost,
                     "Remove the node without a drain, because its disk is lost.");
    made->callback([=, state = std::string(each.state)] {
      chosen([=] { return change_node(*told, removes && told->lost ? "lost" : state); });
    });
  }
}

void add_reconfigure(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  CLI::App* const made = cluster_verb(
      cluster, "reconfigure", "Change the replication, or the leader of a partition.", told);
  set_help(made,
           "--leader, --pin, --unpin, --freeze and --unfreeze require --partition. NODE is a "
           "node's name or ID, and that node must have a replica of the partition. The command "
           "prints the resulting placement.",
           {"perdure cluster reconfigure --replication 3",
            "perdure cluster reconfigure --partition 3 --pin n2"});
  made->add_option("--replication", told->replication,
                   "New number of copies for the whole cluster, such as 2 or '{node: 3, zone: 2}'.")
      ->type_name("COPIES");
  CLI::Option* const partition =
      made->add_option("--partition", told->partition, "The partition to change.")->type_name("N");
  made->add_option("--leader", told->leader,
                   "Make this node the leader now. The controller may move the leader again later.")
      ->type_name("NODE")
      ->needs(partition);
  CLI::Option* const pin =
      made->add_option("--pin", told->pin, "Make this node the leader whenever it is available.")
          ->type_name("NODE");
  pin->needs(partition);
  made->add_flag("--unpin", told->unpin,
                 "Remove the leader pin; the controller chooses the leader again.")
      ->needs(partition)
      ->excludes(pin);
  CLI::Option* const freeze = made->add_flag("--freeze", told->freeze,
                                             "Stop the controller from changing the partition's "
                                             "replicas or leader, even if the leader fails.");
  freeze->needs(partition);
  made->add_flag("--unfreeze", told->unfreeze, "Let the controller change the partition again.")
      ->needs(partition)
      ->excludes(freeze);
  made->callback([=] {
    const bool has_partition = partition->count() > 0;
    chosen([=] { return reconfigure(*told, has_partition); });
  });
}

}  // namespace

void add_cluster_changes(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  CLI::App* const makes =
      cluster_verb(cluster, "provision",
                   "Create a new cluster on a node that is waiting to be provisioned.", told);
  set_help(makes,
           "Send this to one node that was started with '--auto-provision false' and an empty data "
           "directory. The other nodes then join it.",
           {"perdure cluster provision --node 10.0.0.1:5122"});
  makes->callback([=] { chosen([=] { return provision(*told); }); });
  add_node_changes(cluster, told, chosen);
  add_reconfigure(cluster, told, chosen);
  CLI::App* const resumes =
      cluster_verb(cluster, "resume", "Let handlers run after a start with --start-paused.", told);
  set_help(resumes,
           "Remove --start-paused from the node's settings, or its next start pauses again.",
           {"perdure cluster resume --node 10.0.0.1:5122"});
  resumes->callback([=] { chosen([=] { return resume(*told); }); });
}

}  // namespace perdure::net
