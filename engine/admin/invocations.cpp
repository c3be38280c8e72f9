// Invocations: stopped, resumed and forgotten by hand.
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/admin/actions.h"
#include "engine/admin/invocation_request.h"
#include "engine/admin/repeated_work.h"
#include "engine/admin/requests.h"
#include "engine/admin/restart.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/admin/verbs.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/wire/id_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

MaybeReply carry_out(Call& call, const wire::InvocationId& id, Verb verb,
                     std::optional<wire::DeploymentId> move_to = std::nullopt) {
  const Result<Look> look = read_stage(call, id);
  if (!look && look.error().code == Code::not_found) {
    return unknown_invocation(id);
  }
  if (!look) return unavailable(look.error());
  Verdict verdict = decide(verb, id, *look, move_to);
  if (!verdict.message.empty()) return refused(verdict.status, verdict.message);
  if (verdict.command) {
    const Result<void> submitted = submit(call, id.partition_key, std::move(*verdict.command));
    if (!submitted) return unavailable(submitted.error());
  }
  return with_warning(empty(verdict.status), verdict.warning);
}

MaybeReply carry_out(Call& call, Verb verb) {
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  return carry_out(call, std::get<wire::InvocationId>(id), verb);
}

// Those that have not completed are told so.
std::optional<Refused> too_early_to_restart(const wire::InvocationId& id, Stage stage) {
  const std::string whom = "The invocation '" + id.text() + "' ";
  switch (stage) {
    case Stage::scheduled:
    case Stage::inboxed:
      return Refused{.status = 425,
                     .message = whom + "cannot be restarted because it's not running yet."};
    case Stage::running:
    case Stage::suspended:
    case Stage::paused: return Refused{.status = 409, .message = whom + "is still running."};
    case Stage::completed: break;
  }
  return std::nullopt;
}

Reply restarted_reply(const wire::InvocationId& id) {
  return json_reply(200, nlohmann::ordered_json{{"new_invocation_id", id.text()}});
}

// Entries are counted from 0, the input; without a word it is only that.
std::variant<Reply, std::uint64_t> last_entry_taken(const Call& call) {
  const auto said = query_parameter(call.query, "from");
  if (!said || wire::keyword_of(*said) == "start") return std::uint64_t{0};
  const Result<std::uint64_t> from = wire::integer_value(*said);
  if (from ? !std::in_range<std::uint32_t>(*from) : from.error().detail.ends_with("too large")) {
    return plain(400,
                 "Failed to deserialize query string: from: number too large to fit in target "
                 "type");
  }
  if (!from) {
    return plain(400, "Failed to deserialize query string: from: invalid digit found in string");
  }
  return *from;
}

}  // namespace

MaybeReply cancel_invocation(Call& call) { return carry_out(call, Verb::cancel); }
MaybeReply kill_invocation(Call& call) { return carry_out(call, Verb::kill); }
MaybeReply pause_invocation(Call& call) { return carry_out(call, Verb::pause); }
MaybeReply purge_invocation(Call& call) { return carry_out(call, Verb::purge); }
MaybeReply purge_journal(Call& call) { return carry_out(call, Verb::purge_journal); }

MaybeReply resume_invocation(Call& call) {
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto where = destination(call, {});
  if (const auto* instead = std::get_if<Reply>(&where)) return *instead;
  const wire::InvocationId& invocation = std::get<wire::InvocationId>(id);
  const Destination& to = std::get<Destination>(where);
  if (!to.newest && !to.given) return carry_out(call, invocation, Verb::resume);

  const Result<Look> look = read_stage(call, invocation);
  if (!look && look.error().code == Code::not_found) {
    return unknown_invocation(invocation);
  }
  if (!look) return unavailable(look.error());
  const bool goes_there_anyway = to.newest && !look->pinned && look->stage != Stage::running;
  if (goes_there_anyway) return carry_out(call, invocation, Verb::resume);
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Deployment* found = deployment_at(call, to, *schema, look->service);
  const std::optional<wire::DeploymentId> move_to = found ? found->id : to.given;
  const Verdict allowed = decide(Verb::resume, invocation, *look, move_to);
  if (!allowed.message.empty()) return refused(allowed.status, allowed.message);
  if (!found) {
    return refused(400,
                   "The given deployment was not found when trying to resume the invocation '" +
                       invocation.text() + "'.");
  }
  if (MaybeReply refusal = unless_it_serves(*found, look->service)) return refusal;
  const bool speaks =
      look->protocol_version == 0 || (found->min_protocol_version <= look->protocol_version &&
                                      look->protocol_version <= found->max_protocol_version);
  if (!speaks) {
    return refused(400, "The deployment '" + found->id.text() +
                            "' does not support the protocol version " +
                            std::to_string(look->protocol_version) + " of the invocation '" +
                            invocation.text() + "'.");
  }
  return carry_out(call, invocation, Verb::resume, move_to);
}

