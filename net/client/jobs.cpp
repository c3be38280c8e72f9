// `perdure jobs`
#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include "engine/s3/signature.h"
#include "net/client/commands.h"
#include "net/client/terminal.h"
#include "net/client/text.h"
#include "net/verbs/table.h"

namespace perdure::net::client {
namespace {

constexpr std::chrono::milliseconds job_poll_interval(250);
constexpr std::chrono::seconds job_outage_max(60);  // A job outlasts a restart of its server.

void print_reasons(const nlohmann::json& job) {
  for (const nlohmann::json& reason : member(job, "reasons")) {
    print(fmt::format("  {}, such as {}: {}\n", one_line(member_text(reason, "count")),
                      one_line(member_text(reason, "example")),
                      one_line(member_text(reason, "message"))));
  }
}

void print_preview(const nlohmann::json& preview) {
  const auto count = [&preview](const char* name) { return one_line(member_text(preview, name)); };
  const std::string checked =
      count("checked") == count("matched") ? "" : " of the first " + count("checked") + ",";
  print(fmt::format("{} matched;{} {} would succeed, {} would be skipped, {} would fail\n",
                    count("matched"), checked, count("would_succeed"), count("would_skip"),
                    count("would_fail")));
  print_reasons(preview);
}

Result<nlohmann::json> wait_for_job(const ApiClient& admin, nlohmann::json job) {
  const std::string path = "/jobs/" + s3::uri_encode(member_text(job, "id"));
  for (auto seen = std::chrono::steady_clock::now(); member_text(job, "state") == "running";) {
    std::this_thread::sleep_for(job_poll_interval);
    Result<nlohmann::json> now = admin.json("GET", path);
    if (now) {
      job = std::move(*now);
      seen = std::chrono::steady_clock::now();
    } else if (std::chrono::steady_clock::now() - seen > job_outage_max) {
      return now;
    }
  }
  return job;
}

// After a wait, the exit code says whether the job has done what it was asked.
Result<void> report_job(const ApiClient& admin, nlohmann::json started, bool waits, Output output) {
  TRY(job, waits ? wait_for_job(admin, std::move(started)) : std::move(started));
  const auto text = [&done = job](const char* name) { return one_line(member_text(done, name)); };
  if (output == Output::json) {
    print(json_text(job) + "\n");
  } else {
    print(fmt::format("{} {}: {} matched, {} succeeded, {} skipped, {} failed\n", text("id"),
                      text("state"), text("matched"), text("succeeded"), text("skipped"),
                      text("failed")));
    print_reasons(job);
  }
  if (!waits) return {};
  if (text("state") != "done")
    return fail(Code::conflict, "the job did not finish. " + text("error"));
  if (text("failed") != "0") return fail(Code::conflict, "the action failed for some invocations");
  if (text("succeeded") == "0" && text("skipped") != "0")
    return fail(Code::conflict, "the job skipped every invocation");
  return {};
}

}  // namespace

Result<void> run(const ApiClient& admin, const StartJob& job, Output output) {
  nlohmann::json body = {{"action", job.action},
                         {"filter", job.filter},
                         {"force", job.force},
                         {"dry_run", job.dry_run}};
  if (job.deployment) body["deployment"] = *job.deployment;
  if (job.from) body["from"] = *job.from;
  if (job.rate) body["rate"] = *job.rate;
  TRY(answer, admin.json("POST", "/jobs", json_text(body)));
  if (member_text(answer, "matched") == "0" && job.filter.contains("'failed'"))
    print_note(
        "in SQL, a failed invocation has status = 'completed' and completion_result = 'failure'");
  if (!job.dry_run) return report_job(admin, std::move(answer), job.waits, output);
  if (output == Output::json) print(json_text(answer) + "\n");
  if (output == Output::text) print_preview(answer);
  return {};
}

Result<void> run(const ApiClient& admin, const ListJobs& /*list*/, Output output) {
  TRY(all, admin.json("GET", "/jobs"));
  Table table({"ID", "ACTION", "STATE", "MATCHED", "SUCCEEDED", "SKIPPED", "FAILED", "FILTER"});
  for (const nlohmann::json& job : member(all, "jobs")) {
    std::vector<std::string> cells;
    for (const char* name :
         {"id", "action", "state", "matched", "succeeded", "skipped", "failed", "filter"})
      cells.push_back(one_line(member_text(job, name)));
    table.add(std::move(cells));
  }
  print(output == Output::json ? json_text(all) + "\n" : table.text());
  return {};
}

Result<void> run(const ApiClient& admin, const ShowJob& job, Output output) {
  TRY(answer, admin.json(job.stops ? "DELETE" : "GET", "/jobs/" + s3::uri_encode(job.id)));
  return report_job(admin, std::move(answer), job.waits, output);
}

}  // namespace perdure::net::client
