#include "net/memory/setting.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "engine/wire/values.h"
#include "net/cgroup.h"
#include "net/units.h"

namespace perdure::net {
namespace {

constexpr std::uint64_t memory_max = std::uint64_t{1} << 50;
constexpr double default_percent_of_machine = 75;

// Rounds down to whole mebibytes.
std::uint64_t percent_of_memory(double percent, std::uint64_t bytes) {
  return static_cast<std::uint64_t>(static_cast<double>(bytes) * percent / 100) >> 20 << 20;
}

// `number` is the part of `text` before the percent sign.
Result<std::uint64_t> parse_memory_percentage(std::string_view number, std::string_view text) {
  number = wire::bare_value(number);
  double percent = 0;
  const auto [end, error] = std::from_chars(number.begin(), number.end(), percent);
  if (error == std::errc() && end == number.end() && percent > 0 && percent <= 100) {
    return percent_of_memory(percent, available_memory().bytes);
  }
  return fail(Code::invalid,
              "'" + std::string(text) + "' is not a percentage above 0% and up to 100%");
}

Result<void> set_memory(Settings& settings, std::string_view text) {
  settings.memory_bytes.reset();
  const std::string_view bare = wire::bare_value(text);
  if (wire::keyword_of(bare) == "auto") return {};
  TRY(bytes, bare.ends_with('%') ? parse_memory_percentage(bare.substr(0, bare.size() - 1), text)
                                 : parse_bytes(text));
  if (bytes > memory_max) return fail(Code::invalid, "'" + std::string(text) + "' is too large");
  if (bytes < memory_min) {
    return fail(Code::invalid, fmt::format("'{}' is {}, and the minimum is {}", text,
                                           bytes_as_text(bytes), bytes_as_text(memory_min)));
  }
  settings.memory_bytes = bytes;
  return {};
}

MemoryOverrides memory_overrides_of(const Serve& serve) {
  const auto if_given = [&serve](const char* name, std::uint64_t value) {
    return serve.origins.contains(name) ? std::optional(value) : std::nullopt;
  };
  const node::Options& node = serve.settings.node;
  return {
      .request_bytes_max = if_given("request-bytes-max", node.request_bytes_max),
      .dirty_bytes_max = if_given("dirty-bytes-max", node.dirty_bytes_max),
      .concurrent_requests_max = if_given("concurrent-requests-max", node.concurrent_requests_max),
      .concurrent_invocations_max =
          if_given("concurrent-invocations-max", node.concurrent_invocations_max)};
}

// Returns why `total` bytes are too few for the settings, or "".
std::string why_memory_is_too_small(const Serve& serve, std::uint64_t total) {
  const std::uint32_t shards = serve.settings.process.shards;
  if (total < memory_min) return "the server needs at least " + bytes_as_text(memory_min);
  if (total < memory_min_for_shards(shards)) {
    return fmt::format("{} shards need at least {}; raise --memory or lower --shards", shards,
                       bytes_as_text(memory_min_for_shards(shards)));
  }
  const std::optional<std::uint64_t> request = memory_overrides_of(serve).request_bytes_max;
  if (!request || total >= memory_min_for_request(*request, shards)) return "";
  return fmt::format("requests of {} need at least {}; raise --memory or lower --request-bytes-max",
                     bytes_as_text(*request),
                     bytes_as_text(memory_min_for_request(*request, shards)));
}

// A server that was given no `memory` may have been upgraded from a release that took the default
// size in any container, so it keeps as much of that size as can work.
MemoryOverrides with_largest_request(MemoryOverrides overrides, std::uint64_t total, Serve& serve) {
  constexpr std::uint64_t step = 1 << 20;
  if (serve.settings.memory_bytes || overrides.request_bytes_max) return overrides;
  const std::uint32_t shards = serve.settings.process.shards;
  const std::uint64_t usual = node::Options().request_bytes_max;
  std::uint64_t bytes = usual;
  while (bytes > step && memory_min_for_request(bytes, shards) > total) bytes -= step;
  if (bytes < usual) {
    serve.warnings.push_back(fmt::format(
        "with {} of memory, 'request-bytes-max' is {}; its usual default of {} needs {}",
        bytes_as_text(total), bytes_as_text(bytes), bytes_as_text(usual),
        bytes_as_text(memory_min_for_request(usual, shards))));
  }
  overrides.request_bytes_max = bytes;
  return overrides;
}

void adopt_memory_plan(Settings& settings, MemoryPlan plan) {
  settings.memory_bytes = plan.total_bytes;
  settings.node.request_bytes_max = plan.request_bytes_max;
  settings.node.dirty_bytes_max = plan.dirty_bytes_max;
  settings.node.concurrent_requests_max = plan.concurrent_requests_max;
  settings.node.concurrent_invocations_max = plan.concurrent_invocations_max;
  settings.node.budgets = plan.budgets;
  settings.memory = std::move(plan);
}

}  // namespace

AvailableMemory available_memory() {
  const auto physical = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::optional<std::uint64_t> limit = cgroup_memory_limit();
  if (limit && *limit < physical) return {.bytes = *limit, .is_cgroup_limit = true};
  return {.bytes = physical, .is_cgroup_limit = false};
}

Option memory_setting() {
  return {.name = "memory",
          .type = "size, percentage or auto",
          .range = "at least " + bytes_as_text(memory_min),
          .default_text = "auto",
          .doc =
              "Memory that the server may use. All caches and budgets follow from it, and "
              "requests get status 429 near it. With auto, it is the cgroup's limit, or else "
              "75% of the machine's memory.",
          .set = set_memory,
          .placeholder = "SIZE",
          .get = [](const Settings& settings) {
            return settings.memory_bytes ? bytes_as_text(*settings.memory_bytes) : "";
          }};
}

bool follows_memory(std::string_view setting) {
  return setting == "shards" || setting == "request-bytes-max" || setting == "dirty-bytes-max" ||
         setting == "concurrent-requests-max" || setting == "concurrent-invocations-max";
}

Result<void> apply_memory(Serve& serve, AvailableMemory available) {
  Settings& settings = serve.settings;
  const std::uint64_t total = settings.memory_bytes.value_or(
      available.is_cgroup_limit ? available.bytes
                                : percent_of_memory(default_percent_of_machine, available.bytes));
  std::uint32_t& shards = settings.process.shards;
  while (!serve.origins.contains("shards") && shards > 1 && memory_min_for_shards(shards) > total) {
    --shards;
  }
  if (const std::string why = why_memory_is_too_small(serve, total); !why.empty()) {
    const std::string problem = bytes_as_text(total) + " of memory is too little: " + why;
    if (settings.memory_bytes) return fail(Code::invalid, problem);
    serve.warnings.push_back(problem);
  }
  if (total > available.bytes) {
    serve.warnings.push_back(fmt::format(
        "'memory' is {}, but the {} only {}MiB, so the kernel may kill the server under load",
        bytes_as_text(total), available.is_cgroup_limit ? "cgroup allows" : "machine has",
        available.bytes >> 20));
  }
  const std::uint64_t divided = std::max(total, memory_min_for_shards(shards));
  const MemoryOverrides overrides =
      with_largest_request(memory_overrides_of(serve), divided, serve);
  adopt_memory_plan(settings, divide_memory(divided, shards, overrides));
  if (settings.memory->shared_out_bytes() > settings.memory->total_bytes) {
    serve.warnings.push_back(fmt::format(
        "with the given 'dirty-bytes-max' or 'concurrent-*-max', the budgets add up to {}MiB, but "
        "'memory' is {}; requests may get status 429 before those limits are reached",
        settings.memory->shared_out_bytes() >> 20, bytes_as_text(total)));
  }
  return {};
}

void log_memory_plan(io::Trace& trace, const MemoryPlan& plan) {
  std::string shares;
  for (const MemoryShare& share : plan.shares) {
    shares += fmt::format("{}{}:{}", shares.empty() ? "" : ",", share.name,
                          (share.bytes + (1 << 19)) >> 20);
  }
  trace.event(io::Level::info, "memory.divided",
              {{"memory", bytes_as_text(plan.total_bytes)},
               {"shares_mib", shares},
               {"request_bytes_max", bytes_as_text(plan.request_bytes_max)},
               {"requests_per_shard", plan.concurrent_requests_max},
               {"connections_per_shard", plan.connections_max},
               {"attempts_per_shard", plan.concurrent_invocations_max},
               {"backlog_per_shard", plan.budgets.backlog_max.value_or(0)}});
}

std::string prometheus_of_memory(const MemoryPlan& plan) {
  std::string text = fmt::format(
      "# HELP perdure_memory_limit_bytes The memory that the server may use.\n"
      "# TYPE perdure_memory_limit_bytes gauge\nperdure_memory_limit_bytes {}\n"
      "# HELP perdure_memory_budget_bytes The shares into which that memory is divided.\n"
      "# TYPE perdure_memory_budget_bytes gauge\n",
      plan.total_bytes);
  for (const MemoryShare& share : plan.shares) {
    text +=
        fmt::format("perdure_memory_budget_bytes{{share=\"{}\"}} {}\n", share.name, share.bytes);
  }
  return text;
}

}  // namespace perdure::net
