// Deployments: discovered, registered, moved, forgotten.
#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "engine/admin/authorization.h"
#include "engine/admin/deployment_guard.h"
#include "engine/admin/option_notices.h"
#include "engine/admin/removed_handlers.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/admin/traffic.h"
#include "engine/admin/unread_fields.h"
#include "engine/admin/views.h"
#include "engine/authz/visible.h"
#include "engine/wire/field_names.h"
#include "engine/wire/id_text.h"
#include "engine/wire/packed_revisions.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

using nlohmann::json;
using nlohmann::ordered_json;

constexpr int oldest_version = 2;  // of the API: there registering overwrites, unless told not to
constexpr const char* no_address =
    "missing field `uri`, such as \"http://localhost:9080\", or `arn` for a Lambda function";

std::variant<Reply, wire::DeploymentId> deployment_id(const Call& call) {
  const auto id = wire::deployment_id_from_client(call.parameter());
  if (id) return *id;
  return plain(400, "Invalid URL: Cannot parse `deployment` with value `" + call.parameter() +
                        "`: " + id.error().detail);
}

bool is_header_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
  });
}
bool is_header_value(std::string_view value) {
  return std::ranges::all_of(value, [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); });
}

// Reads optional members; `wrong` names one that is invalid.
struct Members {
  const json& object;
  std::string wrong = {};

  bool has(const char* name) const { return find(name) != nullptr; }
  std::optional<bool> flag(const char* name) {
    const json* found = find(name);
    if (!found) return std::nullopt;
    if (!found->is_boolean()) return wrong_type(name, "true or false", *found);
    return found->get<bool>();
  }
  std::optional<std::string> text(const char* name) {
    const json* found = find(name);
    if (!found) return std::nullopt;
    if (!found->is_string()) return wrong_type(name, "a string", *found);
    return found->get<std::string>();
  }
  std::optional<std::vector<wire::KeyValue>> texts(const char* name) {
    const json* found = find(name);
    if (!found) return std::nullopt;
    if (!found->is_object()) return wrong_type(name, "an object of strings", *found);
    std::vector<wire::KeyValue> pairs;
    for (const auto& [key, value] : found->items()) {
      if (!value.is_string()) return wrong_type(name + ("." + key), "a string", value);
      pairs.push_back({.key = key, .value = value.get<std::string>()});
    }
    return pairs;
  }
  // Of HTTP: lower-case names.
  std::optional<std::vector<wire::KeyValue>> headers(const char* name) {
    auto pairs = texts(name);
    if (!pairs) return pairs;
    for (wire::KeyValue& header : *pairs) {
      if (!is_header_name(header.key))
        wrong = name + (": `" + header.key + "` is not a header name");
      if (!is_header_value(header.value))
        wrong =
            name + ("." + header.key + ": the value must be visible ASCII, without line breaks");
      std::ranges::transform(header.key, header.key.begin(), [](char c) {
        return static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      });
    }
    return pairs;
  }

 private:
  std::nullopt_t wrong_type(const std::string& name, const char* expected, const json& given) {
    wrong = name + ": expected " + expected + ", got a JSON " + given.type_name();
    return std::nullopt;
  }
  const json* find(const char* name) const {
    const auto found = object.find(name);
    return found == object.end() || found->is_null() ? nullptr : &*found;
  }
};

using FieldNames = std::initializer_list<std::string_view>;

// Every field that some request about a deployment has.
constexpr std::array<std::string_view, 12> deployment_fields = {
    "uri",      "use_http_11",    "additional_headers", "metadata", "force",
    "breaking", "dry_run",        "overwrite",          "arn",      "assume_role_arn",
    "auth",     "traffic_percent"};

