#include "engine/node/export_route.h"

#include <algorithm>
#include <iterator>

#include "engine/admin/routes.h"
#include "engine/jobs/store.h"
#include "engine/migration/exporter.h"
#include "engine/migration/item_json.h"
#include "engine/node/rooms.h"
#include "engine/wire/json.h"

namespace perdure::node {
namespace {

constexpr Duration export_read_timeout = std::chrono::seconds(30);
constexpr Duration export_write_timeout = std::chrono::minutes(5);
constexpr std::size_t export_piece_bytes = 64u << 10;

class LiveExport final : private migration::RowSource {
 public:
  LiveExport(Shard::Rooms& r, io::Exchange& exchange)
      : r_(r), leaders_(*r.query_source), exchange_(exchange) {}

  void respond() {
    exchange_.start({.headers = {{"content-type", "application/jsonl"}}});
    if (const Result<void> done = run(); !done) {
      lines_ += done.error().code == Code::conflict ? R"({"not_at_rest":)" : R"({"error":)";
      wire::append_json(lines_, done.error().detail);
      lines_ += "}\n";
    }
    if (send()) exchange_.finish();
  }

 private:
  Result<void> run() {
    TRY(before, check_rest());
    return migration::export_rows(
        *this, leaders_.schema(), r_.world.clock.wall(),
        [&](const migration::Item& item) -> Result<void> {
          if (std::holds_alternative<migration::End>(item)) {
            TRY(after, check_rest());
            if (after.epochs != before.epochs)
              return fail(Code::conflict, "a leader changed during the export");
            if (after.schema != before.schema)
              return fail(Code::conflict, "a deployment or a setting changed during the export");
          }
          migration::append_line(lines_, item);
          return lines_.size() < export_piece_bytes ? Result<void>() : send();
        });
  }

  struct Versions {
    std::vector<Epoch> epochs;
    std::uint64_t schema = 0;
  };

  // A deposed leader's rows would look unchanged. Confirming a leader writes a record, so that
  // happens before and after export_rows() compares the LSNs.
  Result<Versions> check_rest() {
    TRY(list, jobs::Store(r_.world, *r_.metadata).read());
    const auto job = std::ranges::find_if(list.jobs, &jobs::StoredJob::is_running);
    if (job != list.jobs.end())
      return fail(Code::conflict, "the bulk job " + job->job.id.text() + " is running");
    Versions versions;
    for (std::uint64_t p = 0; p < partitions(); ++p) {
      TRY_VOID(leaders_.confirm(PartitionId(p), deadline()));
      TRY(row, decoded<tables::PartitionRow>(PartitionId(p), tables::partition_row_key()));
      versions.epochs.push_back(row.epoch);
      TRY(attempts, leaders_.attempts(PartitionId(p), std::nullopt, deadline()));
      const auto running = std::ranges::find_if(attempts, &query::Attempt::in_flight);
      if (running != attempts.end())
        return fail(Code::conflict, running->id.text() + " is running");
    }
    TRY_VOID(r_.schema->catch_up(deadline()));
    versions.schema = r_.schema->current().version;
    return versions;
  }

  Result<void> send() {
    TRY_VOID(r_.world.fibers.sleep_until(r_.world.fibers.now()));
    return exchange_.write(std::exchange(lines_, {}), r_.world.fibers.now() + export_write_timeout);
  }

  Instant deadline() const { return r_.world.fibers.now() + export_read_timeout; }
  std::uint64_t partitions() const override { return leaders_.partitions(); }

  Result<Rows> rows(PartitionId partition, const tables::KeyRange& range) override {
    return leaders_.rows(partition, range, deadline());
  }

  Result<Values> values(PartitionId partition, const std::vector<std::string>& keys) override {
    Values all;
    while (all.size() < keys.size()) {
      TRY(some, leaders_.values(partition, std::span(keys).subspan(all.size()), deadline()));
      std::ranges::move(some, std::back_inserter(all));
    }
    return all;
  }

  Shard::Rooms& r_;
  query::Source& leaders_;
  io::Exchange& exchange_;
  std::string lines_;
};

}  // namespace

bool serve_export(Shard::Rooms& r, io::Exchange& exchange) {
  const io::Request& request = exchange.request();
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  if (!path.ends_with("/export")) return false;
  const admin::Match match = admin::match_route(request.method, path);
  const auto* const found = std::get_if<admin::Found>(&match);
  if (found == nullptr || found->row->function != admin::export_cluster) return false;
  const auto body = exchange.read(r.world.fibers.now() + export_read_timeout);
  if (!body || !body->empty() || path != request.target) {
    exchange.respond(
        {.status = 400, .headers = {{"content-type", "application/json"}}},
        R"({"message":"POST /export takes no body and no query","restate_code":null})");
    return true;
  }
  io::Event ended(r.world.fibers);
  io::Group exporting(r.world.fibers);
  exporting.start(
      "node.export",
      [&] {
        LiveExport(r, exchange).respond();
        ended.notify_all();
      },
      io::Stack::large);
  (void)ended.wait();
  exporting.stop();
  return true;
}

}  // namespace perdure::node
