#include "engine/wire/service_patch.h"

#include <string>

#include "engine/wire/failure_retention.h"

namespace perdure::wire {
namespace {

using PatchedSpan = std::optional<std::chrono::milliseconds>;

template <class Visit>
void for_each_patched_span(const Visit& visit) {
  visit("idempotency_retention", &ServicePatch::idempotency_retention,
        &HandlerOptions::idempotency_retention);
  visit("workflow_completion_retention", &ServicePatch::workflow_completion_retention,
        &HandlerOptions::workflow_completion_retention);
  visit("journal_retention", &ServicePatch::journal_retention, &HandlerOptions::journal_retention);
  visit("inactivity_timeout", &ServicePatch::inactivity_timeout,
        &HandlerOptions::inactivity_timeout);
  visit("abort_timeout", &ServicePatch::abort_timeout, &HandlerOptions::abort_timeout);
}

}  // namespace

void patch_options(Service& revision, const ServicePatch& patch) {
  const auto note = [&](const char* name, bool is_kept_by_default) {
    std::erase(revision.patched, name);
    if (patch.is_recorded && !patch.keep.value_or(is_kept_by_default))
      revision.patched.emplace_back(name);
  };
  for_each_patched_span([&](const char* name, auto patched, auto option) {
    if (!(patch.*patched)) return;
    revision.options.*option = patch.*patched;
    note(name, /*is_kept_by_default=*/false);
  });
  if (patch.failure_retention) {
    set_failure_retention(revision, *patch.failure_retention);
    note("failure_retention", /*is_kept_by_default=*/true);
  }
  if (patch.is_public) revision.options.ingress_private = !*patch.is_public;
}

void record_kept_options(Service& service, const ServicePatch& patch) {
  if (!patch.is_recorded) return;
  KeptPatch kept = service.kept.value_or(KeptPatch());
  for_each_patched_span([&](const char* /*name*/, auto patched, auto option) {
    if (patch.*patched) kept.options.*option = patch.keep == true ? patch.*patched : PatchedSpan();
  });
  if (patch.failure_retention)
    kept.failure_retention = patch.keep != false ? patch.failure_retention : PatchedSpan();
  if (patch.is_public) kept.options.ingress_private.reset();
  if (patch.is_public && patch.keep.value_or(!*patch.is_public))
    kept.options.ingress_private = !*patch.is_public;
  service.kept.reset();
  if (encode(kept) != encode(KeptPatch())) service.kept = std::move(kept);
}

void inherit_options(Service& revision, const Service& current) {
  HandlerOptions& options = revision.options;
  if (current.options.ingress_private == true && !options.ingress_private)
    options.ingress_private = true;
  if (!current.kept) return;
  const KeptPatch& kept = *current.kept;
  for_each_patched_span([&](const char* /*name*/, auto /*patched*/, auto option) {
    if (kept.options.*option) options.*option = kept.options.*option;
  });
  if (kept.options.ingress_private) options.ingress_private = kept.options.ingress_private;
  if (kept.failure_retention) set_failure_retention(revision, *kept.failure_retention);
}

}  // namespace perdure::wire
