// One operation on many invocations or deployments.  A failure of one item does not stop the rest.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/admin/authorization.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/authz/visible.h"
#include "engine/io/fibers.h"
#include "engine/wire/id_text.h"

namespace perdure::admin {
namespace {

using nlohmann::json;
using nlohmann::ordered_json;

constexpr std::size_t batch_items_max = 1000;
constexpr std::size_t batch_fibers_max = 64;

// The ids in the array `name`.  Error: invalid, with the place.
template <class Id>
Result<std::vector<Id>> ids_in(const json& body, const std::string& name,
                               Result<Id> (*parse)(std::string_view)) {
  const auto list = body.find(name);
  if (list == body.end()) return fail(Code::invalid, "missing field `" + name + "`");
  if (!list->is_array()) return fail(Code::invalid, name + ": expected an array of ids");
  std::vector<Id> ids;
  for (const json& item : *list) {
    const Result<Id> id = item.is_string() ? parse(item.get_ref<const std::string&>())
                                           : Result<Id>(fail(Code::invalid, "expected a string"));
    if (!id) {
      return fail(Code::invalid,
                  name + "[" + std::to_string(ids.size()) + "]: " + id.error().detail);
    }
    ids.push_back(*id);
  }
  return ids;
}

Reply batch_too_large(std::size_t items) {
  return refused(400, "Batch size " + std::to_string(items) + " exceeds maximum allowed size of " +
                          std::to_string(batch_items_max));
}

// The member "deployment" as the query string of the route for one invocation.
Result<std::string> deployment_query(const json& body) {
  const auto given = body.find("deployment");
  if (given == body.end() || given->is_null()) return std::string();
  if (!given->is_string()) return fail(Code::invalid, "expected keep, latest or a deployment id");
  std::string text = given->get<std::string>();
  const Result<wire::DeploymentId> id = wire::deployment_id_from_client(text);
  if (id) return "deployment=" + id->text();
  for (char& letter : text) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  if (text != "keep" && text != "latest") return std::unexpected(id.error());
  return "deployment=" + text;
}

// The message of a refusal, worded as Restate words it in a batch.
std::string batch_error(const std::string& id, const Reply& reply) {
  if (reply.response.status == 404) return "Invocation '" + id + "' not found";
  const json body = json::parse(reply.body, nullptr, false);
  std::string message = body.is_object() ? body.value("message", reply.body) : reply.body;
  if (message.starts_with("The invocation")) {
    message.replace(0, std::string_view("The i").size(), "I");
  }
  if (message.ends_with('.')) message.pop_back();
  return message;
}

Reply batch_reply(const std::vector<wire::InvocationId>& ids, const std::vector<Reply>& replies) {
  ordered_json out{{"succeeded", ordered_json::array()}, {"failed", ordered_json::array()}};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const std::string id = ids[i].text();
    const Reply& reply = replies[i];
    if (reply.response.status >= 300) {
      out["failed"].push_back({{"invocation_id", id}, {"error", batch_error(id, reply)}});
    } else if (reply.body.empty()) {
      out["succeeded"].push_back(id);
    } else {  // a restart names the new invocation
      ordered_json restarted{{"old_invocation_id", id}};
      restarted.update(ordered_json::parse(reply.body));
      out["succeeded"].push_back(std::move(restarted));
    }
  }
  return json_reply(200, out);
}

// Calls the route `one` for each invocation, several at a time.
MaybeReply run_batch(Call& call, MaybeReply (*one)(Call&)) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  const auto ids = ids_in(body, "invocation_ids", wire::invocation_id_from_client);
  if (!ids) return wrong_shape(ids.error().detail);
  if (ids->size() > batch_items_max) return batch_too_large(ids->size());
  const Result<std::string> query = deployment_query(body);
  if (!query) {
    return refused(400,
                   "The request field 'deployment' is invalid. Reason: " + query.error().detail);
  }

