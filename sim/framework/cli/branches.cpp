#include "sim/framework/cli/branches.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <nlohmann/json.hpp>

#include "engine/base/check.h"
#include "sim/framework/cli/child.h"
#include "sim/framework/cli/interruption.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/workers.h"
#include "sim/framework/sweep/sweep.h"
#include "sim/framework/trace/story_file.h"

namespace perdure::sim::cli {
namespace {

using WallClock = std::chrono::steady_clock;

constexpr std::string_view result_part = "result", steps_part = "steps";

// A file in memory, through which a forked process reports.
class MemoryFile {
 public:
  MemoryFile() : descriptor_(::memfd_create("branch", MFD_CLOEXEC)) { CHECK(descriptor_ >= 0); }
  ~MemoryFile() { ::close(descriptor_); }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;

  int descriptor() const { return descriptor_; }
  std::string read() const { return trace::read_file(path()).value_or(""); }
  void write(std::string_view bytes) const { CHECK(trace::write_file(path(), bytes).has_value()); }

 private:
  std::string path() const { return fmt::format("/proc/self/fd/{}", descriptor_); }

  const int descriptor_;
};

// Lives in the trunk's process, and is inherited by the branches.
class Forks {
 public:
  Forks(std::uint64_t seed, const Branches& branches, const BranchOrder& order, const Say& say)
      : seed_(seed), branches_(branches), order_(order), say_(say) {}

  // Returns a fault in a branch, and nothing in the trunk.
  std::string at_step(std::uint64_t number) {
    const auto found = branches_.find(number);
    if (found == branches_.end()) return "";
    for (const std::string& fault : found->second) {
      while (running_.size() >= order_.jobs) collect_one();
      if (should_stop()) end_trunk();
      if (fork_branch(fmt::format("{}:{}", number, fault))) return fault;
    }
    if (std::next(found) == branches_.end()) end_trunk();
    return "";
  }

  [[noreturn]] void finish(const Verdict& verdict) {
    if (own_ == nullptr) end_trunk();
    own_->result.write(to_json(result_of(seed_, verdict)));
    ::_exit(0);
  }

 private:
  struct Running {
    std::string branch;
    WallClock::time_point began = WallClock::now();
    MemoryFile result, errors;
  };

  bool should_stop() const {
    return interruption() != 0 || (order_.fail_fast && has_failure_) ||
           (order_.until && WallClock::now() >= *order_.until);
  }

  // Returns true in the branch.
  bool fork_branch(std::string branch) {
    auto running = std::make_unique<Running>();
    running->branch = std::move(branch);
    const pid_t child = ::fork();
    CHECK(child >= 0);
    limit_this_process(seconds_per_seed);  // The trunk, too, pays for each fork.
    if (child > 0) {
      running_.emplace(child, std::move(running));
      return false;
    }
    own_ = std::move(running);
    ::dup2(own_->errors.descriptor(), STDERR_FILENO);
    return true;
  }

  void collect_one() {
    int status = 0;
    const pid_t child = ::wait(&status);
    CHECK(child > 0 || errno == EINTR);
    const auto ended = running_.extract(child);
    if (ended.empty()) return;
    const Running& branch = *ended.mapped();
    Result<SeedResult> result = from_json(branch.result.read());
    if (!result)
      result = result_of_death(seed_, {.errors = branch.errors.read(), .status = status});
    result->branch = branch.branch;
    result->wall_us = static_cast<std::uint64_t>((WallClock::now() - branch.began) /
                                                 std::chrono::microseconds(1));
    has_failure_ = has_failure_ || result->outcome != Outcome::passed;
    say_(result_part, to_json(*result));
  }

  [[noreturn]] void end_trunk() {
    while (!running_.empty()) collect_one();
    ::_exit(0);
  }

  const std::uint64_t seed_;
  const Branches& branches_;
  const BranchOrder& order_;
  const Say& say_;
  std::map<pid_t, std::unique_ptr<Running>> running_;
  std::unique_ptr<Running> own_;  // in a branch
  bool has_failure_ = false;
};

void run_from_start(const Plan& plan, std::uint64_t seed, const Branches& branches,
                    const BranchOrder& order, const Say& say) {
  Forks forks(seed, branches, order, say);
  for (const auto& [number, faults] : branches) {
    const std::string fault = forks.at_step(number);
    if (fault.empty()) continue;
    const auto at_step = [&](const SweptStep& step) { return step.number == number ? fault : ""; };
    forks.finish(run(plan, {.seed = seed, .at_step = at_step}));
  }
}

}  // namespace

Trunk run_trunk(const Plan& plan, std::uint64_t seed) {
  const Heard heard = in_child(seconds_per_seed, [&](const Say& say) {
    nlohmann::json steps = nlohmann::json::array();
    const auto list = [&steps](const SweptStep& step) {
      steps.push_back({step.at, step.description, step.is_routine, step.faults()});
      return std::string();
    };
    say(result_part, to_json(result_of(seed, run(plan, {.seed = seed, .at_step = list}))));
    say(steps_part, steps.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace));
  });
  Trunk trunk{.result = result_of_death(seed, heard), .steps = {}};
  if (const auto steps = heard.pieces.find(steps_part); steps != heard.pieces.end()) {
    trunk.result = from_json(heard.pieces.find(result_part)->second).value();
    for (const nlohmann::json& step : nlohmann::json::parse(steps->second))
      trunk.steps.push_back({step[0], step[1], step[2], step[3]});
  }
  trunk.result.branch = "0";
  return trunk;
}

void run_branches(const Plan& plan, std::uint64_t seed, const Branches& branches,
                  const BranchOrder& order, const std::function<void(SeedResult)>& done) {
  const Heard heard = in_child(
      seconds_per_seed,
      [&](const Say& say) {
        if (self().has_guest_processes) return run_from_start(plan, seed, branches, order, say);
        Forks forks(seed, branches, order, say);
        const auto at_step = [&forks](const SweptStep& step) { return forks.at_step(step.number); };
        forks.finish(run(plan, {.seed = seed, .at_step = at_step}));
      },
      [&done](std::string_view /*name*/, std::string_view text) { done(from_json(text).value()); });
  if (heard.status == 0) return;
  SeedResult death = result_of_death(seed, heard);
  death.branch = "0";
  done(std::move(death));
}

}  // namespace perdure::sim::cli
