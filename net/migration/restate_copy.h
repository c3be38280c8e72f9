// A local copy of Restate's invocations. Each of Restate's tables is read once, in any order, and
// scratch tables sort the rows by invocation. Neither side needs memory for a sort or a join.
// All calls park.
#pragma once

#include <functional>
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
  static constexpr auto fields =
      wire::list(wire::field(1, "item", &CopiedInvocation::item),
                 wire::field(2, "has_status", &CopiedInvocation::has_status),
                 wire::field(3, "is_admitted", &CopiedInvocation::is_admitted),
                 wire::field(4, "has_unique_seed", &CopiedInvocation::has_unique_seed),
                 wire::field(5, "has_unreadable_entry", &CopiedInvocation::has_unreadable_entry),
                 wire::field(6, "order", &CopiedInvocation::order));
};

class RestateCopy {
 public:
  using Visit = std::function<Result<void>(CopiedInvocation&)>;

  // Precondition: `scratch` has one partition.
  explicit RestateCopy(ScratchTables& scratch) : scratch_(scratch) {}

  // `sink` gets omissions. Throws as restate_values.h says.
  Result<void> fill(const ServerClient& admin, const wire::Schema& schema, bool has_unique_seeds,
                    const Sink& sink);

  Result<CopiedInvocation> find(const wire::InvocationId& id);
  Result<void> each(const Visit& visit);  // by id
  Result<void> each_unfinished(const Visit& visit);

  Result<void> add_waiter(const wire::InvocationId& awaited, const wire::Waiter& waiter);

 private:
  Result<void> add(std::string_view suffix, const CopiedInvocation& part);
  Result<void> add_entry(const nlohmann::json& row);
  Result<void> add_event(const nlohmann::json& row);
  Result<void> add_order(const nlohmann::json& row);

  ScratchTables& scratch_;
};

// Whether a version such as "1.8.1" is 1.`minor` or later.
bool is_at_least_1(std::string_view version, unsigned minor);

}  // namespace perdure::migration
