#include "net/migration/restate_rest.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/base/bytes.h"
#include "engine/wire/scope.h"
#include "net/migration/restate_items.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

struct Fingerprint {
  const char* change;
  TableScan rows;
};

std::vector<Fingerprint> fingerprints() {
  return {
      {"an invocation began or ended",
       {"SELECT id, created_at FROM sys_invocation_status", "id", "status <> 'completed'"}},
      {"a journal grew",
       {"SELECT id, index FROM sys_journal", "id, index",
        "index > 0 AND entry_type <> 'Notification: Sleep' "
        "AND id IN (SELECT id FROM sys_invocation_status WHERE status <> 'completed')"}},
      {"the state of an object changed", state_scan()},
      {"a promise changed", promise_scan()},
  };
}

wire::InvocationId workflow_in(const json& row) {
  return wire::workflow_id(text_in(row, "service_name"), text_in(row, "service_key"),
                           text_in(row, "scope"));
}

}  // namespace

// An attempt at a stopped service is in flight for a moment too, so one must be seen twice.
Result<void> check_nothing_runs(const ServerClient& admin) {
  const std::string query = "SELECT id, last_start_at FROM sys_invocation_state WHERE in_flight";
  TRY(first, admin.all_rows(query));
  if (first.empty()) return {};
  const std::set<json> attempts(first.begin(), first.end());
  TRY_VOID(admin.world.fibers.sleep_until(admin.world.fibers.now() + std::chrono::seconds(1)));
  TRY(second, admin.all_rows(query));
  for (const json& row : second) {
    if (attempts.contains(row))
      return fail(Code::conflict, id_in(row, "id").text() + " is running");
  }
  return {};
}

Result<void> RestWatch::begin() {
  TRY_VOID(admin_.scan({"SELECT id FROM sys_invocation_status", "id",
                        "target_service_ty = 'workflow' AND status = 'completed'"},
                       [this](const json& row) {
                         ended_workflows_.push_back(hash64(id_in(row, "id").bytes()));
                         return Result<void>();
                       }));
  std::ranges::sort(ended_workflows_);
  TRY(first, sample());
  before_ = std::move(first);
  return {};
}

Result<RestWatch::Sample> RestWatch::sample() const {
  Sample taken;
  for (const Fingerprint& each : fingerprints()) {
    std::uint64_t whole = 0, page = 0;  // The rows come in any order.
    const auto add = [&](const json& row) {
      if (ended_workflows_.empty() || !has(row, "service_name") ||
          !std::ranges::binary_search(ended_workflows_, hash64(workflow_in(row).bytes())))
        page += hash64(row.dump());
      return Result<void>();
    };
    TRY_VOID(admin_.scan(each.rows, add, [&](bool is_whole) {
      whole += is_whole ? page : 0;
      page = 0;
    }));
    taken.digests.push_back(whole);
  }
  TRY(last, admin_.all_rows("SELECT max(completed_at) AS at FROM sys_invocation_status"));
  if (!last.empty()) taken.last_completion = time_in(last.front(), "at");
  return taken;
}

Result<void> RestWatch::check_unchanged() const {
  TRY_VOID(check_nothing_runs(admin_));
  TRY(after, sample());
  for (std::size_t i = 0; i < after.digests.size(); ++i) {
    if (before_.digests[i] != after.digests[i])
      return fail(Code::conflict, std::string(fingerprints()[i].change) + " during the export");
  }
  if (after.last_completion > before_.last_completion)
    return fail(Code::conflict, "an invocation completed during the export");
  return {};
}

}  // namespace perdure::migration
