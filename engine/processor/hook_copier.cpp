#include "engine/processor/hook_copier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/processor/gather.h"
#include "engine/processor/hooks.h"
#include "engine/tables/hooks.h"
#include "engine/tables/scan.h"
#include "engine/wire/new_invocation.h"

namespace perdure::processor {
namespace {

constexpr Duration copier_retry_pause = std::chrono::milliseconds(20);
constexpr Duration copier_paused_poll = std::chrono::milliseconds(100);
constexpr Duration copier_schema_timeout = std::chrono::seconds(5);
constexpr std::size_t deadlines_per_record = 256;

// A hook whose handler has been removed keeps its target, which an older deployment may still run.
wire::SetHooks hooks_to_copy(Handlers& handlers) {
  const wire::Schema& schema = *handlers.schema();
  const wire::EffectiveOptions* own = handlers.handler_defaults();
  const wire::EffectiveOptions defaults = own != nullptr ? *own : wire::EffectiveOptions();
  wire::SetHooks command{.hooks = schema.hooks, .schema_version = schema.version};
  for (wire::Hook& hook : command.hooks) {
    hook.retention = wire::retention_of(defaults, hook.target.handler_type, /*idempotent=*/false);
    const wire::Service* service = schema.find_service(hook.target.service);
    if (service == nullptr || service->type != hook.target.service_type) continue;
    if (const wire::Handler* handler = wire::find_handler(*service, hook.target.handler)) {
      hook.target.handler_type = handler->type;
      hook.retention = wire::retention_of(*service, *handler, defaults, /*idempotent=*/false);
    }
  }
  return command;
}

Result<void> propose_and_wait(Proposer& proposer, wire::CommandBody command) {
  std::vector<wire::Command> commands;
  commands.push_back({.body = std::move(command)});
  TRY(lsn, proposer.propose(std::move(commands)));
  return proposer.wait_applied(lsn);
}

// A later schema is copied at once. Any other may be out of date, or may be that of a restored
// cluster, whose versions begin again.
Result<void> copy_hooks(HookCopier& copier) {
  wire::SetHooks command = hooks_to_copy(copier.handlers);
  if (digest_of(command.hooks) != copier.digest && command.schema_version <= copier.version) {
    Result<void> current =
        copier.handlers.catch_up_schema(copier.fibers.now() + copier_schema_timeout);
    if (!current && current.error().code == Code::cancelled) return current;
    if (!current) return fail(Code::retry_later, current.error().detail);
    command = hooks_to_copy(copier.handlers);
  }
  const std::uint64_t digest = digest_of(command.hooks), version = command.schema_version;
  if (digest == copier.digest) return {};
  TRY_VOID(propose_and_wait(copier.proposer, std::move(command)));
  copier.digest = digest;
  copier.version = version;
  copier.may_search = true;
  return {};
}

Result<void> search_next_rows(HookCopier& copier) {
  TRY(bytes, copier.store.read(tables::hooks_key()));
  TRY(row, wire::decode<tables::HooksRow>(bytes.value_or("")));
  copier.may_search = !row.search_at.empty();
  if (!copier.may_search) return {};
  TRY(scan, copier.store.scan(row.search_at, tables::all_of(tables::Kind::live).to));
  TRY(rows, scan->next(copier.scan_bytes));
  scan.reset();
  wire::WatchDeadlines command{.from = row.search_at};
  for (const auto& [key, value] : rows) {
    if (command.ids.size() == deadlines_per_record) break;
    TRY(live, wire::decode<Glance>(value));
    const auto is_watching = [&target = live.target](const wire::Hook& hook) {
      return hook.reports(wire::HookEvent::overdue) && hook.watches(target.service, target.handler);
    };
    if (std::ranges::any_of(row.hooks, is_watching)) command.ids.push_back(tables::id_in_live(key));
    command.to = key + '\0';
  }
  return propose_and_wait(copier.proposer, std::move(command));
}

}  // namespace

Result<void> HookCopier::run() {
  while (const wire::Schema* schema = handlers.schema()) {
    const std::uint64_t seen = schema->version;
    const Instant began = fibers.now();
    const bool is_paused = proposer.is_cluster_paused();
    Result<void> done = copy_hooks(*this);
    if (done && may_search && !is_paused) done = search_next_rows(*this);
    if (!done && done.error().code != Code::retry_later) return done;
    // The search takes at most half of the time.
    Instant until = may_search ? fibers.now() + (fibers.now() - began) : io::never;
    if (may_search && is_paused) until += copier_paused_poll;
    if (!done) until = fibers.now() + copier_retry_pause;
    const Result<void> changed = handlers.wait_for_schema(seen + 1, until);
    if (!changed && changed.error().code != Code::timed_out) return changed;
  }
  return {};
}

}  // namespace perdure::processor
