// What one case of the contract can do: send requests as a client or an operator, play its
// deployments, and state what the manual promises. It sees nothing else of the cluster.
//
// A broken promise is the finding `contract`, whose subject is the page. That ends the case with an
// exception, and so does a request whose outcome is unknown while faults go on.
#pragma once

#include <chrono>
#include <functional>
#include <initializer_list>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/node/options.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/contract/endpoint.h"
#include "sim/perdure/fakes/kafka/broker.h"

namespace perdure::sim::contract {

using Ms = std::chrono::milliseconds;

// How late anything may be in a cluster without faults.
inline constexpr Ms lateness_max(250);

struct Rule {
  std::string_view page;  // in docs/user, with the anchor of its section
  std::string_view promise;
};

struct Response {
  int status = 0;
  io::Headers headers;
  std::string body;
  Json json;  // null unless the body is JSON
};

// The cluster as its operator has set it up.
struct Setup {
  std::vector<std::string> nodes;
  FleetShape shape;
  node::Options options;
  bool uses_scopes = false;
};

struct Surroundings {
  io::World& world;
  Universe& universe;
  const Setup& setup;
  Endpoint& endpoint;
  Broker& broker;
  ApiDocument* document = nullptr;  // null until it has been read
};

class Session {
 public:
  using Case = void (*)(Session&);
  // `name` is unique in the run, and a valid name of a service or a scope.
  static void run(Case body, const Surroundings& around, const std::string& name, bool is_calm);

  const std::string name;
  const bool is_calm;  // No fault has happened since the cluster came to rest.
  const Setup& setup() const { return around_.setup; }
  Broker& broker() { return around_.broker; }

  // --- drawing ---
  std::uint64_t below(std::uint64_t count) { return dice_.below(count); }
  bool one_in(std::uint64_t count) { return below(count) == 0; }
  Ms draw_ms(std::uint64_t least, std::uint64_t most) { return Ms(dice_.log_between(least, most)); }
  template <class Item>
  Item one_of(std::initializer_list<Item> items) {
    return items.begin()[below(items.size())];
  }
  std::string draw_scope() { return setup().uses_scopes && one_in(2) ? name : ""; }
  Json draw_body(const std::string& request, const FieldValues& values) {
    return around_.document->draw_body(request, dice_, values);
  }

  // --- time ---
  Instant now() const { return around_.world.fibers.now(); }
  WallTime wall() const;
  Ms clock_skew() const;  // the most by which a node's wall clock differs from wall()
  void sleep_until(Instant time);
  void sleep(Duration span) { sleep_until(now() + span); }

  // --- requests, each a method and a target, to a node that is drawn ---
  Response admin(const std::string& request, const Json& body = nullptr, io::Headers headers = {});
  Json admin_ok(const std::string& request, const Json& body = nullptr);
  // Sends one request for each body, all at once.
  std::vector<Response> admin_at_once(const std::string& request, const std::vector<Json>& bodies);
  Response ingress(const std::string& request, const std::string& body = "",
                   io::Headers headers = {});
  Response node_port(const std::string& request, const std::string& node);
  Json rows(const std::string& sql);
  // Of sys_invocation; an empty object if it has none.
  Json invocation(const std::string& id, const std::string& columns);
  std::string status_of(const std::string& id) {
    return invocation(id, "status").value("status", "");
  }
  // Starts an invocation of "SERVICE[/KEY]/HANDLER", and returns its id.
  std::string send(const std::string& target, const std::string& input = "",
                   const std::string& scope = "", io::Headers headers = {});
  void resolve_awakeable(const std::string& id);
  // The sum of a counter of /metrics over all nodes, by the name in engine/io/trace.h.
  std::uint64_t counter(const std::string& series) const;

  // --- deployments ---
  Deployment& describe(Json services, std::uint32_t protocol_version = 7);
  Deployment& deploy(Json services, std::uint32_t protocol_version = 7);  // and registers it
  // The oldest attempt of that handler that no call has returned yet. Null: none came by then.
  AttemptPtr next_attempt(std::string_view handler, Instant deadline);
  // The same, but it must arrive from `earliest` to `latest`.
  AttemptPtr expect_attempt(const Rule& rule, std::string_view handler, Instant earliest,
                            Instant latest);
  AttemptPtr expect_attempt(const Rule& rule, std::string_view handler) {
    return expect_attempt(rule, handler, Instant(), now());
  }
  void expect_no_attempt(const Rule& rule, std::string_view handler, Duration span);
  // Until `holds`, which looks only at attempts. Returns whether it does by then.
  bool wait_for(const std::function<bool()>& holds, Instant deadline);

  // --- promises ---
  void expect(const Rule& rule, bool holds, const std::string& observed);
  void expect_equal(const Rule& rule, const Json& observed, const Json& promised);
  // Each member of `promised` is in `observed`, or absent there if it is null.
  void expect_members(const Rule& rule, const Json& observed, const Json& promised);
  void expect_status(const Rule& rule, const Response& response, int status);
  // It allows for drifting clocks, and for lateness_max after `latest`.
  void expect_time(const Rule& rule, Instant observed, Instant earliest, Instant latest);
  // Calls `observe` again until it returns `promised`.
  void eventually(const Rule& rule, const std::function<Json()>& observe, const Json& promised,
                  Duration within = std::chrono::seconds(1));

 private:
  struct Over {};

  Session(const Surroundings& around, std::string name, bool is_calm);
  const std::string& any_node() { return setup().nodes[below(setup().nodes.size())]; }
  Response request(const std::string& authority, const std::string& request, std::string body,
                   io::Headers headers);
  void report(const Rule& rule, const std::string& observed);

  const Surroundings around_;
  Dice dice_;
  std::vector<Deployment*> deployments_;
  std::set<const Attempt*> returned_;
  std::string last_request_;
};

// A service of a manifest. Its timeouts are long, unless the caller changes them.
Json service_of(const std::string& name, const std::string& type, Json handlers);
Json handler_of(const std::string& name, const std::string& type = "");
std::string text_of(Ms span);  // "250ms"
// Of a duration in a response, such as "1s 250ms". Null if it is none.
Json ms_of(const Json& text);
// The first item of `list` whose member `key` is `value`, or null.
Json item_with(const Json& list, const std::string& key, const Json& value);

}  // namespace perdure::sim::contract
