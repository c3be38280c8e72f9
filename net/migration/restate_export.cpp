#include "net/migration/restate_export.h"

#include <map>
#include <nlohmann/json.hpp>

#include "engine/io/clock.h"
#include "engine/migration/importer.h"
#include "engine/s3/round_trip.h"
#include "net/migration/restate_items.h"
#include "net/migration/restate_rest.h"
#include "net/migration/restate_schema.h"
#include "net/migration/restate_seeds.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

constexpr std::chrono::hours downtime_assumed{1};

Result<RestateSchema> schema_without_own_pauses(const RestateSource& source) {
  TRY(registered, read_restate_schema(source.admin));
  if (source.pauses != nullptr) {
    std::erase_if(registered.schema.flow.paused_queues,
                  [&](const std::string& id) { return source.pauses->ids.contains(id); });
  }
  return std::move(registered);
}

Result<void> warn_of_risks(const RestateSource& source, const wire::Schema& schema, bool has_queues,
                           RestateCopy& copy) {
  const WallTime soon = source.admin.world.clock.wall() + downtime_assumed;
  std::map<std::string, std::uint64_t> killable;
  std::uint64_t delayed = 0;
  TRY_VOID(copy.each_unfinished([&](const CopiedInvocation& copied) {
    const tables::InvocationRow& row = copied.item.row;
    const auto* const scheduled = std::get_if<tables::Scheduled>(&row.status);
    if (scheduled != nullptr && scheduled->due < soon) ++delayed;
    const wire::Service* const service = schema.find_service(row.target.service);
    const wire::Handler* const handler =
        service != nullptr ? wire::find_handler(*service, row.target.handler) : nullptr;
    if (handler != nullptr &&
        wire::effective(*service, *handler).retry_on_max_attempts == wire::OnMaxAttempts::kill)
      ++killable[service->name + "/" + handler->name];
    return Result<void>();
  }));
  for (const auto& [handler, count] : killable) {
    source.warn(s3::printable(handler) + " has " + std::to_string(count) +
                " unfinished invocations that are killed at their maximum of attempts; export with "
                "--pause, and keep the service running until Restate has stopped");
  }
  if (!has_queues && delayed > 0) {
    source.warn(std::to_string(delayed) +
                " delayed calls are due within an hour, and this Restate cannot hold them. The "
                "export refuses if one starts while it reads; upgrade to Restate 1.8 first");
  }
  return {};
}

// Passes on only what an import accepts. State needs no trial.
Sink with_trial_import(Importer& trial, const Sink& sink) {
  return [&trial, &sink](Item item) -> Result<void> {
    if (!std::holds_alternative<State>(item)) {
      Result<void> taken = trial.add(item);
      if (!taken && taken.error().code == Code::invalid)
        taken.error().detail.insert(0, "the export could not be imported: ");
      TRY_VOID(taken);
    }
    return sink(std::move(item));
  };
}

Result<void> export_or_throw(const RestateSource& source, const Sink& untried) {
  const ServerClient& admin = source.admin;
  TRY(about, admin.get_json("/version"));
  if (const std::string version = text_in(about, "version"); !is_at_least_1(version, 7))
    return fail(Code::invalid,
                "the server has version '" + s3::printable(version) +
                    "'; upgrade it to Restate 1.7 or later, or to this release of Perdure");
  if (seed_of_id({}) == 0)
    return fail(Code::invalid,
                "this machine's OpenSSL lacks SipHash, which Restate's random seeds need");
  const json features = about.value("features", json::object());
  const RestateTraits traits{.has_unique_seeds = features.value("unique_random_seeds", false),
                             .has_only_queues = is_at_least_1(text_in(about, "version"), 8)};
  const bool has_queues = traits.has_only_queues || features.value("vqueues", false);
  if (source.pauses != nullptr && source.pauses->record)
    TRY_VOID(pause_restate(admin, has_queues, *source.pauses));
  if (!source.is_dry_run) TRY_VOID(check_nothing_runs(admin));
  RestWatch watch(admin);
  TRY_VOID(watch.begin());
  TRY(registered, schema_without_own_pauses(source));
  ScratchTables scratch(admin.world), trial_tables(admin.world);
  TRY_VOID(scratch.open(1));
  TRY_VOID(trial_tables.open(1, /*first=*/1));
  RestateCopy copy(scratch);
  TRY(found, copy.fill(admin, registered.schema, traits));
  if (source.warn) TRY_VOID(warn_of_risks(source, registered.schema, has_queues, copy));

  Importer trial(trial_tables, /*payload_bytes_min=*/0);
  const Sink sink = with_trial_import(trial, untried);
  Cluster cluster{admin.world.clock.wall(), restate_generation, registered.schema};
  cluster.schema.has_older_ids = found.has_older_ids;
  TRY_VOID(sink(std::move(cluster)));
  for (const Omission& omission : registered.omissions) TRY_VOID(sink(omission));
  for (const auto& [id, why] : found.omissions) TRY_VOID(sink(Omission{id, why}));
  // A source that moves contradicts itself, and that is the cause to report.
  Result<void> exported = export_copied(source, scratch, found.has_older_ids, sink);
  if (!exported && exported.error().code != Code::invalid) return exported;
  TRY_VOID(watch.check_unchanged());
  TRY_VOID(exported);
  TRY(again, schema_without_own_pauses(source));
  if (wire::encode(again.schema) != wire::encode(registered.schema))
    return fail(Code::conflict, "a deployment, a rule or a subscription changed during the export");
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
