#include "sim/framework/world/ledger.h"

#include <string_view>
#include <unordered_map>

#include "engine/base/usage.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {
namespace {

struct ChargedUsage {
  const Host* host = nullptr;
  const char* name = nullptr;
  MeasureUsage measure = nullptr;
};

thread_local const Host* charged_host = nullptr;
thread_local std::unordered_map<const void*, ChargedUsage> charged_usages;

}  // namespace

void add_to_ledger(ResourceLedger& ledger, Host& host) {
  if (!host.up()) return;
  for (std::uint32_t shard = 0; shard < host.shards(); ++shard) {
    for (const auto& fiber : host.shard(shard).scheduler().parked())
      ++ledger["fiber " + fiber.name];
  }
  // NOLINTNEXTLINE(bugprone-nondeterministic-pointer-iteration-order): a sum has no order
  for (const auto& [usage, charged] : charged_usages) {
    const std::uint64_t amount = charged.host == &host ? charged.measure(usage) : 0;
    if (amount > 0) ledger[charged.name] += amount;
  }
  for (const DiskStore::ListedFile& file : host.disk().all_files()) {
    if (file.handles > 0) ledger["open file " + kind_of_file(file.path)] += file.handles;
  }
}

void charge_usage_to(const Host* host) { charged_host = host; }

std::string kind_of_file(const std::string& path) {
  constexpr std::string_view hexadecimal = "0123456789abcdef";
  std::string kind;
  for (std::size_t at = 0; at < path.size();) {
    const std::size_t end = std::min(path.find_first_of("/.-", at), path.size());
    const std::string word = path.substr(at, end - at);
    const bool is_number =
        !word.empty() && word.find_first_not_of(hexadecimal) == std::string::npos;
    kind.append(is_number ? "#" : word).append(path, end, 1);
    at = end + 1;
  }
  return kind;
}

}  // namespace perdure::sim

void perdure::usage_created(const void* usage, const char* name, MeasureUsage measure) {
  if (sim::charged_host != nullptr)
    sim::charged_usages[usage] = {.host = sim::charged_host, .name = name, .measure = measure};
}

void perdure::usage_destroyed(const void* usage) { sim::charged_usages.erase(usage); }
