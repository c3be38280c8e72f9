#include "net/migration/restate_pause.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <span>

#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

constexpr Duration step_wait_max = std::chrono::minutes(1);
constexpr Duration waiting_after = std::chrono::seconds(1);
constexpr Duration rest_wait_max = std::chrono::minutes(2);
constexpr Duration rest_poll = std::chrono::milliseconds(100);
constexpr std::size_t changes_at_once = 16;

bool is_queue_id(std::string_view id) { return id.starts_with("vq_"); }

// `verb` is "pause" or "resume". Status 404 and 409 say that an invocation has moved on.
Result<void> change_each(const ServerClient& admin, std::span<const std::string> ids,
                         const std::string& verb) {
  const auto is_final = [](const ServerClient::Response& response) {
    return response.status / 100 == 2 || response.status == 404 || response.status == 409;
  };
  Result<void> done;
  io::Group workers(admin.world.fibers);
  for (std::size_t i = 0; i < changes_at_once; ++i) {
    workers.start("export.pause", [&] {
      while (done && !ids.empty()) {
        const std::string& id = ids.front();
        ids = ids.subspan(1);
        const auto changed =
            is_queue_id(id)
                ? admin.ask("POST", fmt::format("/vqueues/{}/{}", id, verb), is_final)
                : admin.ask("PATCH", fmt::format("/invocations/{}/{}", id, verb), is_final);
        if (!changed) done = std::unexpected(changed.error());
      }
    });
  }
  workers.join();
  return done;
}

Result<std::vector<std::string>> ids_of(const ServerClient& admin, const std::string& query) {
  TRY(rows, admin.all_rows(query));
  std::vector<std::string> ids;
  ids.reserve(rows.size());
  for (const json& row : rows) ids.push_back(row.at("id"));
  std::ranges::sort(ids);
  return ids;
}

Result<void> pause_each(const ServerClient& admin, const std::vector<std::string>& ids,
                        OwnPauses& pauses) {
  std::vector<std::string> fresh;
  for (const std::string& id : ids) {
    if (pauses.ids.insert(id).second) fresh.push_back(id);
  }
  if (!fresh.empty()) TRY_VOID(pauses.record(fresh));
  return change_each(admin, ids, "pause");
}

// A pause cuts an attempt off, so a step that is running would run again. One may also begin
// between the query and the pause, which is unlikely only for an invocation that has been waiting.
class WaitingInvocations {
 public:
  Result<std::vector<std::string>> among(const ServerClient& admin,
                                         const std::vector<std::string>& running) {
    TRY(rows, admin.all_rows(
                  "SELECT id, count(*) AS entries, sum(CASE entry_type WHEN 'Command: Run' THEN 1 "
                  "WHEN 'Notification: Run' THEN -1 ELSE 0 END) AS open_steps FROM sys_journal "
                  "WHERE id IN (SELECT id FROM sys_invocation_state WHERE in_flight) GROUP BY id"));
    const Instant now = admin.world.fibers.now();
    std::map<std::string, Progress> latest;
    for (const std::string& id : running) latest[id] = {.since = now};
    for (const json& row : rows) {
      const auto found = latest.find(row.at("id"));
      if (found == latest.end()) continue;
      found->second.entries = row.at("entries");
      if (row.at("open_steps") > 0) latest.erase(found);
    }
    std::vector<std::string> waiting;
    for (auto& [id, progress] : latest) {
      const auto before = seen_.find(id);
      if (before != seen_.end() && before->second.entries == progress.entries)
        progress.since = before->second.since;
      if (now - progress.since >= waiting_after) waiting.push_back(id);
    }
    seen_.swap(latest);
    return waiting;
  }

 private:
  struct Progress {
    std::uint64_t entries = 0;  // 0: it has no attempt
    Instant since;
  };

  std::map<std::string, Progress> seen_;
};

}  // namespace

Result<void> pause_restate(const ServerClient& admin, bool has_queues, OwnPauses& pauses) {
  io::Fibers& fibers = admin.world.fibers;
  std::optional<Instant> began;  // after the first pass, which grows with the cluster
  WaitingInvocations waiting_invocations;
  for (int quiet_passes = 0; quiet_passes < 2;) {
    std::vector<std::string> queues;
    if (has_queues) {
      TRY(busy, ids_of(admin,
                       "SELECT id FROM sys_vqueue_meta WHERE NOT queue_is_paused "
                       "AND num_inbox + num_running + num_suspended > 0"));
      queues = std::move(busy);
      TRY_VOID(pause_each(admin, queues, pauses));
    }
    TRY(running, ids_of(admin, has_queues ? "SELECT entry_id AS id FROM sys_vqueues "
                                            "WHERE stage = 'running' AND entry_kind = 'invocation'"
                                          : "SELECT id FROM sys_invocation_status "
                                            "WHERE status = 'invoked'"));
    quiet_passes = queues.empty() && running.empty() ? quiet_passes + 1 : 0;
    const Duration waited = began ? fibers.now() - *began : Duration();
    if (quiet_passes == 0 && waited > rest_wait_max) {
      return fail(Code::conflict, (queues.empty() ? running : queues).front() +
                                      " still has work after two minutes of pausing");
    }
    if (!running.empty() && waited < step_wait_max) {
      TRY(waiting, waiting_invocations.among(admin, running));
      running = std::move(waiting);
    }
    TRY_VOID(pause_each(admin, running, pauses));
    if (!began) began = fibers.now();
    TRY_VOID(fibers.sleep_until(fibers.now() + rest_poll));
  }
  return {};
}

// The invocations come first, so that each is back in its queue before that moves.
Result<void> resume_restate(const ServerClient& admin, const std::set<std::string>& ids) {
  std::vector<std::string> invocations, queues;
  for (const std::string& id : ids) (is_queue_id(id) ? queues : invocations).push_back(id);
  TRY_VOID(change_each(admin, invocations, "resume"));
  return change_each(admin, queues, "resume");
}

}  // namespace perdure::migration
