#include "engine/admin/repeated_work.h"

#include "engine/admin/requests.h"

namespace perdure::admin {

Result<std::string> why_superseded(const Call& call, const wire::InvocationId& id,
                                   const Look& look) {
  constexpr int ancestors_max = 16;
  if (look.repair && look.repair->restarted_as)
    return "it was restarted as " + look.repair->restarted_as->text() + ".";
  wire::InvocationId child = id;
  std::optional<wire::InvocationId> parent = look.restarted_from;
  for (int ancestors = 0; parent && ancestors < ancestors_max; ++ancestors) {
    const Result<Look> original = read_stage(call, *parent);
    if (!original && original.error().code == Code::not_found) break;
    if (!original) return std::unexpected(original.error());
    if (const auto latest = original->repair.value_or(wire::Repair()).restarted_as;
        latest && *latest != child)
      return "its original was restarted again, as " + latest->text() + ".";
    child = *parent;
    parent = original->restarted_from;
  }
  return std::string();
}

Result<std::string> why_restart_repeats_work(const Call& call, const wire::InvocationId& id,
                                             const Look& look) {
  TRY(superseded, why_superseded(call, id, look));
  if (!superseded.empty() || !look.invoked_by || !look.repair || !look.repair->is_consumed)
    return std::move(superseded);
  const Result<Look> caller = read_stage(call, *look.invoked_by);
  if (!caller && caller.error().code != Code::not_found) return std::unexpected(caller.error());
  if (!caller || !caller->repair) return std::string();
  return "its caller " + look.invoked_by->text() +
         " failed too, and a repair of the caller calls it again.";
}

}  // namespace perdure::admin
