// A local copy of Restate's invocations. Each of Restate's tables is read once, in any order, and
// scratch tables sort the rows by invocation. Neither side needs memory for a sort or a join.
// All calls park.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/migration/items.h"
#include "engine/migration/scratch_tables.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

inline constexpr Lsn restate_generation{1};

// Each row of the copy has some of these fields. Concatenated, they decode to the whole.
struct CopiedInvocation {
  Invocation item;
  bool has_status = false;
  bool is_admitted = false;  // It has left its queue.
  bool has_unique_seed = false;
  bool has_unreadable_entry = false;
  std::string order;  // in its queue
  bool holds_lock = false;
  std::uint64_t sequence = 0;  // in its queue, from 1
  static constexpr auto fields =
      wire::list(wire::field(1, "item", &CopiedInvocation::item),
                 wire::field(2, "has_status", &CopiedInvocation::has_status),
                 wire::field(3, "is_admitted", &CopiedInvocation::is_admitted),
                 wire::field(4, "has_unique_seed", &CopiedInvocation::has_unique_seed),
                 wire::field(5, "has_unreadable_entry", &CopiedInvocation::has_unreadable_entry),
                 wire::field(6, "order", &CopiedInvocation::order),
                 wire::field(7, "holds_lock", &CopiedInvocation::holds_lock),
                 wire::field(8, "sequence", &CopiedInvocation::sequence));
};

struct RestateTraits {
  bool has_unique_seeds = false;
  bool has_only_queues = false;  // From 1.8 on, virtual queues have replaced the inbox.
};

class RestateCopy {
 public:
  using Visit = std::function<Result<void>(CopiedInvocation&)>;

  // Precondition: `scratch` has one partition.
  explicit RestateCopy(ScratchTables& scratch) : scratch_(scratch) {}

  struct Found {
    bool has_older_ids = false;
    std::map<std::string, std::string> omissions;  // the reason, by id
  };
  // Throws as restate_values.h says.
  Result<Found> fill(const ServerClient& admin, const wire::Schema& schema, RestateTraits traits);

  Result<CopiedInvocation> find(const wire::InvocationId& id);
  Result<void> each(const Visit& visit);  // by id
  Result<void> each_unfinished(const Visit& visit);

  Result<void> add_waiter(const wire::InvocationId& awaited, const wire::Waiter& waiter);

 private:
  Result<void> add(std::string_view suffix, const CopiedInvocation& part);
  Result<void> add_entry(const nlohmann::json& row);
  Result<void> add_event(const nlohmann::json& row);
  Result<void> add_order(const nlohmann::json& row);
  Result<void> add_holder(const nlohmann::json& row);

  ScratchTables& scratch_;
};

// The id that the idempotency key of an invocation leads to. Absent if it has none that counts.
std::optional<wire::InvocationId> id_by_key(const tables::InvocationRow& row, bool has_older_ids);

// Whether a version such as "1.8.1" is 1.`minor` or later.
bool is_at_least_1(std::string_view version, unsigned minor);

}  // namespace perdure::migration