MaybeReply restart_invocation(Call& call) {
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto from = last_entry_taken(call);
  if (const auto* instead = std::get_if<Reply>(&from)) return *instead;
  const auto where = destination(call, {.newest = true});
  if (const auto* instead = std::get_if<Reply>(&where)) return *instead;
  const wire::InvocationId& old = std::get<wire::InvocationId>(id);
  const Destination& to = std::get<Destination>(where);

  const Result<Look> look = read_stage(call, old);
  if (!look && look.error().code == Code::not_found) return unknown_invocation(old);
  if (!look) return unavailable(look.error());
  if (const auto early = too_early_to_restart(old, look->stage)) return refused(*early);
  // A job runs each piece of work once. An operator who names one invocation is only warned.
  const bool is_only_restart = call.fixed != nullptr && call.needs.uses(wire::repairs);
  const auto is_own = [&](const Look& now) {
    return now.repair && now.repair->restarted_as &&
           now.repair->restarted_as->uuid.low == call.fixed->id.low;
  };
  if (is_only_restart && is_own(*look)) return restarted_reply(look->repair->restarted_as.value());
  const Result<std::string> repeated = why_restart_repeats_work(call, old, *look);
  if (!repeated && is_only_restart) return unavailable(repeated.error());
  if (is_only_restart && !repeated->empty())
    return refused(409, "The invocation '" + old.text() + "' is not restarted: " + *repeated);
  const auto too_long = [&old](const Error& why) {
    return refused(413, "The journal of the invocation '" + old.text() +
                            "' is too long to be copied: " + why.detail);
  };
  Result<Past> past = read_past(call, old, std::get<std::uint64_t>(from));
  if (!past && past.error().code == Code::not_found) return unknown_invocation(old);
  if (!past && past.error().code == Code::invalid) return too_long(past.error());
  if (!past) return unavailable(past.error());
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());

  io::Random& random = call.needs.random;
  const std::uint64_t low = random.draw("admin.restart");
  wire::Uuid drawn = wire::ulid(call.needs.clock.wall(), random.draw("admin.restart"), low);
  if (call.fixed != nullptr) drawn.low = call.fixed->id.low;
  const bool elsewhere = to.newest || to.given;
  const Restart wanted{
      .id = old,
      .from = std::get<std::uint64_t>(from),
      .on = elsewhere ? deployment_at(call, to, *schema, past->target.service) : nullptr,
      .on_given = elsewhere,
      .as = {.partition_key = old.partition_key, .uuid = drawn},
      .random_seed = random.draw("admin.restart")};
  if (wanted.on != nullptr) {
    if (MaybeReply refusal = unless_it_serves(*wanted.on, past->target.service)) return refusal;
  }
  auto made = restarted(wanted, std::move(*past));
  if (const auto* why = std::get_if<Refused>(&made)) return refused(*why);
  std::get<wire::Invoke>(made).is_only_restart = is_only_restart;
  wire::Command command;
  command.body = std::move(std::get<wire::Invoke>(made));
  const Result<void> submitted = submit(call, old.partition_key, std::move(command));
  if (!submitted && submitted.error().code == Code::invalid) {  // the log takes no such record
    return too_long(submitted.error());
  }
  if (!submitted) return unavailable(submitted.error());
  if (is_only_restart && !call.is_dry_run) {
    const Result<Look> after = read_stage(call, old);
    if (!after && after.error().code != Code::not_found) return unavailable(after.error());
    if (after && !is_own(*after))
      return refused(409,
                     "The invocation '" + old.text() + "' was restarted or retried meanwhile.");
  }
  const std::string warning = repeated.value_or("");
  return with_warning(restarted_reply(wanted.as),
                      warning.empty() ? "" : "This may run its work twice: " + warning);
}

// Fire and forget: what it finds or not, the answer is 202.
MaybeReply delete_invocation(Call& call) {
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const wire::InvocationId& invocation = std::get<wire::InvocationId>(id);
  const std::string mode = query_parameter(call.query, "mode").value_or("Cancel");
  wire::Command command;
  if (mode == "Cancel" || mode == "cancel") {
    command.body = wire::Cancel{.id = invocation};
  } else if (mode == "Kill" || mode == "kill") {
    command.body = wire::Kill{.id = invocation};
  } else if (mode == "Purge" || mode == "purge") {
    command.body = wire::Purge{.ids = {invocation}};
  } else {
    return plain(400,
                 "Failed to deserialize query string: mode: unknown variant `" + mode +
                     "`, expected one of `Cancel`, `cancel`, `Kill`, `kill`, `Purge`, `purge`");
  }
  const Result<void> submitted = submit(call, invocation.partition_key, std::move(command));
  if (!submitted) return unavailable(submitted.error());
  return empty(202);
}

}  // namespace perdure::admin
