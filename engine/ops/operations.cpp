#include "engine/ops/operations.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/cluster/joining.h"
#include "engine/cluster/reconfigure.h"
#include "engine/cluster/redundancy.h"
#include "engine/cluster/removal.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_chains.h"
#include "engine/metadata/metadata_update.h"
#include "engine/ops/backup_routes.h"
#include "engine/ops/plan_view.h"
#include "engine/ops/unread_words.h"
#include "engine/wire/json.h"

namespace perdure::ops {
namespace {

constexpr std::size_t value_bytes_max = 8 << 20;
constexpr Duration operation_patience = std::chrono::seconds(10);

io::Response head(int status, std::string content_type) {
  return {.status = status, .headers = {{"content-type", std::move(content_type)}}};
}

int status_of(Code code) {
  switch (code) {
    case Code::invalid: return 400;
    case Code::not_found: return 404;
    case Code::conflict: return 409;
    case Code::full: return 507;
    case Code::fenced: return 403;
    case Code::timed_out: return 504;
    case Code::retry_later:
    case Code::retry_elsewhere: return 503;
    default: return 500;
  }
}

void refuse(io::Exchange& exchange, const Error& why, const io::Headers& headers = {}) {
  std::string text = "{\"code\":";
  wire::append_json(text, name_of(why.code));
  text += ",\"message\":";
  wire::append_json(text, why.detail);
  io::Response response = head(status_of(why.code), "application/json");
  response.headers.insert(response.headers.end(), headers.begin(), headers.end());
  exchange.respond(response, text + "}\n");
}

void answer(io::Exchange& exchange, const Result<std::string>& json) {
  if (!json) return refuse(exchange, json.error());
  exchange.respond(head(200, "application/json"), *json);
}

void answer_probe(io::Exchange& exchange, const Reasons& reasons, std::string_view passed,
                  std::string_view failed) {
  exchange.respond(head(reasons.empty() ? 200 : 503, "application/json"),
                   probe_text(reasons, passed, failed));
}

Result<std::string> whole_body(io::Exchange& exchange, Instant deadline) {
  std::string body;
  while (true) {
    TRY(piece, exchange.read(deadline));
    if (piece.empty()) return body;
    body += piece;
    if (body.size() > value_bytes_max) return fail(Code::invalid, "the body is too large");
  }
}

Result<void> admit_change(const Operations::Sources& sources, const io::Request& request,
                          std::string_view body) {
  TRY_VOID(sources.admits(request, body));
  return check_all_is_read(request.target, body);
}

}  // namespace

void Operations::serve(io::Exchange& exchange) {
  const io::Request& request = exchange.request();
  const std::string path = request.target.substr(0, request.target.find('?'));
  constexpr std::string_view metadata = "/cluster/metadata/";
  if (path.starts_with(metadata) && path.size() > metadata.size()) {
    return serve_metadata(exchange, path.substr(metadata.size()));
  }
  if (request.method == "POST" && path.starts_with("/cluster/")) {
    return serve_change(exchange, path);
  }
  if (path == "/log" || path.starts_with("/log/")) return serve_log(exchange);
  if (request.method != "GET" && request.method != "HEAD") {
    return exchange.respond(head(405, "text/plain"), "method not allowed\n");
  }
  if (path == "/health") {
    return exchange.respond(head(200, "application/json"), sources_.health());
  }
  if (path == "/health/live" && sources_.liveness) {
    return answer_probe(exchange, sources_.liveness(), "live", "stuck");
  }
  if (path == "/health/ready" && sources_.readiness) {
    return answer_probe(exchange, sources_.readiness(), "ready", "unready");
  }
  if (path == "/metrics") {
    return exchange.respond(head(200, "text/plain; version=0.0.4"), sources_.metrics());
  }
  if (path == "/cluster/status") return answer(exchange, sources_.cluster());
  if (path == "/cluster/safe" && sources_.safety)
    return answer_probe(exchange, sources_.safety(), "safe", "unsafe");
  if (path == backup_path && sources_.backup)
    return answer(exchange, backup_status(sources_.backup));
  if (path == "/cluster/partitions") return serve_view(exchange, plan_text);
  if (path == "/cluster/logs") return serve_view(exchange, logs_text);
  exchange.respond(
      head(404, "text/plain"),
      "not found; the node port serves /health, /health/live, /health/ready, /metrics, "
      "/cluster/status, /cluster/safe, /cluster/partitions, /cluster/logs, /cluster/backup, "
      "/cluster/metadata/KEY, /log, and POST requests under "
      "/cluster/\n");
}

void Operations::serve_view(io::Exchange& exchange,
                            Result<std::string> (*view)(io::World&, metadata::Metadata&)) {
  const Result<metadata::Metadata*> store = metadata();
  answer(exchange, store ? view(world_, **store) : std::unexpected(store.error()));
}

Result<metadata::Metadata*> Operations::metadata() const {
  metadata::Metadata* const found = sources_.metadata();
  if (found == nullptr) return fail(Code::retry_later, "this node is not in a cluster yet");
  return found;
}

// What changes something and is answered with a body.
void Operations::serve_change(io::Exchange& exchange, const std::string& path) {
  const Result<std::string> body = whole_body(exchange, world_.clock.steady() + operation_patience);
  if (!body) return refuse(exchange, body.error());
  if (const Result<void> admitted = admit_change(sources_, exchange.request(), *body); !admitted) {
    return refuse(exchange, admitted.error());
  }
  const Result<std::string> answer = change(path, *body);
  if (!answer && path == cluster::join_path && sources_.own_address) {
    return refuse(exchange, answer.error(),
                  {{std::string(cluster::node_address_header), sources_.own_address()}});
  }
  if (!answer) return refuse(exchange, answer.error());
  exchange.respond(
      head(200, path == cluster::join_path ? "application/octet-stream" : "application/json"),
      *answer);
}

Result<std::string> Operations::change(const std::string& path, std::string_view body) {
  if (path == "/cluster/provision") {
    if (sources_.metadata() != nullptr) {
      return fail(Code::conflict, "this node is already in a cluster");
    }
    sources_.provision();
    return "{}\n";
  }
  if (path == cluster::join_path) return sources_.join(body);
  if (path == "/cluster/resume") return resume();
  if (path == backup_path && sources_.backup) return create_backup(world_, sources_.backup, body);
  if (path == "/cluster/replication") return change_replication(body);
  for (const auto& [noun, change_one] :
       {std::pair(std::string_view("/cluster/nodes/"), &Operations::change_node),
        std::pair(std::string_view("/cluster/partitions/"), &Operations::change_partition)}) {
    if (!path.starts_with(noun)) continue;
    const std::string_view rest = std::string_view(path).substr(noun.size());
    const std::size_t slash = rest.find('/');
    if (slash == rest.npos) continue;
    const std::string_view digits = rest.substr(0, slash);
    const std::optional<std::uint64_t> id = number_in(digits);
    if (!id) return fail(Code::invalid, "'" + std::string(digits) + "' is not a number");
    return (this->*change_one)(*id, rest.substr(slash + 1));
  }
  return fail(Code::not_found, "the node port has no route POST " + path);
}

Result<std::string> Operations::change_partition(std::uint64_t id, std::string_view words) {
  TRY(store, metadata());
  TRY_VOID(metadata::update<cluster::Plan>(
      world_, *store, cluster::plan_key, world_.clock.steady() + operation_patience,
      [&](cluster::Plan before) {
        return cluster::replanned(std::move(before), PartitionId(id), words);
      }));
  world_.trace.event(io::Level::warn, "node.plan.reconfigured", {{"partition", id}, {"to", words}});
  return plan_text(world_, *store);
}

Result<std::string> Operations::change_replication(std::string_view text) {
  TRY(store, metadata());
  const Instant deadline = world_.clock.steady() + operation_patience;
  TRY(found, store->get(membership::nodes_key, deadline));
  TRY(nodes, wire::decode<membership::Nodes>(found.value));
  TRY(config,
      metadata::update<cluster::ClusterConfig>(
          world_, *store, cluster::cluster_key, deadline, [&](cluster::ClusterConfig before) {
            return cluster::with_replication(std::move(before), text, nodes);
          }));
  world_.trace.event(io::Level::warn, "node.replication.changed",
                     {{"to", log::to_text(config.replication)}});
  TRY(plan, plan_text(world_, *store));
  Json changed = Json::parse(plan);
  if (std::string why = cluster::why_no_spare(nodes, config.replication); !why.empty())
    changed["warning"] = std::move(why);
  return json_line(changed);
}

Result<std::string> Operations::resume() {
  TRY(store, metadata());
  bool was_paused = false;
  TRY_VOID(metadata::update<cluster::ClusterConfig>(
      world_, *store, cluster::cluster_key, world_.clock.steady() + operation_patience,
      [&was_paused](cluster::ClusterConfig config) -> Result<cluster::ClusterConfig> {
        was_paused = std::exchange(config.paused_by, NodeId(0)) != NodeId(0);
        return config;
      }));
  if (was_paused) world_.trace.event(io::Level::warn, "node.resumed");
  return was_paused ? "{\"was_paused\":true}\n" : "{\"was_paused\":false}\n";
}

Result<void> Operations::see_drained(metadata::Metadata& store, const membership::Nodes& nodes,
                                     NodeId node, Instant deadline) {
  TRY(found, store.get(cluster::plan_key, deadline));
  TRY(plan, wire::decode<cluster::Plan>(found.value));
  std::vector<PartitionId> all;
  for (const cluster::PlanLine& line : plan.lines) all.push_back(line.partition);
  TRY(versioned, metadata::MetadataChains(world_, store).read(all));
  std::vector<log::Chain> chains;
  for (log::VersionedChain& each : versioned) chains.push_back(std::move(each.chain));
  return cluster::check_drained(node, nodes, plan, chains);
}

// Of logs that cannot be written to nothing would ever move off the drained node.
Result<void> Operations::see_enough(metadata::Metadata& store, const membership::Nodes& nodes,
                                    Instant deadline) {
  TRY(found, store.get(cluster::cluster_key, deadline));
  TRY(config, wire::decode<cluster::ClusterConfig>(found.value));
  return cluster::check_enough(nodes, config.replication);
}

// Empty if other nodes have all of the node's data.
std::string Operations::warning_about_loss(NodeId node) {
  const Result<void> spared =
      sources_.check_dispensable ? sources_.check_dispensable(node) : Result<void>();
  if (spared || spared.error().code != Code::conflict) return {};
  return "node N" + std::to_string(node.raw()) + " may have held " + spared.error().detail +
         "; keep its data directory if it exists, for 'perdure cluster recover'";
}

Result<std::string> Operations::change_node(std::uint64_t id, std::string_view state_text) {
  TRY(store, metadata());
  std::optional<membership::NodeState> state;
  for (const auto each : {membership::NodeState::active, membership::NodeState::draining,
                          membership::NodeState::gone}) {
    if (membership::name_of(each) == state_text) state = each;
  }
  const bool lost = state_text == "lost";
  if (!state && !lost) {
    return fail(Code::invalid, "the new state must be active, draining, gone or lost, not '" +
                                   std::string(state_text) + "'");
  }
  const std::string warning = lost && id != 0 ? warning_about_loss(NodeId(id)) : "";
  const Instant deadline = world_.clock.steady() + operation_patience;
  const auto change = [&](membership::Nodes before) -> Result<membership::Nodes> {
    TRY(after, lost ? membership::without(std::move(before), NodeId(id))
                    : membership::with_state(std::move(before), NodeId(id), *state));
    if (state == membership::NodeState::draining) TRY_VOID(see_enough(*store, after, deadline));
    if (state == membership::NodeState::gone)
      TRY_VOID(see_drained(*store, after, NodeId(id), deadline));
    CHECK(after.find(NodeId(id)) != nullptr);
    // Its vote first: who is gone ends at once, and one that is left of two could decide nothing,
    // not even that the other one votes no more.
    if (lost || state == membership::NodeState::gone)
      TRY_VOID(sources_.demote(NodeId(id), deadline));
    return after;
  };
  TRY(nodes,
      metadata::update<membership::Nodes>(world_, *store, membership::nodes_key, deadline, change));
  const membership::NodeState now = nodes.find(NodeId(id))->state;
  world_.trace.event(io::Level::warn, "node.state.changed",
                     {{"node", id}, {"state", membership::name_of(now)}});
  Json changed = {{"id", id}, {"state", membership::name_of(now)}};
  if (!warning.empty()) {
    world_.trace.event(io::Level::error, "node.last_copy_removed", {{"why", warning}});
    changed["warning"] = warning;
  }
  return json_line(changed);
}

void Operations::serve_log(io::Exchange& exchange) {
  const io::Request& request = exchange.request();
  if (request.method != "GET" && request.method != "POST") {
    return exchange.respond(head(405, "text/plain"), "method not allowed\n");
  }
  if (request.method == "POST") {
    const Result<std::string> body =
        whole_body(exchange, world_.clock.steady() + operation_patience);
    if (!body) return refuse(exchange, body.error());
    if (const Result<void> admitted = admit_change(sources_, request, *body); !admitted) {
      return refuse(exchange, admitted.error());
    }
    world_.trace.event(io::Level::warn, "node.log.changed",
                       {{"what", request.target}, {"by", exchange.peer()}});
  }
  const Result<std::string> answer = sources_.log(request.method, request.target);
  if (!answer) return refuse(exchange, answer.error());
  exchange.respond(head(200, "application/json"), *answer);
}

void Operations::serve_metadata(io::Exchange& exchange, std::string key) {
  const std::string& method = exchange.request().method;
  if (method == "GET" || method == "HEAD") return get(exchange, key);
  if (method == "PUT") return put(exchange, std::move(key));
  exchange.respond(head(405, "text/plain"), "method not allowed\n");
}

void Operations::get(io::Exchange& exchange, const std::string& key) {
  const Result<metadata::Versioned> found = [&]() -> Result<metadata::Versioned> {
    TRY(store, metadata());
    return store->get(key, world_.clock.steady() + operation_patience);
  }();
  if (!found) return refuse(exchange, found.error());
  if (found->version == 0)
    return refuse(exchange, {Code::not_found, "the metadata store has no key '" + key + "'"});
  io::Response response = head(200, "application/octet-stream");
  response.headers.push_back({"version", std::to_string(found->version)});
  exchange.respond(std::move(response), found->value);
}

void Operations::put(io::Exchange& exchange, std::string key) {
  const Instant deadline = world_.clock.steady() + operation_patience;
  Result<std::string> body = whole_body(exchange, deadline);
  if (!body) return refuse(exchange, body.error());
  if (const Result<void> admitted = admit_change(sources_, exchange.request(), *body); !admitted) {
    return refuse(exchange, admitted.error());
  }
  const std::string* const text = io::find_header(exchange.request().headers, "expected-version");
  const std::optional<std::uint64_t> expected = text ? number_in(*text) : std::nullopt;
  if (!expected) {
    return refuse(exchange, {Code::invalid, "the header expected-version must be a number"});
  }
  metadata::Proposal proposal = metadata::new_proposal(world_);
  proposal.writes.push_back({.key = key, .expected = *expected, .value = std::move(*body)});
  const Result<void> written = [&]() -> Result<void> {
    TRY(store, metadata());
    return store->compare_and_set(std::move(proposal), deadline);
  }();
  if (!written) return refuse(exchange, written.error());
  world_.trace.event(io::Level::warn, "node.metadata.written",
                     {{"key", key}, {"version", *expected + 1}, {"by", exchange.peer()}});
  exchange.respond(head(200, "application/json"),
                   "{\"version\":" + std::to_string(*expected + 1) + "}\n");
}

}  // namespace perdure::ops