  // An unavailable partition holds each of its items for long, so the batch has a deadline too.
  const Instant start_by = call.deadline();
  std::vector<Reply> replies(ids->size(), refused(503, "not attempted: the batch took too long"));
  std::size_t next = 0;
  const auto work = [&] {
    while (next < ids->size() && call.needs.fibers.now() < start_by) {
      const std::size_t item = next++;
      Call single{.needs = call.needs,
                  .options = call.options,
                  .request = call.request,
                  .parameters = {(*ids)[item].text()},
                  .query = *query};
      if (const auto allowed = authorize(single, {authz::Right::operate, Subject::invocation});
          !allowed) {
        replies[item] = refused(allowed.error());
      } else if (MaybeReply reply = one(single)) {
        replies[item] = std::move(*reply);
      }
    }
  };
  io::Group workers(call.needs.fibers);
  for (std::size_t i = 0; i < std::min(ids->size(), batch_fibers_max); ++i) {
    workers.start("admin.batch", work, io::Stack::large);
  }
  workers.join();
  return batch_reply(*ids, replies);
}

// Leaves out the deployments that the caller cannot see, and refuses one that it may only see.
OrRefused<std::vector<wire::DeploymentId>> removable_among(const Call& call,
                                                           std::vector<wire::DeploymentId> ids) {
  if (call.caller().may_all(authz::Right::deploy)) return ids;
  TRY(schema, call.needs.registry.current());
  std::erase_if(ids, [&](wire::DeploymentId id) {
    const wire::Deployment* const deployment = schema.find_deployment(id);
    return deployment == nullptr || !authz::is_visible(call.caller(), *deployment);
  });
  for (const wire::DeploymentId id : ids)
    TRY_VOID(require(call.caller(), authz::Right::deploy, *schema.find_deployment(id)));
  return ids;
}

}  // namespace

MaybeReply cancel_batch(Call& call) { return run_batch(call, cancel_invocation); }
MaybeReply kill_batch(Call& call) { return run_batch(call, kill_invocation); }
MaybeReply pause_batch(Call& call) { return run_batch(call, pause_invocation); }
MaybeReply resume_batch(Call& call) { return run_batch(call, resume_invocation); }
MaybeReply purge_batch(Call& call) { return run_batch(call, purge_invocation); }
MaybeReply purge_journal_batch(Call& call) { return run_batch(call, purge_journal); }
MaybeReply restart_batch(Call& call) { return run_batch(call, restart_invocation); }

OrRefused<std::vector<wire::DeploymentId>> Registry::remove_all(
    const std::vector<wire::DeploymentId>& ids) {
  std::vector<wire::DeploymentId> removed;
  for (const wire::DeploymentId id : ids) {
    const auto changed = remove(id);
    if (changed) removed.push_back(id);
    if (!changed && changed.error().status != 404) return std::unexpected(changed.error());
  }
  return removed;
}

MaybeReply delete_deployments(Call& call) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  auto ids = ids_in(body, "deployment_ids", wire::deployment_id_from_client);
  if (!ids) return refused(400, "Invalid request body: " + ids.error().detail);
  if (ids->size() > batch_items_max) return batch_too_large(ids->size());
  const auto force = body.find("force");
  const bool has_force = force != body.end() && !force->is_null();
  if (has_force && !force->is_boolean()) {
    return refused(400, "Invalid request body: force: expected a boolean");
  }
  if (!ids->empty() && !(has_force && force->get<bool>())) {
    return refused(501, R"(Graceful deletion is not supported; add "force": true to the body)");
  }
  std::set<wire::DeploymentId> seen;
  std::erase_if(*ids, [&seen](wire::DeploymentId id) { return !seen.insert(id).second; });

  const auto removable = removable_among(call, *ids);
  if (!removable) return refused(removable.error());
  const auto removed = call.needs.registry.remove_all(*removable);
  if (!removed) return refused(removed.error());
  ordered_json out{{"succeeded", ordered_json::array()}, {"failed", ordered_json::array()}};
  for (const wire::DeploymentId id : *ids) {
    if (std::ranges::find(*removed, id) != removed->end()) {
      out["succeeded"].push_back(id.text());
      continue;
    }
    out["failed"].push_back(
        {{"deployment_id", id.text()},
         {"reason", "not_found"},
         {"error", "The requested deployment '" + id.text() + "' does not exist"}});
  }
  return json_reply(200, out);
}

}  // namespace perdure::admin