bool is_listed(FieldNames names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

bool is_given(const json& body, const char* field) {
  return body.contains(field) && asks_for_something(body[field]);
}

// With both fields, beyond_us() refuses the `arn`.
bool names_a_function(const json& body) { return is_given(body, "arn") && !is_given(body, "uri"); }

// A misspelt field in here would send the wrong token, so nothing unknown is ignored.
std::variant<Reply, wire::GoogleIdToken> google_token_in(const json& auth) {
  const auto wrong = [](const std::string& why) {
    return invalid_request_field(
        "auth", why + R"(; expected {"GoogleIdToken": {"audience": "...", )"
                      R"("impersonate_service_account": "..."}}, where both fields are optional)");
  };
  if (!auth.is_object() || auth.size() != 1 ||
      wire::letters_of(auth.begin().key()) != "googleidtoken" || !auth.front().is_object()) {
    return wrong("this kind of authentication is unknown");
  }
  wire::GoogleIdToken token;
  for (const auto& [field, value] : auth.front().items()) {
    if (value.is_null() || value == "") continue;
    const std::string name = wire::letters_of(field);
    if (name != "audience" && name != "impersonateserviceaccount") {
      return wrong("'" + field + "' is not supported");
    }
    if (!value.is_string()) return wrong("'" + field + "' must be a string");
    (name == "audience" ? token.audience : token.impersonate_service_account) =
        value.get<std::string>();
  }
  return token;
}

// Refuses a field that the route has, but not for this kind of deployment or with this value.
MaybeReply beyond_us(const Members& members, FieldNames taken) {
  for (const auto& [field, value] : members.object.items()) {
    if (is_listed(taken, field) || !asks_for_something(value)) continue;
    if (std::ranges::count(deployment_fields, field) == 0) continue;
    std::string list;
    for (const std::string_view name : taken) list.append(list.empty() ? "" : ", ").append(name);
    return invalid_request_field(field, "this request does not apply it; it takes " + list);
  }
  return std::nullopt;
}

// Registering a known URI without `force` changes nothing. Names the fields that differ.
std::string unapplied_fields(const Registration& wanted, const wire::Deployment& existing) {
  const auto differ = [](const std::vector<wire::KeyValue>& given,
                         const std::vector<wire::KeyValue>& stored) {
    return !given.empty() && !std::ranges::equal(given, stored, [](const auto& a, const auto& b) {
      return a.key == b.key && a.value == b.value;
    });
  };
  std::string names;
  if (differ(wanted.additional_headers, existing.additional_headers))
    names += " 'additional_headers'";
  if (differ(wanted.metadata, existing.metadata)) names += " 'metadata'";
  if (wanted.use_http_11 && existing.http != wire::UsedHttp::http1) names += " 'use_http_11'";
  const std::string& role = wanted.cloud.assume_role_arn;
  if (!role.empty() && role != existing.cloud.assume_role_arn) names += " 'assume_role_arn'";
  if (std::optional<wire::GoogleIdToken> token = wanted.cloud.google) {
    const std::optional<wire::GoogleIdToken>& stored = existing.cloud.google;
    if (stored && token->audience.empty()) token->audience = stored->audience;
    if (token != stored) names += " 'auth'";
  }
  if (wanted.traffic_share) names += " 'traffic_percent'";
  return names;
}

std::string already_registered(const Registration& wanted, const wire::Deployment& existing) {
  const std::string unapplied = unapplied_fields(wanted, existing);
  return std::string(wanted.is_lambda ? "This ARN" : "This URI") +
         " is already registered, so nothing has changed: new or changed handlers were not "
         "discovered." +
         (unapplied.empty() ? "" : " Not applied:" + unapplied + ".") +
         " Set 'force' to overwrite the deployment.";
}

// The invoker never lets retry delays shrink.
void note_shrinking_delays(const wire::Deployment& deployment, ordered_json& view) {
  const auto shrinks = [](const auto& one) {
    return one.options.retry_factor_milli.value_or(1000) < 1000;
  };
  for (const wire::Service& service : deployment.services) {
    if (!shrinks(service) && std::ranges::none_of(service.handlers, shrinks)) continue;
    view["info"].push_back({{"message", "A 'retryPolicyExponentiationFactor' of service '" +
                                            service.name + "' is below 1, and is applied as 1."}});
  }
}

void note_ineffective_options(const wire::Deployment& deployment, const Options& options,
                              ordered_json& view) {
  for (const wire::Service& service : deployment.services) {
    for (const std::string& notice : capped_journals(service, options.handler_defaults))
      view["info"].push_back({{"message", notice}});
    for (const std::string& notice : unknown_settings(service))
      view["info"].push_back({{"message", notice}});
  }
}

// Compares the schema before and after a deployment has declared its services.
class RevisionNotices {
 public:
  explicit RevisionNotices(const Call& call) : call_(call) {
    // If this fails, so does the change.
    (void)call.needs.registry.read([this](const wire::Schema& schema) {
      handlers_ = offered_handlers(schema);
      patched_ = patched_options(schema);
      private_ = private_handlers(schema);
    });
  }

  std::vector<std::string> after(const wire::Schema& schema, wire::DeploymentId id) const {
    std::vector<std::string> notices = removed_handler_notices(call_, handlers_, schema);
    for (const wire::Service& revision : schema.find_deployment(id)->services) {
      std::ranges::move(inheritance_notices(schema, revision, patched_),
                        std::back_inserter(notices));
      if (const wire::Service* const service = schema.find_service(revision.name))
        std::ranges::move(exposure_notices(*service, private_), std::back_inserter(notices));
    }
    return notices;
  }

 private:
  const Call& call_;
  std::vector<std::string> handlers_;
  PatchedOptions patched_;
  PrivateHandlers private_;
};

enum class Update : std::uint8_t { none, address, services };

Reply described(const wire::Schema& schema, wire::DeploymentId id, const Options& options,
                Update update = Update::none, const std::vector<std::string>& notices = {}) {
  const wire::Deployment* found = schema.find_deployment(id);
  if (!found) return refused(404, "The requested deployment '" + id.text() + "' does not exist");
  wire::Deployment whole = *found;
  for (wire::Service& revision : whole.services)
    revision = wire::unpacked(schema, revision).value();
  ordered_json view = view_of<ordered_json>(whole, Services::full, options.handler_defaults);
  if (update == Update::address) {
    view["info"].push_back({{"message",
                             "The deployment keeps its registered services, handlers and options. "
                             "Set 'overwrite' to replace them with those that it serves now."}});
  }
  if (update == Update::services) note_ineffective_options(whole, options, view);
  if (update != Update::none) note_shrinking_delays(*found, view);
  for (const std::string& notice : notices) view["info"].push_back({{"message", notice}});
  return json_reply(200, view);
}

Reply updated(const Call& call, wire::DeploymentId id, DeploymentUpdate wanted, Update update) {
  if (const auto allowed = guard_update(call, id, wanted); !allowed)
    return refused(allowed.error());
  const RevisionNotices notices(call);
  const auto schema = call.needs.registry.update(id, std::move(wanted));
  if (!schema) return refused(schema.error());
  return described(
      authz::visible_schema(call.caller(), *schema), id, call.options, update,
      update == Update::services ? notices.after(*schema, id) : std::vector<std::string>());
}

// An update cannot change `metadata` or `auth`, but a client may send back what it has read.
void drop_unchanged_fields(Call& call, wire::DeploymentId id, json& body) {
  if (!body.contains("metadata") && !body.contains("auth")) return;
  const auto schema = call.needs.registry.current();
  const wire::Deployment* stored = schema ? schema->find_deployment(id) : nullptr;
  if (stored == nullptr) return;
  json labels = json::object();
  for (const wire::KeyValue& label : stored->metadata) labels[label.key] = label.value;
  if (body["metadata"] == labels) body.erase("metadata");
  const auto sent = google_token_in(body["auth"]);
  const auto* const token = std::get_if<wire::GoogleIdToken>(&sent);
  if (token != nullptr && *token == stored->cloud.google) body.erase("auth");
}

DeploymentUpdate update_in(Members& members) {
  const bool is_lambda = names_a_function(members.object);
  return {.uri = is_lambda ? std::nullopt : members.text("uri"),
          .use_http_11 = members.flag("use_http_11"),
          .additional_headers = members.headers("additional_headers"),
          .dry_run = members.flag("dry_run").value_or(false),
          .arn = is_lambda ? members.text("arn") : std::nullopt,
          .assume_role_arn = members.text("assume_role_arn")};
}

}  // namespace

