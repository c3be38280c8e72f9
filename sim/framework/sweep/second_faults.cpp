#include "sim/framework/sweep/second_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/framework/bucket/bucket.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/system.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {
namespace {

constexpr Duration quick_restart = std::chrono::milliseconds(100);
constexpr Duration long_enough_to_fail_over = std::chrono::milliseconds(1500);
constexpr Duration one_operation = std::chrono::microseconds(1);

SecondFault named(std::string_view kind, const std::string& host, faults::Fault fault) {
  const Duration* const lasts = lasting(fault);
  return {.name = host.empty() ? std::string(kind) : fmt::format("{}:{}", kind, host),
          .faults = {fault},
          .lasts = lasts != nullptr ? *lasts : Duration()};
}

void add_faults_of_message(std::vector<SecondFault>& all, const IoStep& step) {
  const std::string &from = step.sender->name(), &to = step.host->name();
  all.push_back(named("reset", "", faults::ResetConnections{.from = from, .to = to}));
  // This message still arrives, and its response is late.
  all.push_back(named(
      "delay", "",
      faults::Cut{.from = to, .to = from, .both_ways = false, .lasts = long_enough_to_fail_over}));
  if (step.sender->helper() || step.host->helper()) return;
  SecondFault cut = named(
      "cut", "", faults::Cut{.from = from, .to = to, .breaking = true, .lasts = faults::for_ever});
  cut.faults.emplace_back(faults::ResetConnections{.from = from, .to = to});
  all.push_back(std::move(cut));
}

void add_corruption(std::vector<SecondFault>& all, Universe& universe, const IoStep& step) {
  const std::string* const content = step.host->disk().durable(step.path);
  if (content == nullptr) return;
  const auto corruptible = system_under_test().corruptible_bytes;
  const std::uint64_t end =
      std::min(step.offset + step.bytes,
               corruptible != nullptr ? corruptible(step.path, *content) : content->size());
  if (end <= step.offset) return;
  // The ends of a read hold the headers and trailers that recovery decides by.
  Dice dice = universe.dice("sweep.corrupt", step.offset);
  const std::uint64_t at =
      std::array{step.offset, end - 1, dice.between(step.offset, end - 1)}[dice.below(3)];
  const auto flip = [&universe, host = step.host, path = step.path, at,
                     byte = static_cast<char>((*content)[at] ^ 1)] {
    universe.recorder.tell_fault(host->life(), "corrupt",
                                 fmt::format("corrupt {} byte {} of {}", host->name(), at, path),
                                 0);
    host->disk().damage(path, at, std::string(1, byte));
  };
  all.push_back({.name = "corrupt:" + step.host->name(), .action = flip, .loses_disk = true});
}

void add_faults_of_disk(std::vector<SecondFault>& all, Universe& universe, const IoStep& step) {
  const std::string& node = step.host->name();
  const std::string_view operation = step.operation == "open" ? "create"
                                     : step.operation == "truncate"
                                         ? "allocate"
                                         : std::string_view(step.operation);
  const std::string refused(operation.substr(0, operation.find(' ')));  // "sync folder" is a sync.
  if (std::ranges::count(faults::DiskRefusal::operations, refused) > 0) {
    all.push_back(
        named("io_error", node,
              faults::DiskRefusal{.host = node, .operation = refused, .lasts = one_operation}));
  }
  if (operation == "read") return add_corruption(all, universe, step);
  all.push_back(
      named("stall", node, faults::DiskStall{.host = node, .lasts = long_enough_to_fail_over}));
}

void add_faults_of_bucket(std::vector<SecondFault>& all, Universe& universe) {
  all.push_back(named("bucket_error", "", faults::BucketOutage{.lasts = one_operation}));
  all.push_back({.name = "lost_response", .action = [&universe] {
                   universe.recorder.tell_fault(Life(), "lost_response",
                                                "lost_response of the object store", 0);
                   universe.bucket().lose_next_response();
                 }});
}

}  // namespace

std::string SecondFault::host() const {
  return name.substr(std::min(kind().size() + 1, name.size()));
}

SecondFault death(const std::string& node) {
  return named("death", node, faults::HostDown{.host = node, .lasts = faults::for_ever});
}

SecondFault outage(const std::string& node) {
  return named("outage", node, faults::HostDown{.host = node, .lasts = long_enough_to_fail_over});
}

SecondFault power_loss(const std::string& node) {
  return named("power_loss", node, faults::PowerLoss{.host = node, .restart_after = quick_restart});
}

SecondFault pause(const std::string& node) {
  return named("pause", node, faults::Pause{.host = node, .lasts = long_enough_to_fail_over});
}

SecondFault isolation(const std::string& node, const std::vector<std::string>& nodes) {
  SecondFault isolated{.name = "isolation:" + node, .lasts = long_enough_to_fail_over};
  for (const std::string& other : nodes) {
    if (other == node) continue;
    isolated.faults.emplace_back(
        faults::Cut{.from = node, .to = other, .breaking = true, .lasts = isolated.lasts});
  }
  return isolated;
}

SecondFault lost_disk(const std::string& node) {
  SecondFault lost =
      named("lost_disk", node, faults::WipeDisk{.host = node, .restart_after = quick_restart});
  lost.loses_disk = true;
  return lost;
}

SecondFault blackout() {
  return named("blackout", "", faults::Blackout{.restart_after = quick_restart});
}

std::vector<SecondFault> second_faults_at(Universe& universe, const IoStep& step,
                                          const std::vector<std::string>& nodes) {
  std::vector<SecondFault> all;
  for (const Host* const participant : {step.host, step.sender}) {
    if (participant == nullptr || participant->helper() || !participant->up()) continue;
    const std::string& node = participant->name();
    all.insert(
        all.end(),
        {death(node), outage(node), power_loss(node), pause(node), lost_disk(node),
         named("crash", node, faults::ProcessCrash{.host = node, .restart_after = quick_restart})});
    if (nodes.size() > 1) all.push_back(isolation(node, nodes));
  }
  if (nodes.size() > 1) all.push_back(blackout());
  if (step.type == IoStep::Type::message) add_faults_of_message(all, step);
  if (step.type == IoStep::Type::disk) add_faults_of_disk(all, universe, step);
  if (step.type == IoStep::Type::bucket) add_faults_of_bucket(all, universe);
  return all;
}

}  // namespace perdure::sim
