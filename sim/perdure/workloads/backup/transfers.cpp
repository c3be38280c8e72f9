#include "sim/perdure/workloads/backup/transfers.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr Duration transfer_timeout = std::chrono::seconds(5);
constexpr Duration lists_settle_within = std::chrono::seconds(90);

bool pause_up_to(io::World& world, Duration most) {
  const std::uint64_t span = world.random.below("transfers.pause", nanos(most) + 1);
  return world.fibers.sleep_until(world.fibers.now() + Duration(span)).has_value();
}

std::string any_of_nodes(io::World& world, const std::vector<std::string>& nodes, int port) {
  return fmt::format("{}:{}", nodes[world.random.below("transfers.node", nodes.size())], port);
}

bool never_gives_up() { return false; }

}  // namespace

Transfers::Transfers(Experiment& experiment, const Ledger& ledger, const BucketChecker& bucket)
    : experiment_(experiment),
      ledger_(ledger),
      bucket_(bucket),
      clients_(static_cast<std::uint32_t>(experiment.setting("workload.clients", 4))),
      operations_(static_cast<std::uint32_t>(experiment.setting("workload.operations", 40))),
      keys_(static_cast<std::uint32_t>(
          std::max<std::uint64_t>(experiment.setting("workload.keys", 8), 1))),
      gap_(experiment.setting_ms(
          "workload.gap_ms",
          std::chrono::milliseconds(experiment.dice("transfers.gap").log_between(20, 800)))) {}

void Transfers::start(const Nodes& nodes) {
  Universe& universe = experiment_.universe();
  for (std::uint32_t client = 1; client <= clients_; ++client) {
    universe.add_host({.name = fmt::format("client{}", client), .helper = true})
        .start(on_shard_0([=, this](io::World& world) { run_client(world, nodes, client); }));
  }
  universe.add_host({.name = "backups", .helper = true})
      .start(on_shard_0([=, this](io::World& world) { run_operator(world, nodes); }));
}

Transfers::Request Transfers::draw_request(io::World& world, std::uint32_t client,
                                           std::uint32_t number) const {
  Request request{.key = fmt::format("k{}", world.random.below("transfers.key", keys_)),
                  .token = fmt::format("c{}-{}", client, number)};
  const std::uint64_t kind = world.random.below("transfers.kind", 8);
  request.target = kind < 4   ? "/Chain/call"
                   : kind < 7 ? "/Chain/spread"
                              : "/List/" + request.key + "/append/send?delay=2s";
  request.body = kind < 7 ? request.key + " " + request.token : request.token;
  return request;
}

bool Transfers::send(io::World& world, const Nodes& nodes, const Request& request,
                     const std::function<bool()>& gives_up) {
  while (!gives_up()) {
    const Asked asked{
        .authority = any_of_nodes(world, nodes, 8080),
        .method = "POST",
        .target = request.target,
        .headers = {{"content-type", "text/plain"}, {"idempotency-key", request.token}},
        .body = request.body};
    const Result<Answered> answer = ask(world, asked, world.fibers.now() + transfer_timeout);
    if (answer && answer->status / 100 == 2) return true;
    if (!pause_up_to(world, std::chrono::milliseconds(400))) break;
  }
  return false;
}

void Transfers::run_client(io::World& world, const Nodes& nodes, std::uint32_t client) {
  for (std::uint32_t number = 1; number <= operations_; ++number) {
    if (!pause_up_to(world, gap_) || stopped_) return;
    const Request request = draw_request(world, client, number);
    if (experiment_.skipped(request.token)) continue;
    const std::size_t index = requests_.size();
    requests_.push_back(request);
    if (!send(world, nodes, request, [this] { return stopped_; })) return;
    requests_[index].acknowledged = experiment_.universe().loop.now();
  }
}

// Returns the number of the point.
std::optional<std::uint64_t> Transfers::create_point(io::World& world, const Nodes& nodes,
                                                     const std::function<bool()>& gives_up) {
  const std::uint64_t kind = world.random.below("transfers.backup", 8);
  const std::string body =
      fmt::format(R"({{"request":{},"snapshot":{},"full":{}}})",
                  world.random.draw("transfers.request") | 1, kind < 2, kind == 0);
  while (!gives_up()) {
    const Asked asked{.authority = any_of_nodes(world, nodes, 5122),
                      .method = "POST",
                      .target = "/cluster/backup",
                      .body = body};
    const Result<Answered> answer = ask(world, asked, world.fibers.now() + transfer_timeout);
    constexpr std::string_view member = R"("created":")";
    const std::size_t at = answer ? answer->body.find(member) : std::string::npos;
    if (at != std::string::npos)
      return std::stoull(answer->body.substr(answer->body.find('-', at) + 1));
    if (!pause_up_to(world, std::chrono::milliseconds(100))) break;
  }
  return std::nullopt;
}

