// POST /invocations/{id}/signals: an operator completes an awakeable, or sends a named signal.
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/admin/invocation_request.h"
#include "engine/admin/requests.h"
#include "engine/admin/text.h"
#include "engine/wire/id_text.h"

namespace perdure::admin {
namespace {

constexpr std::size_t signal_name_bytes_max = 1024;
constexpr std::uint32_t rejection_code = 500;  // as for an awakeable on the ingress

// The value may be null, so only its presence counts.
Result<wire::Signal> signal_in(const nlohmann::json& body) {
  if (!body.is_object()) return fail(Code::invalid, "expected an object");
  for (const auto& [name, value] : body.items()) {
    if (name != "name" && name != "index" && name != "value" && name != "failure")
      return fail(Code::invalid, "unknown field `" + name +
                                     "`; expected `name` or `index`, and `value` or `failure`");
  }
  const nlohmann::json name = body.value("name", nlohmann::json()),
                       index = body.value("index", nlohmann::json()),
                       failure = body.value("failure", nlohmann::json());
  if (name.is_null() == index.is_null())
    return fail(Code::invalid, "give either `name` or `index`");
  if (body.contains("value") == !failure.is_null())
    return fail(Code::invalid, "give either `value` or `failure`");
  wire::Signal signal;
  if (name.is_string() && name.get_ref<const std::string&>().size() <= signal_name_bytes_max) {
    signal.signal = name.get<std::string>();
  } else if (index.is_number_unsigned() && index >= wire::first_awakeable_signal &&
             index <= UINT32_MAX) {
    signal.signal = index.get<std::uint32_t>();
  } else {
    return fail(Code::invalid,
                name.is_null() ? "index: expected the number of an awakeable, which is 17 or more"
                               : "name: expected a string of at most 1,024 bytes");
  }
  if (!failure.is_null() && !failure.is_string())
    return fail(Code::invalid, "failure: expected a string");
  if (failure.is_null()) {
    signal.result = wire::Value{.content = body["value"].dump()};
  } else {
    signal.result = wire::Failure{.code = rejection_code, .message = failure.get<std::string>()};
  }
  return signal;
}

}  // namespace

MaybeReply signal_invocation(Call& call) {
  const auto body = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&body)) return *instead;
  Result<wire::Signal> signal = signal_in(std::get<nlohmann::json>(body));
  if (!signal) return refused(400, "Invalid request body: " + signal.error().detail);
  const auto id = invocation_id(call);
  if (const auto* instead = std::get_if<Reply>(&id)) return *instead;
  const wire::InvocationId& invocation = signal->id = std::get<wire::InvocationId>(id);
  const auto* name = std::get_if<std::string>(&signal->signal);
  if (const auto awakeable = wire::awakeable_id_from_client(name != nullptr ? *name : "")) {
    if (awakeable->invocation != invocation || awakeable->signal < wire::first_awakeable_signal)
      return refused(400,
                     "Invalid request body: name: this is not an awakeable of that invocation");
    signal->signal = awakeable->signal;
  }
  const Result<Look> look = read_stage(call, invocation);
  if (!look && look.error().code == Code::not_found) return unknown_invocation(invocation);
  if (!look) return unavailable(look.error());
  if (look->stage == Stage::completed)
    return refused(409, "The invocation '" + invocation.text() + "' was already completed.");
  const Result<void> submitted = submit(call, invocation.partition_key, {*signal});
  if (!submitted) return unavailable(submitted.error());
  return empty(202);
}

}  // namespace perdure::admin
