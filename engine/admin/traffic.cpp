#include "engine/admin/traffic.h"

#include <cmath>
#include <nlohmann/json.hpp>
#include <string>

#include "engine/admin/authorization.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/wire/id_text.h"
#include "engine/wire/traffic_split.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

using nlohmann::json;
using nlohmann::ordered_json;

OrRefused<wire::DeploymentId> deployment_to_split(const Call& call) {
  const auto id = wire::deployment_id_from_client(call.parameter());
  if (id) return *id;
  return std::unexpected(
      Refused{.status = 400,
              .message = "invalid deployment id '" + call.parameter() + "': " + id.error().detail});
}

Reply traffic_reply(const OrRefused<wire::Schema>& schema, wire::DeploymentId id) {
  if (!schema) return refused(schema.error());
  const wire::Deployment* deployment = schema->find_deployment(id);
  if (deployment == nullptr) {
    return refused(404, "The requested deployment '" + id.text() + "' does not exist");
  }
  ordered_json view = {{"deployment_id", id.text()}, {"services", ordered_json::array()}};
  for (const wire::Service& revision : deployment->services) {
    const wire::Service* service = schema->find_service(revision.name);
    if (service == nullptr) continue;
    view["services"].push_back({{"name", revision.name},
                                {"revision", revision.revision},
                                {"role", wire::role_of(*service, revision)},
                                {"percent", wire::percent_of(wire::share_of(*service, id))}});
  }
  return json_reply(200, view);
}

// Returns something other than a number if the text is none.
json number_in_percentage(const std::string& text) {
  std::string_view bare = wire::bare_value(text);
  if (bare.ends_with('%')) bare.remove_suffix(1);
  return json::parse(bare, nullptr, /*allow_exceptions=*/false);
}

}  // namespace

template <class Json>
OrRefused<std::uint32_t> share_in(const Json& value) {
  constexpr double share_per_percent = wire::whole_share / 100.0;
  constexpr double rounding_error_max = 1e-6;
  const json parsed =
      value.is_string() ? number_in_percentage(value.template get<std::string>()) : json();
  const json& number = value.is_string() ? parsed : value;
  const double share = number.is_number() ? number.template get<double>() * share_per_percent : -1;
  if (share >= 0 && share <= wire::whole_share &&
      std::abs(share - std::round(share)) < rounding_error_max) {
    return static_cast<std::uint32_t>(std::lround(share));
  }
  const std::string given = value.is_primitive() ? value.dump() : value.type_name();
  return std::unexpected(Refused{
      .status = 400,
      .message = "the percentage must be a number from 0 to 100 in steps of 0.01, not " + given});
}

template OrRefused<std::uint32_t> share_in(const json& value);

MaybeReply get_traffic(Call& call) {
  const auto id = deployment_to_split(call);
  if (!id) return refused(id.error());
  return traffic_reply(visible_schema(call), *id);
}

MaybeReply set_traffic(Call& call) {
  const auto id = deployment_to_split(call);
  if (!id) return refused(id.error());
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  // A registration has the longer name.
  const auto percent = body.find(body.contains("percent") ? "percent" : "traffic_percent");
  if (percent == body.end()) return wrong_shape("missing field `percent`");
  for (const auto& member : body.items()) {
    if (member.key() != percent.key())
      return wrong_shape("unknown field `" + member.key() + "`, expected only `percent`");
  }
  const auto share = share_in(*percent);
  if (!share) return refused(share.error());
  const auto edit = [&](wire::Schema& schema) { return wire::set_share(schema, *id, *share); };
  return traffic_reply(edit_schema(call, "a traffic split", edit), *id);
}

MaybeReply roll_back_deployment(Call& call) {
  const auto id = deployment_to_split(call);
  if (!id) return refused(id.error());
  const auto edit = [&](wire::Schema& schema) { return wire::roll_back(schema, *id); };
  return traffic_reply(edit_schema(call, "a rollback", edit), *id);
}

}  // namespace perdure::admin
