#include "sim/perdure/workloads/races/schema_client.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/wire/values.h"

namespace perdure::sim {
namespace {

constexpr Duration schema_timeout = std::chrono::seconds(8);
constexpr Duration schema_retry = std::chrono::milliseconds(200);
constexpr std::uint32_t spares_max = 3;

bool pause_for(io::World& world, Duration span) {
  return world.fibers.sleep_until(world.fibers.now() + span).has_value();
}

std::string text_in(const Answered& response, const char* member) {
  const auto body = nlohmann::json::parse(response.body, nullptr, /*allow_exceptions=*/false);
  return body.is_object() ? body.value(member, "") : "";
}

std::string registration(std::string_view path) {
  return fmt::format(R"({{"uri":"http://tasks:9080{}"}})", path);
}

}  // namespace

bool SchemaClient::register_tasks(io::World& world) {
  while (true) {
    const auto response = request(world, "POST", "/deployments", registration(""));
    if (response && response->status / 100 == 2) return true;
    if (!pause_for(world, schema_retry)) return false;
  }
}

void SchemaClient::change_until(io::World& world, const bool& stop) {
  while (!stop) {
    const auto pause = std::chrono::milliseconds(world.random.below("schema.pause", 8000));
    if (!pause_for(world, pause) || stop) return;
    io::Group writers(world.fibers);
    writers.start("schema.task", [&] { change_timeout(world, "Task"); }, io::Stack::large);
    writers.start("schema.job", [&] { change_timeout(world, "Job"); }, io::Stack::large);
    replace_spare(world);
    writers.join();
  }
}

bool SchemaClient::read_all(io::World& world) {
  for (const char* service : {"Task", "Job"}) {
    while (!read_timeout(world, service)) {
      if (!pause_for(world, schema_retry)) return false;
    }
  }
  for (const auto& [number, exists] : spare_exists_) {
    while (!read_spare(world, number)) {
      if (!pause_for(world, schema_retry)) return false;
    }
  }
  return true;
}

void SchemaClient::change_timeout(io::World& world, const std::string& service) {
  const std::int64_t seconds = ++last_timeout_;
  const auto response = request(world, "PATCH", "/services/" + service,
                                fmt::format(R"({{"abort_timeout":"{}s"}})", seconds));
  if (!response) {
    timeouts_[service].unknown.insert(seconds);
  } else if (response->status == 200) {
    timeouts_[service].acknowledged = seconds;
  } else {
    return report(
        fmt::format("changing {} returned {} '{}'", service, response->status, response->body));
  }
  read_timeout(world, service);
}

// False if there was no response.
bool SchemaClient::read_timeout(io::World& world, const std::string& service) {
  const auto response = request(world, "GET", "/services/" + service);
  if (!response) return false;
  const Timeouts& written = timeouts_[service];
  const auto value = wire::duration_value(text_in(*response, "abort_timeout"));
  const std::int64_t seconds = value ? value->count() / 1000 : 0;
  universe_.recorder.count("check.api.schema", 1);
  if (!value ||
      (seconds != written.acknowledged.value_or(seconds) && !written.unknown.contains(seconds))) {
    report(
        fmt::format("{} has an abort_timeout of {} s (status {}), but {} s was acknowledged last",
                    service, seconds, response->status, written.acknowledged.value_or(0)));
  }
  return true;
}

void SchemaClient::replace_spare(io::World& world) {
  if (!spare_deployment_.empty()) {
    spare_exists_.erase(spares_);
    const std::string target = "/deployments/" + std::exchange(spare_deployment_, "");
    const auto response = request(world, "DELETE", target + "?force=true");
    if (!response) return;
    if (response->status != 202) {
      return report(
          fmt::format("deleting a deployment returned {} '{}'", response->status, response->body));
    }
    spare_exists_[spares_] = false;
  } else if (spares_ < spares_max) {
    const auto response =
        request(world, "POST", "/deployments", registration(fmt::format("/spare{}", ++spares_)));
    if (!response || response->status / 100 != 2) return;  // discovery may fail
    spare_deployment_ = text_in(*response, "id");
    spare_exists_[spares_] = true;
  }
  if (spare_exists_.contains(spares_)) read_spare(world, spares_);
}

// False if there was no response.
bool SchemaClient::read_spare(io::World& world, std::uint32_t number) {
  const auto response = request(world, "GET", fmt::format("/services/Spare{}", number));
  if (!response) return false;
  const bool exists = spare_exists_.at(number);
  if (response->status != (exists ? 200 : 404)) {
    report(fmt::format("the deployment of Spare{} was {}, but reading the service returned {}",
                       number, exists ? "registered" : "deleted", response->status));
  }
  return true;
}

// Absent if the outcome is unknown.
std::optional<Answered> SchemaClient::request(io::World& world, std::string method,
                                              std::string target, std::string body) {
  const std::string& node = nodes_[world.random.below("schema.node", nodes_.size())];
  Result<Answered> response = ask(world,
                                  {.authority = node + ":9070",
                                   .method = std::move(method),
                                   .target = std::move(target),
                                   .headers = {{"content-type", "application/json"}},
                                   .body = std::move(body)},
                                  world.fibers.now() + schema_timeout);
  if (!response || response->is_for_now()) return std::nullopt;
  return std::move(*response);
}

void SchemaClient::report(std::string detail) {
  universe_.loop.report(
      {.check = "schema-linearizable", .subject = "admin", .detail = std::move(detail)});
}

}  // namespace perdure::sim
