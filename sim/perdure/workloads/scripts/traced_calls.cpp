#include "sim/perdure/workloads/scripts/traced_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "sim/framework/world/guests.h"
#include "sim/perdure/check/trace_collector.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using CollectorMode = TraceCollector::Mode;

constexpr Duration export_timeout = seconds(10);
constexpr int orders_per_client = 8;
constexpr std::string_view client_span = "00000000000000c1";

std::vector<sdk::Service> shop_services() {
  const auto order = [](sdk::Context& context) {
    try {
      context.run("charge", []() -> sdk::Bytes { throw std::runtime_error("declined"); },
                  {.attempts_max = 2});
    } catch (const sdk::TerminalError&) {
      context.sleep(milliseconds(300), "wait");
    }
    context.object("Stock", "tea").send("audit", sdk::Nothing(), {.delay = milliseconds(200)});
    return context.object("Stock", "tea").call<sdk::Bytes>("reserve").await();
  };
  return {sdk::service("Shop").handler("order", order),
          sdk::object("Stock")
              .exclusive("reserve", [](sdk::ObjectContext&) { return sdk::Bytes{"reserved"}; })
              .exclusive("audit", [](sdk::ObjectContext&) {})};
}

// The spans of a trace, each with its parent.
const std::map<std::string, std::string> expected_parents = {
    {"ingress Shop/order", "client"},
    {"invoke Shop/order", "ingress Shop/order"},
    {"attempt Shop/order", "invoke Shop/order"},
    {"run charge", "invoke Shop/order"},
    {"sleep wait", "invoke Shop/order"},
    {"call Stock/reserve", "invoke Shop/order"},
    {"invoke Stock/reserve", "call Stock/reserve"},
    {"attempt Stock/reserve", "invoke Stock/reserve"},
    {"send Stock/audit", "invoke Shop/order"},
    {"invoke Stock/audit", "send Stock/audit"},
    {"attempt Stock/audit", "invoke Stock/audit"}};

// Spans may be missing. Those that arrived must agree on the id of each invocation, call and send,
// whichever leader recorded them. Only the ingress has several spans, when the client retries.
std::string wrong_link(const TraceCollector::Trace& trace) {
  std::map<std::string, std::string> ids = {{"client", std::string(client_span)}};
  const auto agrees = [&ids](const std::string& name, const std::string& id) {
    return ids.try_emplace(name, id).first->second == id;
  };
  for (const auto& [id, span] : trace) {
    if (span.name == "ingress") continue;  // A shard did not know the service yet.
    const auto expected = expected_parents.find(span.name);
    if (expected == expected_parents.end()) return "unexpected span '" + span.name + "'";
    const auto parent = trace.find(span.parent);
    if ((parent != trace.end() && parent->second.name != expected->second) ||
        !agrees(expected->second, span.parent)) {
      return fmt::format("'{}' is not a child of '{}'", span.name, expected->second);
    }
    const bool is_unique = span.name.starts_with("invoke") || span.name.starts_with("call") ||
                           span.name.starts_with("send");
    if (is_unique && !agrees(span.name, id)) return "'" + span.name + "' has two ids";
  }
  return "";
}

std::string missing_from(const TraceCollector::Trace& trace) {
  const auto has = [&trace](const std::string& name, bool failed) {
    return std::ranges::any_of(trace, [&](const auto& each) {
      return each.second.name == name && (each.second.failed || !failed);
    });
  };
  for (const auto& [name, parent] : expected_parents) {
    if (!has(name, false)) return "'" + name + "'";
  }
  for (const char* name : {"attempt Shop/order", "run charge"}) {
    if (!has(name, true)) return fmt::format("the failure of '{}'", name);
  }
  for (const auto& [id, span] : trace) {
    if (span.parent == client_span || trace.contains(span.parent)) continue;
    return "the parent of '" + span.name + "'";
  }
  return "";
}

class TracedClients final : public SdkWorkload {
  struct Counts {
    std::uint64_t exported = 0, overflowed = 0, lost = 0, received = 0, elections = 0;
  };

