#include "sim/perdure/workloads/procedures/steady_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "engine/io/random.h"
#include "engine/wire/ids.h"
#include "engine/wire/scope.h"
#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

constexpr Duration retry_pause = std::chrono::milliseconds(50);
constexpr Duration lookup_timeout = std::chrono::seconds(3);
constexpr int status_not_found = 404, status_not_ready = 470;

std::string key_in(PartitionId partition, std::uint32_t partitions) {
  for (std::uint64_t number = 0;; ++number) {
    std::string key = fmt::format("k{}", number);
    if (wire::partition_of(wire::partition_key_of("", key), partitions) == partition) return key;
  }
}

// A node that has just joined may not know the services yet.
bool lacks_schema(const Answered& response) {
  return response.status == status_not_found && response.body.contains("make sure to register");
}

}  // namespace

SteadyClients::SteadyClients(Experiment& experiment, Options options)
    : experiment_(experiment), options_(std::move(options)), clients_(options_.partitions) {
  for (std::uint32_t i = 0; i < options_.partitions; ++i)
    clients_[i].key = key_in(PartitionId(i), options_.partitions);
}

void SteadyClients::start() {
  host_ = &experiment_.universe().add_host({.name = "clients", .helper = true});
  host_->start(on_shard_0([this](io::World& world) {
    io::Event hurried(world.fibers);
    hurried_ = &hurried;
    io::Group group(world.fibers);
    for (Client& client : clients_)
      group.start("client", [&] { run(world, client, hurried); }, io::Stack::large);
    group.join();
  }));
}

void SteadyClients::hurry() {
  if (hurried_ != nullptr) host_->shard(0).post([this] { hurried_->notify_all(); });
}

void SteadyClients::disconnect(Host& node) {
  if (host_ != nullptr) experiment_.universe().network().reset_connections(*host_, node);
}

std::string SteadyClients::missing(std::uint32_t partition, Nanos since) {
  const Client& client = clients_.at(partition);
  if (client.request.empty() && client.served_at >= since) return "";
  if (client.request.empty()) hurry();
  return fmt::format("the client of partition {} has no response to {}{}", partition,
                     client.request.empty() ? "its next request" : client.request,
                     client.last_error.empty() ? "" : " (last error: " + client.last_error + ")");
}

void SteadyClients::run(io::World& world, Client& client, io::Event& hurried) {
  io::Group lookups(world.fibers);
  while (true) {
    const bool appends = world.random.below("client.operation", 3) == 0;
    const std::string count = std::to_string(++(appends ? client.appends : client.adds));
    const std::string token = fmt::format("{}-{}", client.key, client.adds + client.appends);
    const std::string target = appends ? "/Chain/call" : "/Counter/" + client.key + "/add";
    if (!write(world, client,
               {.authority = {},
                .method = "POST",
                .target = target,
                .headers = {{"content-type", "text/plain"}, {"idempotency-key", token}},
                .body = appends ? client.key + " " + token : token},
               count))
      return;
    if (!appends) {
      const std::string output = fmt::format("/restate/invocation{}/{}/output", target, token);
      lookups.start(
          "lookup", [&, output, count] { look_up(world, output, count); }, io::Stack::large);
    }
    const auto longest = static_cast<std::uint64_t>(think_time_.count());
    const Duration pause(world.random.below("client.pause", longest + 1));
    const Result<void> waited = hurried.wait(world.fibers.now() + pause);
    if (!waited && waited.error().code == Code::cancelled) return;
  }
}

bool SteadyClients::write(io::World& world, Client& client, Asked request,
                          const std::string& expected) {
  client.request = request.target;
  do {
    std::vector<Host*> nodes;
    std::ranges::copy_if(options_.nodes, std::back_inserter(nodes),
                         [this](Host* node) { return node->up() && options_.is_usable(*node); });
    if (nodes.empty()) continue;
    const std::string& node = nodes[world.random.below("client.node", nodes.size())]->name();
    request.authority = node + ":8080";
    client.request = fmt::format("{} at {}", request.target, node);
    const Result<Answered> response = ask(world, request, world.fibers.now() + options_.timeout);
    if (!response || response->is_for_now() || lacks_schema(*response)) {
      client.last_error = response ? response->body : response.error().detail;
      continue;
    }
    if (response->status != 200 || response->body != expected) {
      experiment_.report(
          {.check = "exactly-once",
           .subject = "response",
           .detail = fmt::format("the response to {} was {} '{}' instead of {}", client.request,
                                 response->status, response->body, expected)});
    }
    client.request.clear();
    client.last_error.clear();
    client.served_at = experiment_.universe().loop.now();
    return true;
  } while (world.fibers.sleep_until(world.fibers.now() + retry_pause));
  return false;
}

void SteadyClients::look_up(io::World& world, const std::string& target,
                            const std::string& expected) {
  const Host& node = *options_.nodes[world.random.below("lookup.node", options_.nodes.size())];
  const Result<Answered> response =
      ask(world, {.authority = node.name() + ":8080", .method = "GET", .target = target},
          world.fibers.now() + lookup_timeout);
  if (!response || lacks_schema(*response)) return;
  experiment_.universe().recorder.count("check.lookups", 1);
  const bool is_wrong = response->status == 200 ? response->body != expected
                                                : response->status == status_not_found ||
                                                      response->status == status_not_ready;
  if (!is_wrong) return;
  experiment_.report(
      {.check = "stale-read",
       .subject = "output",
       .detail = fmt::format("{} responded to {} with {} '{}' after a client got {}", node.name(),
                             target, response->status, response->body, expected)});
}

}  // namespace perdure::sim
