#include "net/migration/restate_export.h"

#include <array>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/s3/round_trip.h"
#include "net/migration/restate_items.h"
#include "net/migration/restate_schema.h"
#include "net/migration/restate_seeds.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

struct Fingerprint {
  const char* change;
  const char* query;
};
constexpr auto fingerprints = std::to_array<Fingerprint>({
    {"an invocation began or ended",
     "SELECT id, created_at FROM sys_invocation_status WHERE status <> 'completed'"},
    {"an invocation completed", "SELECT max(completed_at) FROM sys_invocation_status"},
    {"a journal grew",
     "SELECT id, index FROM sys_journal WHERE index > 0 AND entry_type <> 'Notification: Sleep' "
     "AND id IN (SELECT id FROM sys_invocation_status WHERE status <> 'completed')"},
    {"the state of an object changed", state_query},
    {"a promise changed", promise_query},
});
using Digests = std::array<std::uint64_t, fingerprints.size()>;

Result<Digests> digests_of(const ServerClient& admin) {
  Digests digests{};
  for (std::size_t i = 0; i < digests.size(); ++i) {
    TRY_VOID(admin.each_row(fingerprints[i].query, [&](const json& row) {
      digests[i] += hash64(row.dump());  // The rows come in any order.
      return Result<void>();
    }));
  }
  return digests;
}

// An attempt at a stopped service is in flight for a moment too, so one must be seen twice.
Result<void> check_nothing_runs(const ServerClient& admin) {
  const std::string query = "SELECT id, last_start_at FROM sys_invocation_state WHERE in_flight";
  std::set<std::string> attempts;
  const auto add = [&attempts](const json& row) -> Result<void> {
    if (attempts.insert(row.dump()).second) return {};
    return fail(Code::conflict, id_in(row, "id").text() + " is running");
  };
  TRY_VOID(admin.each_row(query, add));
  if (attempts.empty()) return {};
  TRY_VOID(admin.world.fibers.sleep_until(admin.world.fibers.now() + std::chrono::seconds(1)));
  return admin.each_row(query, add);
}

Result<void> check_unchanged(const ServerClient& admin, const Digests& before,
                             const wire::Schema& schema) {
  TRY_VOID(check_nothing_runs(admin));
  TRY(after, digests_of(admin));
  for (std::size_t i = 0; i < after.size(); ++i) {
    if (before[i] != after[i])
      return fail(Code::conflict, std::string(fingerprints[i].change) + " during the export");
  }
  TRY(again, read_restate_schema(admin));
  if (wire::encode(again.schema) == wire::encode(schema)) return {};
  return fail(Code::conflict, "a deployment, a rule or a subscription changed during the export");
}

Result<void> export_or_throw(const RestateSource& source, const Sink& sink) {
  const ServerClient& admin = source.admin;
  TRY(about, admin.get_json("/version"));
  if (const std::string version = text_in(about, "version"); !is_at_least_1(version, 7))
    return fail(Code::invalid,
                "the server has version '" + s3::printable(version) +
                    "'; upgrade it to Restate 1.7 or later, or to this release of Perdure");
  if (seed_of_id({}) == 0)
    return fail(Code::invalid,
                "this machine's OpenSSL lacks SipHash, which Restate's random seeds need");
  if (!source.is_dry_run) TRY_VOID(check_nothing_runs(admin));
  TRY(before, digests_of(admin));
  TRY(registered, read_restate_schema(admin));
  TRY_VOID(sink(Cluster{admin.world.clock.wall(), restate_generation, registered.schema}));
  for (const Omission& omission : registered.omissions) TRY_VOID(sink(omission));
  ScratchTables scratch(admin.world);
  TRY_VOID(scratch.open(1));
  TRY_VOID(RestateCopy(scratch).fill(admin, registered.schema,
                                     about["features"]["unique_random_seeds"] == true, sink));
  TRY_VOID(export_copied(source, scratch, sink));
  TRY_VOID(check_unchanged(admin, before, registered.schema));
  return sink(End());
}

}  // namespace

Result<void> export_restate(const RestateSource& source, const Sink& sink) {
  const auto malformed = [](const std::exception& error) {
    return fail(Code::invalid,
                "cannot understand a response of the server: " + s3::printable(error.what()));
  };
  try {
    return export_or_throw(source, sink);
  } catch (const json::exception& error) {
    return malformed(error);
  } catch (const MalformedValue& error) {
    return malformed(error);
  }
}

}  // namespace perdure::migration
