// Two partitions with an object that is held and waited for, a workflow, and what has ended.
#pragma once

#include <functional>
#include <map>

#include "engine/query/source.h"
#include "engine/tables/keys.h"
#include "engine/tables/lock.h"
#include "engine/tables/rows.h"

namespace tests {

using namespace perdure;
using std::chrono::hours;
using std::chrono::seconds;

constexpr WallTime begun{std::chrono::milliseconds(1'700'000'000'000)};  // the ManualClock's too

inline wire::InvocationId id_at(std::uint64_t partition, std::uint64_t low) {
  return {.partition_key = partition << 63, .uuid = {.low = low}};
}

class PretendSource : public query::Source {
 public:
  PretendSource() {
    schema_.services = {{.name = "Echo", .revision = 2},
                        {.name = "Cart", .type = wire::ServiceType::virtual_object, .revision = 1}};
    add_cart();
    add_echoes();
  }

  std::uint64_t partitions() const override { return 2; }
  wire::Schema schema() const override {
    ++schemas;
    return schema_;
  }
  Result<void> confirm(PartitionId, Instant) override { return {}; }
  // Two rows a piece.
  Result<Rows> rows(PartitionId partition, const tables::KeyRange& range, Instant) override {
    ++questions;
    if (before_read) before_read();
    if (broken) return fail(Code::timed_out, "nobody leads partition 1");
    const auto& all = rows_[partition.raw()];
    Rows piece;
    for (auto row = all.lower_bound(range.from); row != all.end() && row->first < range.to; ++row) {
      piece.push_back(*row);
      if (piece.size() == 2) break;
    }
    return piece;
  }
  Result<std::vector<query::Attempt>> attempts(PartitionId partition,
                                               std::optional<wire::InvocationId>,
                                               Instant) override {
    if (partition != PartitionId(0)) return std::vector<query::Attempt>();
    return std::vector{query::Attempt{.id = id_at(0, 1), .in_flight = true, .attempts = 1}};
  }

  void put(const wire::InvocationId& id, std::string_view key, std::string value) {
    rows_[id.partition_key >> 63][std::string(key)] = std::move(value);
  }

  void erase(const wire::InvocationId& id, std::string_view key) {
    rows_[id.partition_key >> 63].erase(std::string(key));
  }

  std::function<void()> before_read;
  int questions = 0;
  mutable int schemas = 0;  // that were copied
  bool broken = false;

 private:
  static tables::InvocationRow row(std::string service, std::string key, int after) {
    tables::InvocationRow row{.status = tables::Active{}};
    row.target = {.service = std::move(service), .key = std::move(key), .handler = "do"};
    if (!row.target.key.empty()) {
      row.target.service_type = wire::ServiceType::virtual_object;
      row.target.handler_type = wire::HandlerType::exclusive;
    }
    row.journal = {.entries = 2, .commands = 1};
    row.times = {.created = begun + seconds(after), .modified = begun + seconds(after)};
    return row;
  }

  // One holds it, two wait, in the order in which they came.
  void add_cart() {
    const tables::InvocationRow waiting = row("Cart", "a", 2);
    for (const std::uint64_t low : {1, 2, 3}) {
      put(id_at(0, low), tables::live_key(id_at(0, low)), wire::encode(waiting));
    }
    const tables::ObjectName cart = tables::object_of(id_at(0, 1), waiting.target);
    std::string lock;
    tables::LockEdit edit(lock);
    edit.hold(id_at(0, 1), begun);
    edit.push(tables::Waiting::invocation, id_at(0, 3).bytes());
    edit.push(tables::Waiting::patch, "no invocation");
    edit.push(tables::Waiting::invocation, id_at(0, 2).bytes());
    put(id_at(0, 1), tables::lock_key(cart), lock);
    const std::string journal = [] {
      std::string frames;
      wire::put_message(frames, wire::MessageType::input_command, wire::InputCommand{});
      wire::put_message(frames, wire::MessageType::run_command,
                        wire::CompletableCommand{.result_completion_id = 1, .name = "pay"});
      return frames;
    }();
    put(id_at(0, 1), tables::journal_tail_key(id_at(0, 1)), journal);
    // State lies where the key says, not where the id does.
    const tables::ObjectName kept{
        .partition_key = wire::keyed_partition_key("a"), .service = "Cart", .key = "a"};
    const wire::InvocationId there{.partition_key = kept.partition_key};
    put(there, tables::state_key(kept, "n"), "5");
    put(there, tables::state_key(kept, "raw"), "\xff\x01");
  }

  // One runs; of two that have ended one has expired.
  void add_echoes() {
    put(id_at(1, 1), tables::live_key(id_at(1, 1)), wire::encode(row("Echo", "", 1)));
    for (const std::uint64_t low : {2, 3}) {
      const WallTime kept_until = low == 2 ? begun + hours(24) : begun - hours(1);
      tables::CompletedRow ended{
          .invocation = row("Echo", "", 0), .completed_at = begun, .kept_until = kept_until};
      ended.invocation.output = wire::Failure{.code = 418, .message = "no"};
      const wire::InvocationId id = id_at(1, low);
      put(id, tables::completed_key(tables::bucket_of(kept_until), id), wire::encode(ended));
      put(id, tables::ended_key(id), wire::encode(tables::EndedRow{.kept_until = kept_until}));
    }
  }

  wire::Schema schema_;
  std::map<std::uint64_t, std::map<std::string, std::string>> rows_;
};

}  // namespace tests
