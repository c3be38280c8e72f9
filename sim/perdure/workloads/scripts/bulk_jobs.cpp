#include "sim/perdure/workloads/scripts/bulk_jobs.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

constexpr std::chrono::milliseconds for_ever = std::chrono::years(100);
constexpr std::uint64_t targets_per_job = 14;

void add_effect(sdk::Context& context, const std::string& name) {
  context.object("Effects", name).send("add");
}

// Each run of `finish`, and each cancellation of `linger`, adds one to the count of its key.
std::vector<sdk::Service> job_services() {
  const auto count = [](sdk::SharedObjectContext& context) {
    return context.get<sdk::Bytes>("count").value_or(sdk::Bytes{"0"});
  };
  return {sdk::object("Effects")
              .exclusive("add",
                         [count](sdk::ObjectContext& context) {
                           const auto next = std::stoull(count(context).content) + 1;
                           context.set("count", sdk::Bytes{std::to_string(next)});
                         })
              .exclusive("get", [count](sdk::ObjectContext& context) { return count(context); }),
          sdk::object("Work")
              .with({.journal_retention = for_ever, .idempotency_retention = for_ever})
              .exclusive("finish",
                         [](sdk::ObjectContext& context) { add_effect(context, context.key()); })
              .exclusive("linger", [](sdk::ObjectContext& context) {
                add_effect(context, context.key());
                for (;;) {
                  try {
                    context.awakeable<sdk::Bytes>().await();
                  } catch (const sdk::Cancelled&) {
                    add_effect(context, context.key());
                  }
                }
              })};
}

// The number behind "name": in compact JSON.
std::uint64_t job_number(std::string_view json, std::string_view name) {
  const std::string key = fmt::format("\"{}\":", name);
  json.remove_prefix(json.find(key) + key.size());
  return number_in(json.substr(0, json.find_first_of(",}"))).value();
}

class JobOperators final : public SdkWorkload {
  void start() override {
    if (has_older_release()) return;  // such a cluster refuses jobs
    for (const std::string action : {"restart-as-new", "cancel"}) {
      run_on(action, [this, action](io::World& world) {
        for (int round = 1; round <= 3; ++round) {
          if (!run_job(world, action, fmt::format("{}{}", action, round))) return;
        }
      });
    }
  }

  void start_final_reads() override {
    run_on("reader", [this](io::World& world) {
      if (!world.fibers.sleep_until(world.fibers.now() + std::chrono::seconds(20))) return;
      for (const auto& [group, failed] : failures_) check_group(world, group, failed);
    });
  }

  // Retries until there is a response. Nothing: the run is over.
  std::optional<std::string> insist(io::World& world, int port, const std::string& target,
                                    const io::Headers& headers = {}, const std::string& body = {}) {
    for (;;) {
      auto answer = post(world, port, target, headers, body);
      if (answer || !pause(world, std::chrono::milliseconds(200))) return answer;
    }
  }

  std::optional<std::uint64_t> effects_of(io::World& world, const std::string& key) {
    const auto count = insist(world, 8080, fmt::format("/Effects/{}/get", key));
    return count ? number_in(*count) : std::nullopt;
  }

  // The filter excludes the key with the number 0. Returns false if the run is over.
  bool run_job(io::World& world, const std::string& action, const std::string& group) {
    const bool cancels = action == "cancel";
    for (std::uint64_t number = 0; number <= targets_per_job; ++number) {
      const std::string key = fmt::format("{}-{}", group, number);
      const std::string target =
          fmt::format("/Work/{}/{}", key, cancels ? "linger/send" : "finish");
      if (!insist(world, 8080, target, {{"idempotency-key", "once"}})) return false;
      while (cancels &&
             effects_of(world, key) == 0) {  // a cancellation before the start has no effect
        if (!pause(world, std::chrono::milliseconds(200))) return false;
      }
    }
    const std::string request = fmt::format(
        R"({{"action":"{0}","filter":"target like 'Work/{1}-%' and target_service_key != '{1}-0'"}})",
        action, group);
    for (;;) {  // a repeated request returns the job's progress
      const auto job =
          insist(world, 9070, "/jobs",
                 {{"content-type", "application/json"}, {"idempotency-key", group}}, request);
      if (!job) return false;
      if (!job->contains(R"("state":"running")")) return note_end(group, *job), true;
      if (!pause(world, std::chrono::milliseconds(500))) return false;
    }
  }

  void note_end(const std::string& group, const std::string& job) {
    const std::uint64_t failed = failures_[group] = job_number(job, "failed");
    const bool adds_up = job_number(job, "matched") == targets_per_job &&
                         job_number(job, "succeeded") + failed == targets_per_job;
    // Only a clock that jumps by minutes excuses a failure.
    const bool is_excused = failed == 0 || job.contains("may not have been applied") ||
                            job.contains("may have been applied");
    if (!job.contains(R"("state":"done")") || !adds_up || !is_excused)
      report("job-miscounted", group, job);
  }

  void check_group(io::World& world, const std::string& group, std::uint64_t failed) {
    const Nanos deadline = now() + nanos(std::chrono::seconds(120));
    for (;;) {
      std::uint64_t missed = 0;
      for (std::uint64_t number = 0; number <= targets_per_job; ++number) {
        const std::uint64_t expected = number == 0 ? 1 : 2;
        const auto effects = effects_of(world, fmt::format("{}-{}", group, number));
        if (!effects) return;
        if (*effects > expected) {
          return report("job-repeated", group,
                        fmt::format("key {} has {} effects", number, *effects));
        }
        if (*effects < expected) ++missed;
      }
      if (missed <= failed) return;
      if (now() > deadline)
        return report("job-missed", group, fmt::format("{} keys lack an effect", missed));
      if (!pause(world, std::chrono::seconds(5))) return;
    }
  }

  void report(std::string check, const std::string& group, std::string_view why) {
    experiment().report({.check = std::move(check),
                         .subject = "job",
                         .detail = fmt::format("the job {}: {}", group, why)});
  }

  std::map<std::string, std::uint64_t> failures_;  // of each job that has ended
};

}  // namespace

Verdict bulk_jobs(const Config& config) { return JobOperators().run(config, job_services); }

}  // namespace perdure::sim
