#include "engine/cluster/joining.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "engine/base/probe.h"
#include "engine/cluster/founding.h"
#include "engine/io/clock.h"
#include "engine/io/http.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_update.h"

namespace perdure::cluster {
namespace {

constexpr Duration address_patience = std::chrono::seconds(5);  // with one address
constexpr Duration join_pause = std::chrono::milliseconds(200);
// Our name is that of a node with another disk: perhaps of the one whose place we take, and
// it is not taken for dead yet.
constexpr Duration conflict_patience = std::chrono::seconds(15);
constexpr Duration store_patience = std::chrono::seconds(4);
constexpr std::size_t answer_bytes_max = 4 << 20;
constexpr std::string_view waits_for_the_silent =
    "these nodes may already be in a cluster; this node will create a new one if they do not "
    "respond";
constexpr std::string_view waits_for_all =
    "these nodes may already be in a cluster; start them, or run 'perdure cluster provision' if "
    "none of them has data";

struct JoinQuestion {
  std::string cluster;
  membership::NodeEntry process;
  static constexpr auto fields = wire::list(wire::field(1, "cluster", &JoinQuestion::cluster),
                                            wire::field(2, "process", &JoinQuestion::process));
};

Result<std::string> whole_body(io::HttpCall& call, Instant deadline) {
  std::string body;
  while (true) {
    TRY(piece, call.read(deadline));
    if (piece.empty()) return body;
    body += piece;
    if (body.size() > answer_bytes_max) return fail(Code::invalid, "the response is too large");
  }
}

// invalid: for good.  retry_later: another try may cure it.  conflict: perhaps.  not_found: it
// is in no cluster itself.
Code code_of(int status) {
  if (status == 409) return Code::conflict;
  if (status == 404) return Code::not_found;
  return status == 400 || status == 403 ? Code::invalid : Code::retry_later;
}

struct Reply {
  int status = 0;
  std::string body;
  std::string node_address;  // see node_address_header
};

// Of the node port at that address.  Errors: as Peers::call.
Result<Reply> say(io::World& world, io::Request request, std::string_view body) {
  const Instant deadline = world.clock.steady() + address_patience;
  const std::string address = request.authority;
  TRY(call, world.peers.call(address, std::move(request), deadline));
  if (!body.empty()) TRY_VOID(call->write(body, deadline));
  call->finish();
  TRY(response, call->response(deadline));
  TRY(answer, whole_body(*call, deadline));
  const std::string* const own = io::find_header(response.headers, node_address_header);
  return Reply{
      .status = response.status, .body = std::move(answer), .node_address = own ? *own : ""};
}

// Sets `has_that_address` if the node that replied names `address` as its own.
Result<JoinAnswer> ask(io::World& world, const JoinOptions& options, const std::string& address,
                       const std::string& question, bool& has_that_address) {
  io::Request request{.method = "POST",
                      .target = std::string(join_path),
                      .authority = address,
                      .headers = {{"content-type", "application/octet-stream"}}};
  if (options.proves) {
    request.headers.push_back(options.proves(request, question, world.clock.wall()));
  }
  const Result<Reply> reply = say(world, std::move(request), question);
  if (!reply) {  // an unknown name is silence: it does not say that it is in no cluster
    const Code code = reply.error().code;
    return fail(code == Code::not_found ? Code::failed : code, reply.error().detail);
  }
  has_that_address = reply->node_address == address;
  if (reply->status != 200) return fail(code_of(reply->status), reply->body);
  return wire::decode<JoinAnswer>(reply->body);
}

JoinReply reply_of(const Error& why, bool has_that_address) {
  if (why.code == Code::failed || why.code == Code::timed_out) return JoinReply::silent;
  if (why.code != Code::not_found) return JoinReply::member;
  return has_that_address ? JoinReply::no_cluster : JoinReply::no_cluster_unverified;
}

// The outcome of asking each address once, if none admitted this node.
struct JoinRound {
  std::vector<JoinReply> replies;
  std::string missing;            // the addresses that the first node of the list waits for
  std::optional<Error> conflict;  // another disk has this node's name
};

// Errors: not_found, with `round` filled in; cancelled; invalid, which no retry cures.
Result<JoinAnswer> ask_all(io::World& world, const JoinOptions& options, const Founding& founding,
                           const std::string& own_address, const std::string& question,
                           std::map<std::string, std::string>& logged, JoinRound& round) {
  for (const std::string& address : options.join) {
    if (address == own_address) continue;  // we are no cluster yet
    bool has_that_address = false;
    Result<JoinAnswer> answer = ask(world, options, address, question, has_that_address);
    if (answer) return answer;
    const Error& why = answer.error();
    if (why.code == Code::cancelled) return answer;
    if (std::exchange(logged[address], why.detail) != why.detail) {
      world.trace.event(io::Level::info, "node.join.not_yet",
                        {{"address", address}, {"why", why.detail}});
    }
    const Error refused{why.code, address + " rejected this node's request to join: " + why.detail};
    if (why.code == Code::invalid) return std::unexpected(refused);
    if (why.code == Code::conflict) round.conflict = refused;
    round.replies.push_back(reply_of(why, has_that_address));
    if (founding.is_missing(round.replies.back())) {
      round.missing += (round.missing.empty() ? "" : " ") + address;
    }
  }
  return fail(Code::not_found, "there is no cluster to join yet");
}

Error refusal_to_replace(const membership::NodeEntry& node, const Error& why) {
  if (why.code != Code::conflict) return why;
  PROBE("cluster.last_copy_not_replaced");
  return {Code::retry_later,
          "node N" + std::to_string(node.id.raw()) + " has the name '" + node.name +
              "' and may hold " + why.detail +
              "; start it with its data directory, or start the other nodes that are down; if "
              "that directory is lost for good, 'perdure cluster remove " +
              node.name + " --lost' accepts the loss"};
}

}  // namespace

Result<JoinAnswer> join(io::World& world, const JoinOptions& options,
                        const membership::NodeEntry& process, const bool& told_to_begin) {
  const std::string question =
      wire::encode(JoinQuestion{.cluster = options.cluster_name, .process = process});
  // Moves on while nobody says that our name is in use.
  Instant conflict_is_final = world.clock.steady() + conflict_patience;
  Founding founding({.own_address = process.address,
                     .join = options.join,
                     .auto_provision = options.auto_provision,
                     .provision_timeout = options.provision_timeout},
                    world.clock.steady());
  const bool waits_for_ever = options.provision_timeout == Duration::max();
  std::map<std::string, std::string> logged;  // the latest refusal of each address
  std::string last_told;
  while (true) {
    JoinRound round;
    Result<JoinAnswer> answer =
        ask_all(world, options, founding, process.address, question, logged, round);
    if (answer || answer.error().code != Code::not_found) return answer;
    const Instant now = world.clock.steady();
    if (!round.conflict) conflict_is_final = now + conflict_patience;
    if (now >= conflict_is_final) return fail(Code::invalid, round.conflict->detail);

    if (founding.round_ended(round.replies, told_to_begin, now)) return answer;
    const bool found_none = std::ranges::count(round.replies, JoinReply::member) == 0;
    if (found_none && round.missing != last_told && founding.is_first()) {
      world.trace.event(io::Level::warn, "node.join.waits_for",
                        {{"silent", round.missing},
                         {"why", waits_for_ever ? waits_for_all : waits_for_the_silent}});
      last_told = round.missing;
    }
    TRY_VOID(world.fibers.sleep_until(now + join_pause));
  }
}

Error no_cluster_at(const std::string& own_address) {
  return {Code::not_found,
          "this node is not in a cluster yet (its address is " + own_address + ")"};
}

Result<NodeId> who_is_at(io::World& world, const std::string& address) {
  io::Request request{.method = "GET", .target = "/health", .authority = address, .headers = {}};
  TRY(reply, say(world, std::move(request), {}));
  constexpr std::string_view before = "\"node_id\":\"N";
  const std::size_t at = reply.body.find(before);
  std::uint64_t number = 0;
  if (at != std::string::npos) {
    const char* const digits = reply.body.data() + at + before.size();
    std::from_chars(digits, reply.body.data() + reply.body.size(), number);
  }
  if (number == 0) return fail(Code::not_found, address + " did not report its node ID");
  return NodeId(number);
}

Result<std::string> admit_newcomer(io::World& world, metadata::Metadata& metadata,
                                   const JoinOptions& options, const Layout& layout,
                                   std::string_view bytes,
                                   const std::function<bool(NodeId)>& is_dead) {
  return admit_newcomer(world, metadata, options, layout, bytes, is_dead,
                        [](NodeId) { return Result<void>(); });
}

Result<std::string> admit_newcomer(io::World& world, metadata::Metadata& metadata,
                                   const JoinOptions& options, const Layout& layout,
                                   std::string_view bytes,
                                   const std::function<bool(NodeId)>& is_dead,
                                   const std::function<Result<void>(NodeId)>& check_dispensable) {
  TRY(question, wire::decode<JoinQuestion>(bytes));
  if (question.cluster != options.cluster_name) {
    return fail(Code::invalid,
                "this is cluster '" + options.cluster_name + "', not '" + question.cluster + "'");
  }
  membership::NodeEntry& process = question.process;
  TRY(nodes, metadata::update<membership::Nodes>(
                 world, metadata, membership::nodes_key, world.clock.steady() + store_patience,
                 [&](membership::Nodes nodes) -> Result<membership::Nodes> {
                   // The first entry gets the id of the founder, which may not have registered yet.
                   PROBE_IF(nodes.nodes.empty(), "cluster.join_before_founder");
                   if (nodes.nodes.empty()) return fail(Code::retry_later, "this node is starting");
                   const membership::NodeEntry* const known = nodes.find(process.name);
                   const bool other = known != nullptr && known->storage != process.storage;
                   if (other && is_dead(known->id)) {
                     if (const Result<void> spared = check_dispensable(known->id); !spared)
                       return std::unexpected(refusal_to_replace(*known, spared.error()));
                     TRY(left, membership::without(std::move(nodes), known->id));
                     nodes = std::move(left);
                   }
                   return membership::joined(std::move(nodes), process);
                 }));
  const membership::NodeEntry* const entry = nodes.find(process.name);
  if (entry == nullptr) return fail(Code::failed, "the joining node was removed during the join");
  world.trace.event(io::Level::info, "node.joined",
                    {{"node", entry->id.raw()}, {"name", entry->name}});
  return wire::encode(
      JoinAnswer{.node = entry->id, .fingerprint = layout.fingerprint, .nodes = nodes});
}

}  // namespace perdure::cluster
