#include "net/migration/restate_results.h"

#include <nlohmann/json.hpp>

#include "engine/io/clock.h"
#include "engine/wire/json.h"

namespace perdure::migration {
namespace {

// Absent unless the response is that failure, and not one of the ingress itself.
std::optional<wire::Failure> failure_in_response(const ServerClient::Response& response,
                                                 wire::Failure failure) {
  const auto body = wire::json_from_text<nlohmann::json>(response.body);
  if (!body || !body->is_object() || body->value("code", nlohmann::json()) != failure.code ||
      body->value("message", nlohmann::json()) != failure.message)
    return std::nullopt;
  const nlohmann::json metadata = body->value("metadata", nlohmann::json::object());
  for (const auto& [key, value] : metadata.items()) failure.metadata.push_back({key, value});
  return failure;
}

Result<wire::Outcome> result_at_ingress(const ServerClient* ingress, const Invocation& item) {
  if (ingress == nullptr) return fail(Code::invalid, "there is no --ingress");
  const auto* const failure = std::get_if<wire::Failure>(&item.row.output);
  std::optional<wire::Failure> whole;
  const auto is_result = [&](const ServerClient::Response& response) {
    if (failure == nullptr) return response.status == 200;
    whole = failure_in_response(response, *failure);
    return whole.has_value();
  };
  TRY(response,
      ingress->ask("GET", "/restate/invocation/" + item.id.text() + "/output", is_result));
  return whole ? wire::Outcome(*whole) : wire::Outcome(wire::Value{std::move(response.body)});
}

// Whether no metadata is missing from the failure that SQL shows, once the journal's is taken.
bool take_failure(wire::Failure& shown, const wire::Outcome& in_journal) {
  const auto* const own = std::get_if<wire::Failure>(&in_journal);
  if (own != nullptr && own->code == shown.code && own->message == shown.message) {
    shown = *own;
    return true;
  }
  return shown.code == 409 && (shown.message == "killed" || shown.message == "canceled");
}

}  // namespace

Result<std::string> set_kept_result(const ServerClient* ingress, Invocation& item,
                                    wire::Outcome in_journal, WallTime now) {
  wire::Outcome& output = item.row.output;
  auto* const failure = std::get_if<wire::Failure>(&output);
  if (failure != nullptr && (take_failure(*failure, in_journal) || !item.entries.empty()))
    return "";
  if (failure == nullptr && in_journal.index() != 0) {
    output = std::move(in_journal);
    return "";
  }
  const bool has_expired = item.completed.value().kept_until <= now;
  Result<wire::Outcome> fetched =
      has_expired ? fail(Code::not_found, "it has expired") : result_at_ingress(ingress, item);
  if (fetched) {
    output = *std::move(fetched);
    return "";
  }
  const Error& why = fetched.error();
  if (why.code != Code::not_found && why.code != Code::invalid) {
    return fail(Code::failed, why.detail +
                                  "; only the ingress has a result whose journal is gone, so give "
                                  "--ingress URL, or --ingress none");
  }
  // Restate's purge may have removed it since `now`.
  const bool is_due =
      has_expired || (why.code == Code::not_found &&
                      item.completed.value().kept_until <= ingress->world.clock.wall());
  if (failure != nullptr)
    return is_due ? "" : "its failure loses any metadata: its journal is gone, and " + why.detail;
  // Without any result, a repeated request would run the handler again.
  output = wire::Failure{.code = 410,
                         .message = "the invocation succeeded, but its result was not exported"};
  return is_due ? "" : "its result becomes the error 410: its journal is gone, and " + why.detail;
}

}  // namespace perdure::migration