bool Transfers::is_in(const backup::Point& point, const Request& request) const {
  const std::optional<Ledger::Place> place = ledger_.place_of(request.token);
  return place && place->lsn <= point.cut[place->partition.raw()];
}

void Transfers::run_operator(io::World& world, const Nodes& nodes) {
  while (pause_up_to(world, std::chrono::seconds(3))) {
    const Nanos asked_at = experiment_.universe().loop.now();
    const std::optional<std::uint64_t> number =
        create_point(world, nodes, [this] { return stopped_; });
    if (!number) return;
    experiment_.universe().recorder.count("check.backup.manual_points", 1);
    const auto point = bucket_.published().find(*number);
    std::string why = point == bucket_.published().end() ? "is not in the bucket" : "";
    for (const Request& request : requests_) {
      if (!why.empty() || request.acknowledged.value_or(asked_at) >= asked_at) continue;
      if (!is_in(point->second, request)) why = "lacks " + request.token + ", acknowledged before";
    }
    if (why.empty()) continue;
    experiment_.report(
        {.check = "backup-covers-acked",
         .subject = "backup",
         .detail = fmt::format("restore point {} was reported, but {}", *number, why)});
  }
}

void Transfers::start_audit(const Nodes& nodes, const backup::Point& point) {
  experiment_.universe()
      .add_host({.name = "auditor", .helper = true})
      .start(on_shard_0([=, this](io::World& world) { run_audit(world, nodes, point); }));
}

void Transfers::run_audit(io::World& world, const Nodes& nodes, const backup::Point& point) {
  std::set<std::string> restored, all;
  for (const Request& request : requests_) {
    all.insert(request.token);
    if (is_in(point, request)) restored.insert(request.token);
  }
  experiment_.universe().recorder.count("check.backup.restored_requests", restored.size());
  if (!lists_become(world, nodes, restored, "after the restore")) return;
  // A repeated call waits for the first, so this also shows that no caller is stuck.
  for (const Request& request : requests_) {
    if (!send(world, nodes, request, never_gives_up)) return;
  }
  if (!lists_become(world, nodes, all, "after every request was repeated")) return;
  audited_ = !has_backups_ || create_point(world, nodes, never_gives_up).has_value();
}

bool Transfers::lists_become(io::World& world, const Nodes& nodes,
                             const std::set<std::string>& tokens, const char* when) {
  const auto report = [&](const std::string& token, const char* what) {
    experiment_.report({.check = "restore-exactly-once",
                        .subject = "list",
                        .detail = fmt::format("{}, {} {}", when, token, what)});
    return false;
  };
  // A clock that was ahead has made timers that are due so much later.
  Duration within = lists_settle_within;
  for (const auto& host : experiment_.universe().hosts()) within += host->clocks().most_ahead();
  for (const Instant deadline = world.fibers.now() + within;;) {
    std::set<std::string> missing = tokens;
    for (std::uint32_t key = 0; key < keys_;) {
      const Asked asked{.authority = any_of_nodes(world, nodes, 8080),
                        .method = "POST",
                        .target = fmt::format("/List/k{}/items", key)};
      const Result<Answered> items = ask(world, asked, world.fibers.now() + transfer_timeout);
      if (!items || items->status != 200) {
        if (!pause_up_to(world, std::chrono::milliseconds(400))) return false;
        continue;
      }
      for (const auto item : std::views::split(items->body, ',')) {
        const std::string token(item.begin(), item.end());
        if (!tokens.contains(token))
          return report(token, "is in a list, but its request is not in the point");
        if (missing.erase(token) == 0) return report(token, "is in a list twice");
      }
      ++key;
    }
    if (missing.empty()) return true;
    if (world.fibers.now() >= deadline) return report(*missing.begin(), "never reaches its list");
    const Duration pause = std::max<Duration>(std::chrono::seconds(2), within / 100);
    if (!pause_up_to(world, pause)) return false;
  }
}

}  // namespace perdure::sim
