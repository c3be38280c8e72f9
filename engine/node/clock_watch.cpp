#include "engine/node/clock_watch.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/probe.h"
#include "engine/ingress/reply.h"
#include "engine/node/rooms.h"
#include "engine/wire/time_text.h"

namespace perdure::node {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t compared_clocks_max = 7;
constexpr milliseconds clock_survey_interval(5000), clock_survey_interval_if_wrong(1000);
constexpr milliseconds clock_jump_poll(250), clock_retry_pause(20), clock_request_timeout(1000);
constexpr milliseconds wait_for_absent_clocks(3000), clock_warning_interval(30'000);
constexpr milliseconds request_hold_max(5000);

struct ClockReply {
  WallTime host;
  bool has_time = false;
  std::optional<WallTime> agreed_origin;
  milliseconds uptime{0};
  bool is_provisional = false;
  static constexpr auto fields = wire::list(
      wire::field(1, "host", &ClockReply::host), wire::field(2, "has_time", &ClockReply::has_time),
      wire::field(3, "agreed_origin", &ClockReply::agreed_origin),
      wire::field(4, "uptime", &ClockReply::uptime),
      wire::field(5, "is_provisional", &ClockReply::is_provisional));
};

// Members of the metadata group come first, because most of them run whenever a node can start.
std::vector<membership::NodeEntry> nodes_with_compared_clocks(const membership::Nodes& all) {
  std::vector<membership::NodeEntry> nodes = all.nodes;
  std::erase_if(nodes, [](const membership::NodeEntry& node) {
    return node.state == membership::NodeState::gone || node.is_stateless();
  });
  std::ranges::stable_partition(nodes, [](const membership::NodeEntry& node) {
    return node.has(membership::NodeRole::metadata);
  });
  nodes.resize(std::min(nodes.size(), compared_clocks_max));
  return nodes;
}

// Releases before 0.4.0 cannot report their clock. They respond with the code of a lost connection,
// so only the text tells the two apart: the first is that of 82e8e19, the second that of the rest.
bool is_unknown_rpc(const Error& error) {
  return error.detail.contains("shard does not serve this yet") ||
         error.detail.contains("the shard does not serve this RPC yet");
}

// The other node has read its clock between these two uptimes.
void add_reading(cluster::ClockSurvey& survey, const ClockReply& reply, milliseconds sent,
                 milliseconds received) {
  survey.readings.push_back({.earliest = reply.host - received, .latest = reply.host - sent});
  if (reply.has_time && received - sent <= clock_request_timeout)
    survey.agreed.push_back(
        (reply.agreed_origin ? *reply.agreed_origin + reply.uptime : reply.host) - received);
}

void report_jump(io::Trace& trace, milliseconds jump, milliseconds tolerance,
                 std::string_view why) {
  if (std::chrono::abs(jump) <= tolerance) return;
  trace.count("clock.jumps");
  trace.event(io::Level::warn, "node.clock.jumped",
              {{jump.count() > 0 ? "forward" : "back", wire::duration_text(std::chrono::abs(jump))},
               {"why", why}});
}

bool may_write(Port port, const io::Request& request) {
  if (request.method == "OPTIONS") return false;
  return port == Port::ingress ? request.target != "/restate/health" : request.method != "GET";
}

}  // namespace

ClockWatch::ClockWatch(Shard::Rooms& shard) : r_(shard), clock_(*shard.checked_clock) {
  r_.rpc.serve(rpc::Verb::clock, [this](std::string_view) -> Result<std::string> {
    return wire::encode(ClockReply{.host = clock_.host_origin() + clock_.uptime(),
                                   .has_time = has_time_,
                                   .agreed_origin = clock_.agreed_origin(),
                                   .uptime = clock_.uptime(),
                                   .is_provisional = clock_.is_provisional()});
  });
  r_.rpc.hear(rpc::Verb::agreed_time, [this](const io::Origin& from, std::string_view bytes) {
    const Result<ClockReply> message = wire::decode<ClockReply>(bytes);
    if (from.connection != 0 || !message) return;
    clock_.set_agreed_origin(message->agreed_origin);
    clock_.set_provisional(message->is_provisional);
  });
}

Result<void> ClockWatch::start() {
  if (clock_.tolerance() == milliseconds(0)) return {};
  if (!r_.first()) return fetch_from_first_shard();
  TRY_VOID(agree_on_first_time());
  // Before the replicas open, or the controller would give this node the lead and take it back.
  if (!clock_.is_provisional() && clock_.is_host_wrong()) compare_again(/*was_wrong=*/true);
  PROBE_IF(confirmed_error_ != milliseconds(0), "node.clock_overruled_at_start");
  r_.errands.start("node.clock_watch", [this] {
    if (!clock_.is_provisional() || agree_on_first_time()) (void)run();
  });
  return {};
}

// Does not wait for the slowest nodes once a majority agrees.
ClockWatch::Readings ClockWatch::read_clocks() {
  const std::vector<membership::NodeEntry> nodes = nodes_with_compared_clocks(r_.state->nodes());
  cluster::ClockSurvey survey{.clocks = nodes.size()};
  std::size_t voters = 0, responding_voters = 0, responses = 0, pending = nodes.size();
  io::Event responded(r_.world.fibers);
  io::Group asking(r_.world.fibers);
  for (const membership::NodeEntry& node : nodes) {
    const std::size_t vote = node.has(membership::NodeRole::metadata) ? 1 : 0;
    voters += vote;
    asking.start("node.clock_request", [&, vote, id = node.id] {
      const milliseconds sent = clock_.uptime();
      const Result<std::string> bytes = r_.rpc.ask_despite_silence(
          {.node = id, .shard = 0}, rpc::Verb::clock, {}, clock_.steady() + clock_request_timeout);
      const Result<ClockReply> reply =
          bytes ? wire::decode<ClockReply>(*bytes) : std::unexpected(bytes.error());
      const bool abstains = !reply && is_unknown_rpc(reply.error());
      if (reply) add_reading(survey, *reply, sent, clock_.uptime());
      if (abstains) --survey.clocks;
      if (reply || abstains) responding_voters += vote;
      if (reply || abstains) ++responses;
      --pending;
      responded.notify_all();
    });
  }
  while (pending > 0 && responded.wait()) {
    const std::optional<cluster::TimeRange> bounds = cluster::bounds_of_majority(survey);
    if (bounds && bounds->width() <= clock_.tolerance() / 4) break;
  }
  asking.stop();
  return {.survey = std::move(survey),
          .has_most_voters = 2 * responding_voters > voters,
          .responses = responses};
}

// The only voter of a replicated cluster cannot write before another node has started, so its clock
// need not decide alone. It starts with a provisional time, and then calls this again.
Result<void> ClockWatch::agree_on_first_time() {
  const Instant waits_until = clock_.steady() + wait_for_absent_clocks;
  for (Instant next_warning = waits_until; !r_.state->is_alone();) {
    const bool has_waited = clock_.steady() >= waits_until;
    const Readings readings = read_clocks();
    const std::optional<WallTime> origin =
        cluster::first_time(readings.survey, clock_.host_origin(), clock_.tolerance(),
                            has_waited && readings.has_most_voters);
    const bool is_provisional = readings.responses == 1 && readings.survey.clocks > 1 &&
                                readings.survey.agreed.empty() &&
                                r_.state->replication().copies > 1;
    if (origin && !(is_provisional && clock_.is_provisional())) {
      PROBE_IF(is_provisional, "node.clock_provisional");
      has_time_ = !is_provisional;
      clock_.set_provisional(is_provisional);
      publish(origin);
      return {};
    }
    if (has_waited && clock_.steady() >= next_warning) {
      next_warning = clock_.steady() + clock_warning_interval;
      r_.world.trace.event(
          io::Level::warn, "node.clock.undecided",
          {{"why",
            "no majority of the nodes agrees on the time; correct the clocks, start the other "
            "nodes, or trust this clock with --max-clock-offset 0s"},
           {"clocks", readings.survey.clocks},
           {"read", readings.survey.readings.size()}});
    }
    TRY_VOID(r_.world.fibers.sleep_until(clock_.steady() +
                                         (has_waited ? clock_jump_poll : clock_retry_pause)));
  }
  has_time_ = true;
  clock_.set_provisional(false);
  return {};
}

Result<void> ClockWatch::fetch_from_first_shard() {
  while (!r_.state->is_alone() && !clock_.agreed_origin()) {
    const Result<std::string> bytes = r_.rpc.ask({.node = NodeId(0), .shard = 0}, rpc::Verb::clock,
                                                 {}, clock_.steady() + clock_request_timeout);
    TRY(reply, wire::decode<ClockReply>(bytes.value_or("")));
    if (reply.has_time || reply.is_provisional) {
      clock_.set_agreed_origin(reply.agreed_origin);
      clock_.set_provisional(reply.is_provisional);
      break;
    }
    TRY_VOID(r_.world.fibers.sleep_until(clock_.steady() + clock_retry_pause));
  }
  return {};
}

// The next survey makes up for a message that is not sent.
void ClockWatch::publish(std::optional<WallTime> origin) {
  clock_.set_agreed_origin(origin);
  const std::string message =
      wire::encode(ClockReply{.agreed_origin = origin, .is_provisional = clock_.is_provisional()});
  for (std::uint32_t shard = 1; shard < r_.world.peers.shards(); ++shard)
    (void)r_.rpc.tell({.node = NodeId(0), .shard = shard}, rpc::Verb::agreed_time, message);
}

Result<void> ClockWatch::run() {
  while (true) {
    TRY_VOID(report_jumps_while_alone());
    const bool was_wrong = clock_.is_host_wrong();
    const WallTime origin = clock_.host_origin();
    const auto has_jumped = [&] {
      return std::chrono::abs(clock_.host_origin() - origin) > clock_jump_poll;
    };
    const Instant due =
        clock_.steady() + (was_wrong ? clock_survey_interval_if_wrong : clock_survey_interval);
    const std::uint64_t nodes_version =
        r_.state->nodes_version();  // A new node may tip the majority.
    while (clock_.steady() < due && !has_jumped() && r_.state->nodes_version() == nodes_version)
      TRY_VOID(r_.world.fibers.sleep_until(clock_.steady() + clock_jump_poll));
    compare_again(was_wrong);
  }
}

void ClockWatch::compare_again(bool was_wrong) {
  const Readings readings = read_clocks();
  const WallTime agreed = clock_.agreed_origin().value();
  // A node without data has no clock to go by while all others run an earlier release.
  publish(readings.survey.clocks == 0 ? clock_.host_origin()
                                      : cluster::corrected_time(readings.survey, agreed));
  report_jump(r_.world.trace, clock_.agreed_origin().value() - agreed, clock_.tolerance(),
              "the cluster follows most of its clocks, so timers and expiry have moved with them");
  const bool is_confirmed = was_wrong && clock_.is_host_wrong();
  PROBE_IF(is_confirmed, "node.clock_overruled");
  confirmed_error_ = is_confirmed ? clock_.host_error() : milliseconds(0);
}

// Returns once the node is not alone, with an agreed time.
Result<void> ClockWatch::report_jumps_while_alone() {
  while (r_.state->is_alone()) {
    if (clock_.agreed_origin()) publish(std::nullopt);
    confirmed_error_ = {};
    const WallTime origin = clock_.host_origin();
    Result<void> waited = r_.state->wait_for_nodes(r_.state->nodes_version() + 1,
                                                   clock_.steady() + clock_survey_interval);
    if (!waited && waited.error().code == Code::cancelled) return waited;
    report_jump(r_.world.trace, clock_.host_origin() - origin, clock_.tolerance(),
                "a single server follows its clock, so timers and expiry have moved with it");
  }
  if (!clock_.agreed_origin()) publish(clock_.host_origin());
  return {};
}

io::Http::Serve awaiting_time(Shard::Rooms& shard, Port port, io::Http::Serve serve) {
  return [&shard, port, serve = std::move(serve)](io::Exchange& exchange) {
    const CheckedClock& clock = *shard.checked_clock;
    if (!clock.is_provisional() || !may_write(port, exchange.request())) return serve(exchange);
    const Instant deadline = clock.steady() + request_hold_max;
    while (clock.steady() < deadline &&
           shard.world.fibers.sleep_until(clock.steady() + clock_retry_pause)) {
      if (!clock.is_provisional()) return serve(exchange);
    }
    io::Response refusal{.status = 503, .headers = {{"content-type", "application/json"}}};
    if (port == Port::ingress) ingress::add_cors(exchange.request(), refusal);
    exchange.respond(
        std::move(refusal),
        R"({"code":503,"message":"this node has not compared its clock with another one yet; )"
        R"(start the other nodes, and retry"})");
  };
}

}  // namespace perdure::node
