#include "engine/ops/backup_routes.h"

#include <nlohmann/json.hpp>

#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::ops {
namespace {

constexpr Duration create_timeout = std::chrono::minutes(1);
constexpr Duration no_coordinator_pause = std::chrono::milliseconds(250);

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

Result<backup::CreateRequest> parse_create_request(std::string_view body) {
  backup::CreateRequest request;
  if (body.empty()) return request;
  TRY(object, wire::json_from_text<nlohmann::json>(body));
  if (!object.is_object()) return fail(Code::invalid, "the body must be a JSON object");
  for (const auto& [name, value] : object.items()) {
    if (name == "request" && value.is_number_unsigned()) {
      request.id = value.get<std::uint64_t>();
    } else if ((name == "snapshot" || name == "full") && value.is_boolean()) {
      (name == "full" ? request.full : request.snapshot) = value.get<bool>();
    } else {
      return fail(Code::invalid, "'" + name +
                                     "' is unknown or has the wrong type; the body may have the "
                                     "booleans 'snapshot' and 'full', and the number 'request'");
    }
  }
  return request;
}

}  // namespace

Json backup_json(const Result<backup::Status>& status) {
  if (!status) return {{"error", status.error().detail}};
  const auto& covered = status->covered_until;
  return {{"coordinator", status->coordinator.raw()},
          {"latest", text_or_null(status->latest)},
          {"covered_until", covered ? Json(wire::instant_text(*covered, 3, "Z")) : Json()},
          {"waiting_for", text_or_null(status->waiting_for)},
          {"error", text_or_null(status->error)},
          {"verified_at",
           status->verified_at ? Json(wire::instant_text(*status->verified_at, 3, "Z")) : Json()},
          {"damage", text_or_null(status->damage)},
          {"warning", text_or_null(status->warning)},
          {"snapshot_bytes_left", status->snapshot_bytes_left}};
}

Result<std::string> backup_status(const AskCoordinator& ask) {
  TRY(status, ask({}));
  return json_line(backup_json(status));
}

Result<std::string> create_backup(io::World& world, const AskCoordinator& ask,
                                  std::string_view body) {
  TRY(request, parse_create_request(body));
  const bool caller_polls = request.id != 0;
  if (!caller_polls) request.id = world.random.draw("backup.request") | 1;
  const Instant deadline = world.clock.steady() + create_timeout;
  while (true) {
    Result<backup::Status> status = ask(request);
    if (!status && status.error().code != Code::retry_later) return std::unexpected(status.error());
    if (!status) {
      TRY_VOID(world.fibers.sleep_until(world.clock.steady() + no_coordinator_pause));
      status = backup::Status{.waiting_for = status.error().detail};
    }
    const bool is_created = !status->created.empty();
    if (!is_created && status->error_is_final) return fail(Code::conflict, status->error);
    if (is_created || caller_polls) {
      Json answer = backup_json(status);
      answer["created"] = text_or_null(status->created);
      answer["snapshots_left"] = status->snapshots_left;
      return json_line(answer);
    }
    if (world.clock.steady() >= deadline) {
      const std::string& why = status->error.empty() ? status->waiting_for : status->error;
      return fail(Code::timed_out, "the restore point is not complete after a minute" +
                                       (why.empty() ? "" : ": " + why));
    }
  }
}

}  // namespace perdure::ops
