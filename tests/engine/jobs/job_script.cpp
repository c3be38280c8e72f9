// Drives one job from text. Invocations are numbers, and times are in seconds.
//
//   begin step=0 ids=1,2,3 now=10 [defer=4,5]
//   deferred step=2 size=1 now=10
//   resume step=1
//   finish step=1 [succeeded=1,2] [skipped=…] [failed=…] [wrong_time=3 time=900]
//   end step=2 [error]
//   cancel
//
// Each prints the job, or "refused".
#include <string>
#include <vector>

#include "engine/jobs/job.h"
#include "tests/support/script_fields.h"

namespace perdure::jobs {
namespace {

WallTime time_in(const tests::Command& c, const std::string& field) {
  return WallTime(std::chrono::seconds(tests::number(c, field)));
}

std::vector<wire::InvocationId> ids_in(const tests::Command& c, const std::string& field) {
  std::vector<wire::InvocationId> ids;
  for (const auto number : tests::numbers<std::uint64_t>(c, field)) {
    ids.push_back({.partition_key = number});
  }
  return ids;
}

std::vector<Outcome> outcomes_in(const tests::Command& c) {
  using enum Outcome::Kind;
  std::vector<Outcome> outcomes;
  for (const auto& [field, kind] :
       {std::pair("succeeded", succeeded), std::pair("skipped", skipped),
        std::pair("failed", failed), std::pair("wrong_time", wrong_time)}) {
    for (const wire::InvocationId& id : ids_in(c, field)) {
      outcomes.push_back({.id = id, .kind = kind, .partition_time = time_in(c, "time")});
    }
  }
  return outcomes;
}

std::string text_of(const StoredJob& stored) {
  const admin::Job& job = stored.job;
  std::string text = std::string(admin::state_name(job.state)) + " at step " +
                     std::to_string(stored.step) + ": " + std::to_string(job.succeeded) +
                     " succeeded, " + std::to_string(job.skipped) + " skipped, " +
                     std::to_string(job.failed) + " failed";
  if (stored.page.ids.empty()) return text + "\n";
  text += "; page";
  for (const wire::InvocationId& id : stored.page.ids)
    text += " " + std::to_string(id.partition_key);
  return text + " at " +
         std::to_string(stored.page.request_time.time_since_epoch().count() / 1000) + "\n";
}

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    return apply(c) ? text_of(stored_) : "refused\n";
  }

 private:
  bool apply(const tests::Command& c) {
    const std::uint64_t step = tests::number(c, "step");
    if (c.verb == "begin") {
      const std::vector<wire::InvocationId> ids = ids_in(c, "ids");
      const WallTime created(std::chrono::seconds(ids.back().partition_key));
      return begin_page(stored_, step, ids, {.created_at = created, .id = ids.back()},
                        time_in(c, "now"), ids_in(c, "defer"));
    }
    if (c.verb == "deferred")
      return begin_deferred_page(stored_, step, tests::number(c, "size"), time_in(c, "now"));
    if (c.verb == "resume") return resume_page(stored_, step);
    if (c.verb == "finish") return finish_page(stored_, step, outcomes_in(c));
    if (c.verb == "end") return end(stored_, step, tests::has_word(c, "error") ? "error" : "", {});
    CHECK(c.verb == "cancel");
    cancel(stored_, {});
    return true;
  }

  StoredJob stored_;
};

}  // namespace
}  // namespace perdure::jobs

int main(int argc, char** argv) { return tests::script_main(argc, argv, perdure::jobs::Driver()); }