MaybeReply list_deployments(Call& call) {
  const auto schema = visible_schema(call);
  if (!schema) return refused(schema.error());
  ordered_json body;
  body["deployments"] = ordered_json::array();
  for (const wire::Deployment& one : schema->deployments) {
    body["deployments"].push_back(
        view_of<ordered_json>(one, Services::revisions, call.options.handler_defaults));
  }
  return json_reply(200, body);
}

MaybeReply create_deployment(Call& call) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  Members members{body};
  const bool is_lambda = names_a_function(body);
  const FieldNames of_http = {"uri",   "use_http_11", "auth",    "additional_headers", "metadata",
                              "force", "breaking",    "dry_run", "traffic_percent"};
  const FieldNames of_lambda = {"arn",      "assume_role_arn", "additional_headers",
                                "metadata", "force",           "breaking",
                                "dry_run",  "traffic_percent"};
  const FieldNames taken = is_lambda ? of_lambda : of_http;
  if (MaybeReply refusal = beyond_us(members, taken)) return refusal;

  const bool is_old = call.api_version == oldest_version;
  const bool force = members.flag("force").value_or(is_old);
  Registration wanted{
      .uri = members.text(is_lambda ? "arn" : "uri").value_or(""),
      .use_http_11 = members.flag("use_http_11").value_or(false),
      .additional_headers =
          members.headers("additional_headers").value_or(std::vector<wire::KeyValue>{}),
      .metadata = members.texts("metadata").value_or(std::vector<wire::KeyValue>{}),
      .force = force,
      .breaking = members.flag("breaking").value_or(false),
      .dry_run = members.flag("dry_run").value_or(false),
      .is_lambda = is_lambda,
      .cloud = {.assume_role_arn = members.text("assume_role_arn").value_or("")}};
  if (!members.wrong.empty()) return wrong_shape(members.wrong);
  if (wanted.uri.empty()) return wrong_shape(no_address);
  if (!is_lambda && members.has("auth")) {
    const auto token = google_token_in(body["auth"]);
    if (const auto* instead = std::get_if<Reply>(&token)) return *instead;
    wanted.cloud.google = std::get<wire::GoogleIdToken>(token);
  }
  if (members.has("traffic_percent")) {
    const auto share = share_in(body["traffic_percent"]);
    if (!share) return invalid_request_field("traffic_percent", share.error().message);
    wanted.traffic_share = *share;
  }

  if (const auto allowed = guard_registration(call, wanted); !allowed)
    return refused(allowed.error());
  const RevisionNotices notices(call);
  const auto registered = call.needs.registry.add(wanted);
  if (!registered) return refused(registered.error());
  if (is_old && !registered->created && !force) {
    return refused(409,
                   "Conflict: deployment " + registered->deployment.text() + " already exists");
  }
  ordered_json view = view_of<ordered_json>(*registered, call.options.handler_defaults);
  const wire::Deployment& stored = *registered->schema.find_deployment(registered->deployment);
  if (!registered->created && !force) {
    view["info"].push_back({{"message", already_registered(wanted, stored)}});
  }
  note_shrinking_delays(stored, view);
  note_ineffective_options(stored, call.options, view);
  if (registered->created || force) {
    for (const std::string& notice : notices.after(registered->schema, stored.id))
      view["info"].push_back({{"message", notice}});
  }
  Reply reply = json_reply(registered->created || is_old ? 201 : 200, view);
  reply.response.headers.push_back(
      {.name = "location", .value = "deployments/" + registered->deployment.text()});
  return reply;
}

