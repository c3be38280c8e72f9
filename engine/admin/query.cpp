// POST /query: SQL, for the command line and whoever wants to know.
#include <nlohmann/json.hpp>

#include "engine/admin/text.h"
#include "engine/io/fibers.h"
#include "engine/io/media_type.h"

namespace perdure::admin {
namespace {

int status_of(Code code) {
  switch (code) {
    case Code::invalid: return 400;
    case Code::retry_later: return 429;
    case Code::full: return 413;
    case Code::retry_elsewhere:
    case Code::timed_out: return 503;
    default: return 500;
  }
}

Reply why_not(const Error& error) {
  Reply reply =
      json_reply(status_of(error.code), nlohmann::ordered_json{{"message", error.detail}});
  if (error.code == Code::retry_later) {
    reply.response.headers.push_back({.name = "retry-after", .value = "1"});
  }
  return reply;
}

}  // namespace

MaybeReply run_query(Call& call) {
  const auto body = json_body<nlohmann::json>(call);
  if (const Reply* reply = std::get_if<Reply>(&body)) return *reply;
  const auto& json = std::get<nlohmann::json>(body);
  const auto sql = json.is_object() ? json.find("query") : json.end();
  if (!json.is_object() || sql == json.end() || !sql->is_string()) {
    return wrong_shape("missing string field `query`");
  }
  // Just that: a client that takes anything gets what says more.
  const std::string* const accepts = io::find_header(call.request.headers, "accept");
  const bool as_json =
      accepts && !accepts->contains(',') && io::media_type_of(*accepts) == "application/json";
  const Instant deadline = call.needs.fibers.now() + call.options.query_within;
  Result<std::string> found = call.needs.queries.query_as(
      call.caller(), sql->get_ref<const std::string&>(), as_json, deadline);
  if (!found && found.error().code == Code::cancelled) return std::nullopt;
  if (!found) return why_not(found.error());
  Reply reply{.response = {.status = 200}, .body = std::move(*found)};
  reply.response.headers.push_back(
      {.name = "content-type",
       .value = as_json ? "application/json" : "application/vnd.apache.arrow.stream"});
  return reply;
}

}  // namespace perdure::admin