  void configure(node::Options& options) override {
    Dice dice = experiment().dice("tracing");
    const std::uint64_t queue =
        experiment().setting("limit.span_queue", dice.below(2) == 0 ? 2048 : 2 + dice.below(15));
    tracing_ = {.authority = "collector:4318",
                .queue_spans_max = queue,
                .batch_spans_max = std::min<std::size_t>(queue, 2u << dice.below(6)),
                .batch_delay = milliseconds(dice.below(500)),
                .request_timeout = seconds(2),
                .export_timeout = export_timeout};
    options.tracing = tracing_;
    collector_.mode = CollectorMode(experiment().setting(
        "limit.collector", dice.below(2) == 0 ? dice.below(2) : dice.below(7)));
    experiment()
        .universe()
        .add_host({.name = "collector", .helper = true})
        .start(on_shard_0([this](io::World& world) { collector_.run(world); }));
  }

  // The collector keeps its defect until the clients have finished.
  void start() override {
    for (const bool sampled : {true, false}) {
      run_on(sampled ? "sampled" : "unsampled", [this, sampled](io::World& world) {
        for (int i = 0; i < orders_per_client && pause(world, seconds(4)); ++i) {
          place_order(world, sampled);
          check_limits();
          const std::string& node = hosts()[orders_ % hosts().size()]->name();
          (void)get(world, node + ":5122", "/metrics");
          (void)get(world, node + ":9070", "/console/series");
        }
      });
    }
  }

  void start_final_reads() override {
    run_on("reader", [this](io::World& world) {
      for (const CollectorMode mode : {CollectorMode::healthy, CollectorMode::unavailable,
                                       CollectorMode::rejecting, CollectorMode::refusing}) {
        while (settle(world) && !check_round(world, mode)) {
        }
      }
      if (settle(world)) check_probes(world);
    });
  }

  std::optional<Finding> check() const override {
    if (collector_.undecodable > 0) {
      return finding("trace-mislinked", "the collector could not decode a request");
    }
    if (collector_.largest_batch > tracing_.batch_spans_max) {
      return finding("spans-unbounded", fmt::format("a batch had {}", collector_.largest_batch));
    }
    for (const auto& [id, trace] : collector_.traces) {
      const auto sampled = sampled_.find(id);
      if (sampled == sampled_.end()) return finding("trace-mislinked", "no client began " + id);
      if (!sampled->second) return finding("trace-unsampled", "trace " + id + " was exported");
      if (const std::string wrong = wrong_link(trace); !wrong.empty()) {
        return finding("trace-mislinked", fmt::format("in trace {}, {}", id, wrong));
      }
    }
    return std::nullopt;
  }

  static Finding finding(std::string check, std::string detail) {
    return {.check = std::move(check), .subject = "telemetry", .detail = std::move(detail)};
  }
  void report(std::string check, std::string detail) {
    experiment().report(finding(std::move(check), std::move(detail)));
  }
  static bool sleep(io::World& world, Duration span) {
    return world.fibers.sleep_until(world.fibers.now() + span).has_value();
  }
  static Result<Answered> get(io::World& world, std::string authority, std::string target) {
    const Asked asked{
        .authority = std::move(authority), .method = "GET", .target = std::move(target)};
    return ask(world, asked, world.fibers.now() + seconds(5));
  }

  // Returns the id of the trace.
  std::string place_order(io::World& world, bool sampled) {
    std::string id = fmt::format("{:032x}", ++orders_);
    sampled_[id] = sampled;
    const io::Headers headers = {
        {"idempotency-key", id},
        {"traceparent", fmt::format("00-{}-{}-0{:d}", id, client_span, sampled)}};
    while (!post(world, 8080, "/Shop/order", headers) && pause(world, milliseconds(200))) {
    }
    return id;
  }

  std::vector<ShardView> shards() const {
    std::vector<ShardView> all;
    for (Host* host : hosts()) {
      for (const ShardView& shard : shards_on(*host)) {
        if (shard.invoker()) all.push_back(shard);
      }
    }
    return all;
  }

  void check_limits() {
    for (const ShardView& shard : shards()) {
      const std::size_t queued = shard.telemetry()->tracer()->exporter().queued();
      if (queued > tracing_.queue_spans_max) {
        report("spans-unbounded", fmt::format("a queue has {} spans", queued));
      }
    }
  }