MaybeReply get_deployment(Call& call) {
  const auto id = deployment_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto schema = visible_schema(call);
  if (!schema) return refused(schema.error());
  return described(*schema, std::get<wire::DeploymentId>(id), call.options);
}

MaybeReply update_deployment(Call& call) {
  const auto id = deployment_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  json body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  drop_unchanged_fields(call, std::get<wire::DeploymentId>(id), body);
  Members members{body};
  const FieldNames taken = {names_a_function(body) ? "arn" : "uri",
                            "use_http_11",
                            "assume_role_arn",
                            "additional_headers",
                            "overwrite",
                            "dry_run"};
  if (MaybeReply refusal = beyond_us(members, taken)) return refusal;
  DeploymentUpdate wanted = update_in(members);
  wanted.overwrite = members.flag("overwrite").value_or(false);
  if (!members.wrong.empty()) return wrong_shape(members.wrong);
  const Update update = wanted.overwrite ? Update::services : Update::address;
  return updated(call, std::get<wire::DeploymentId>(id), std::move(wanted), update);
}

MaybeReply replace_deployment(Call& call) {
  if (call.api_version != 2) return refused(405, "PUT deployment is deprecated, use PATCH instead");
  const auto id = deployment_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  json body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  drop_unchanged_fields(call, std::get<wire::DeploymentId>(id), body);
  Members members{body};
  // A replacement always overwrites, which is what `force` and `overwrite` ask for.
  const FieldNames taken = {names_a_function(body) ? "arn" : "uri",
                            "use_http_11",
                            "assume_role_arn",
                            "additional_headers",
                            "dry_run",
                            "force",
                            "overwrite"};
  if (MaybeReply refusal = beyond_us(members, taken)) return refusal;
  DeploymentUpdate wanted = update_in(members);
  wanted.overwrite = true;
  for (const char* flag : {"force", "overwrite"}) members.flag(flag);  // Only their types count.
  if (!members.wrong.empty()) return wrong_shape(members.wrong);
  if (!wanted.uri && !wanted.arn) return wrong_shape(no_address);
  return updated(call, std::get<wire::DeploymentId>(id), std::move(wanted), Update::services);
}

MaybeReply delete_deployment(Call& call) {
  const auto id = deployment_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const auto force = wire::boolean_value(query_parameter(call.query, "force").value_or("false"));
  if (!force) {
    return plain(
        400,
        "Failed to deserialize query string: force: provided string was not `true` or `false`");
  }
  // Removing one that nobody needs any more, safely, is not offered by the reference either.
  if (!*force) {
    return refused(
        501, "Graceful deletion is not supported; add ?force=true, or use POST /deployments/prune");
  }
  const auto removed = call.needs.registry.remove(std::get<wire::DeploymentId>(id));
  if (!removed) return refused(removed.error());
  return empty(202);
}

}  // namespace perdure::admin
