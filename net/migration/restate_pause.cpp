#include "net/migration/restate_pause.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>

#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

constexpr Duration step_wait_max = std::chrono::minutes(1);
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

// A pause cuts an attempt off, so a step that is running would run again.
Result<void> leave_out_running_steps(const ServerClient& admin, std::vector<std::string>& ids) {
  TRY(in_steps,
      ids_of(admin,
             "SELECT id FROM sys_journal WHERE entry_type IN ('Command: Run', 'Notification: Run') "
             "AND id IN (SELECT id FROM sys_invocation_state WHERE in_flight) GROUP BY id "
             "HAVING sum(CASE entry_type WHEN 'Command: Run' THEN 1 ELSE -1 END) > 0"));
  std::erase_if(ids,
                [&](const std::string& id) { return std::ranges::binary_search(in_steps, id); });
  return {};
}

}  // namespace

Result<void> pause_restate(const ServerClient& admin, bool has_queues, OwnPauses& pauses) {
  io::Fibers& fibers = admin.world.fibers;
  std::optional<Instant> began;  // after the first pass, which grows with the cluster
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
    if (!running.empty() && waited < step_wait_max)
      TRY_VOID(leave_out_running_steps(admin, running));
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
