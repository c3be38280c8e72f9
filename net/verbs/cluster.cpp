// perdure cluster metadata get | metadata put, and the noun itself
#include <CLI/CLI.hpp>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>

#include "net/verbs/cluster.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using Json = nlohmann::json;

int get(const ToldOfCluster& told) {
  const auto answer = ask({.node = told.node,
                           .tls = told.tls,
                           .request = {.method = "GET", .target = "/cluster/metadata/" + told.key},
                           .secret_file = told.secret_file});
  if (!answer) return answer.error();
  const std::string* const version = io::find_header(answer->headers, "version");
  if (!told.file.empty()) {
    std::ofstream file(told.file, std::ios::binary);
    file << answer->body;
    if (!file.flush()) return complain("cannot write --out '" + told.file + "'", file_trouble);
  }
  const Json line = {{"key", told.key},
                     {"version", std::stoull(version ? *version : "0")},
                     {"bytes", answer->body.size()}};
  if (told.json) {
    std::printf("%s\n", line.dump().c_str());
  } else {
    std::printf("%s, version %s, %zu bytes\n", told.key.c_str(),
                version ? version->c_str() : "unknown", answer->body.size());
  }
  return 0;
}

int put(const ToldOfCluster& told) {
  std::ifstream file(told.file, std::ios::binary);
  if (!file) return complain("cannot read --file '" + told.file + "'", file_trouble);
  const std::string value(std::istreambuf_iterator<char>(file), {});
  io::Request request = {.method = "PUT", .target = "/cluster/metadata/" + told.key};
  request.headers.push_back({"expected-version", std::to_string(told.expected_version)});
  const auto answer = ask({.node = told.node,
                           .tls = told.tls,
                           .request = std::move(request),
                           .body = value,
                           .secret_file = told.secret_file});
  if (!answer) return answer.error();
  std::printf("wrote %s, version %llu\n", told.key.c_str(),
              static_cast<unsigned long long>(told.expected_version + 1));
  return 0;
}

void add_metadata(CLI::App* cluster, const ToldHere& told, const Chosen& chosen) {
  CLI::App* const metadata =
      cluster->add_subcommand("metadata", "Read or write raw values in the metadata store.");
  set_help(
      metadata,
      "The metadata store is a versioned key-value store, replicated by Raft. It holds the node "
      "list (key 'nodes'), the placement ('partitions'), the registered deployments ('schema'), "
      "the cluster's settings ('cluster') and each partition's loglets ('chain/N').",
      {"perdure cluster metadata get schema --out schema.bin"});
  metadata->require_subcommand(1);
  CLI::App* const reads = cluster_verb(
      metadata, "get", "Print a value's version and size, and optionally save it.", told);
  set_help(reads, "", {"perdure cluster metadata get schema --out schema.bin"});
  reads->add_option("KEY", told->key, "The key to read, such as 'schema'.")->required();
  reads->add_option("--out", told->file, "Write the value to this file.")->type_name("FILE");
  reads->callback([=] { chosen([=] { return get(*told); }); });

  CLI::App* const writes = cluster_verb(
      metadata, "put", "Replace a value if its version matches (compare-and-set).", told);
  set_help(writes,
           "Use this only for manual repair: the server does not validate the value, and a wrong "
           "one can break the cluster.",
           {"perdure cluster metadata put schema --file schema.bin --expected-version 7"});
  writes->add_option("KEY", told->key, "The key to write, such as 'schema'.")->required();
  writes->add_option("--file", told->file, "Read the new value from this file.")
      ->type_name("FILE")
      ->required();
  writes
      ->add_option("--expected-version", told->expected_version,
                   "The current version, as printed by 'get', or 0 to create the key.")
      ->type_name("N")
      ->required();
  writes->callback([=] { chosen([=] { return put(*told); }); });
}

}  // namespace

CLI::App* cluster_verb(CLI::App* noun, const char* name, const char* doc, const ToldHere& told) {
  CLI::App* const made = noun->add_subcommand(name, doc);
  made->add_option("--node", told->node,
                   "Node address of any node of the cluster. Default: 127.0.0.1:5122.")
      ->type_name("HOST:PORT");
  take_tls(made, told->tls);
  take_secret(made, told->secret_file);
  made->add_flag("--json", told->json, "Print JSON instead of text.");
  return made;
}

void add_cluster(CLI::App& app, const Chosen& chosen) {
  CLI::App* const cluster = app.add_subcommand("cluster", "Inspect and manage a running cluster.");
  set_help(cluster,
           "These subcommands connect to the node port of any node of the cluster (--node).",
           {"perdure cluster status", "perdure cluster drain n3 --node 10.0.0.1:5122"});
  cluster->require_subcommand(1);
  const auto told = std::make_shared<ToldOfCluster>();
  add_cluster_looks(cluster, told, chosen);
  add_cluster_wait(cluster, told, chosen);
  add_cluster_changes(cluster, told, chosen);
  add_metadata(cluster, told, chosen);
  add_recover(*cluster, chosen);
}

}  // namespace perdure::net