  Counts counts() {
    const auto& counters = experiment().universe().recorder.counters();
    const auto count = [&counters](const std::string& name) {
      const auto found = counters.find(name);
      return found == counters.end() ? 0 : found->second;
    };
    Counts now{.exported = count("trace.spans.exported"),
               .overflowed = count(R"(trace.spans.dropped{reason="queue_full"})"),
               .lost = count(R"(trace.spans.dropped{reason="export_failed"})") +
                       count(R"(trace.spans.dropped{reason="rejected"})"),
               .elections = count("partition.elections")};
    for (const auto& [id, trace] : collector_.traces) {
      for (const auto& [span_id, span] : trace) now.received += span.copies;
    }
    return now;
  }

  // Waits until nothing has run or been queued for as long as an export may take.
  bool drain(io::World& world) {
    const auto is_busy = [](const ShardView& shard) {
      return shard.invoker()->backlog() > 0 || shard.telemetry()->tracer()->exporter().queued() > 0;
    };
    for (Instant busy = world.fibers.now(); world.fibers.now() - busy <= export_timeout;) {
      if (!sleep(world, milliseconds(100))) return false;
      if (std::ranges::any_of(shards(), is_busy)) busy = world.fibers.now();
    }
    return true;
  }
  bool settle(io::World& world) {
    collector_.mode = CollectorMode::healthy;
    return drain(world);
  }

  // Places one order while the collector is in `mode`. Returns false if a leader changed meanwhile,
  // which may lose spans without counting them.
  bool check_round(io::World& world, CollectorMode mode) {
    const Counts before = counts();
    collector_.mode = mode;
    io::Group recovery(world.fibers);
    if (mode == CollectorMode::unavailable) {
      recovery.start("collector.recovers", [&] {
        if (sleep(world, seconds(1))) collector_.mode = CollectorMode::healthy;
      });
    }
    const std::string id = place_order(world, true);
    recovery.join();
    if (!drain(world)) return false;
    const Counts after = counts();
    if (after.elections != before.elections) return false;

    const TraceCollector::Trace& trace = collector_.traces[id];
    const std::uint64_t exported = after.exported - before.exported;
    const std::uint64_t overflowed = after.overflowed - before.overflowed;
    const std::uint64_t lost = after.lost - before.lost;
    const bool accepts = mode == CollectorMode::healthy || mode == CollectorMode::unavailable;
    if (accepts && lost > 0) {
      report("export-not-retried", fmt::format("{} spans were given up", lost));
    } else if (exported < trace.size() || exported > after.received - before.received ||
               (!accepts && overflowed + lost < expected_parents.size())) {
      report("spans-miscounted",
             fmt::format("the collector has {} spans, but {} count as exported and {} as dropped",
                         trace.size(), exported, overflowed + lost));
    } else if (accepts && overflowed == 0) {
      experiment().universe().recorder.count("check.traces.complete", 1);
      const std::string missing = missing_from(trace);
      if (!missing.empty()) report("trace-incomplete", fmt::format("{} lacks {}", id, missing));
    }
    for (const ShardView& shard : shards()) {
      if (shard.telemetry()->invocations()->open_invocations() == 0) continue;
      report("spans-leaked", "a shard keeps steps although no invocation is left");
    }
    return true;
  }

  // A connection that a past fault has stalled may delay a node for a while.
  void check_probes(io::World& world) {
    const Instant deadline = world.fibers.now() + seconds(30);
    for (Host* host : hosts()) {
      for (const char* path : {"/health/live", "/health/ready"}) {
        Result<Answered> answer = get(world, host->name() + ":5122", path);
        while (!answer || answer->status != 200) {
          if (world.fibers.now() > deadline) {
            return report("probe-failed", host->name() + path + ": " +
                                              (answer ? answer->body : answer.error().detail));
          }
          if (!sleep(world, seconds(1))) return;
          answer = get(world, host->name() + ":5122", path);
        }
      }
    }
  }

  telemetry::TracingOptions tracing_;
  TraceCollector collector_;
  std::map<std::string, bool> sampled_;  // by trace id
  std::uint64_t orders_ = 0;
};

}  // namespace

// A clock that jumps could postpone the delayed send beyond the end of the run.
Verdict traced_calls(const Config& config) {
  using enum faults::Kind;
  return TracedClients().run(config, shop_services, {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim
