#include "sim/tools/upgrade_check/stored_journal.h"

#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/hex.h"
#include "engine/base/number.h"
#include "net/migration/restate_values.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::upgrade_check {
namespace {

using nlohmann::json;

constexpr int journal_format = 1;

Result<wire::MessageType> type_named(const std::string& name) {
  if (const auto type = migration::entry_type_named(name)) return *type;
  return fail(Code::invalid,
              "it has an entry of the unknown type '" + service_test::printable(name, 60) + "'");
}

Result<std::string> bytes_of_hex(const std::string& hex) {
  std::optional<std::string> bytes = from_hexadecimal(hex);
  if (!bytes) return fail(Code::invalid, "the 'raw' of an entry is not hexadecimal");
  return std::move(*bytes);
}

// "2031-04-05T06:07:08.123Z", whose fraction may be absent.
std::optional<WallTime> time_of(std::string_view text) {
  if (text.size() < 20) return std::nullopt;
  const auto field = [&](std::size_t at, std::size_t size) {
    return number_in<int>(text.substr(at, size)).value_or(0);
  };
  const std::chrono::sys_days day = std::chrono::year(field(0, 4)) / field(5, 2) / field(8, 2);
  return day + std::chrono::hours(field(11, 2)) + std::chrono::minutes(field(14, 2)) +
         std::chrono::seconds(field(17, 2)) + std::chrono::milliseconds(field(20, 3));
}

template <class T = std::string>
std::optional<T> nullable(const json& row, const char* column) {
  const auto value = row.find(column);
  return value == row.end() || value->is_null() ? std::nullopt : std::optional(value->get<T>());
}

// Throws if a field is missing or has the wrong type.
Result<StoredJournal> journal_of(const json& document) {
  if (!document.contains("journal_format")) return fail(Code::invalid, "it is not a saved journal");
  if (document["journal_format"] != journal_format)
    return fail(Code::invalid,
                "its 'journal_format' is not 1, so it is damaged or of a newer release");
  const json& row = document.at("invocation");
  TRY(id, wire::InvocationId::from_text(row.at("id").get<std::string>()));
  StoredJournal journal{
      .id = id,
      .status = row.at("status"),
      .service = row.at("target_service_name"),
      .handler = row.at("target_handler_name"),
      .key = nullable(row, "target_service_key").value_or(""),
      .scope = nullable(row, "scope"),
      .limit_key = nullable(row, "limit_key"),
      .idempotency_key = nullable(row, "idempotency_key"),
      .protocol_version =
          nullable<std::uint32_t>(row, "pinned_service_protocol_version").value_or(0),
      .random_seed = number_in(nullable(row, "random_seed").value_or("")),
      .created_at = time_of(nullable(row, "created_at").value_or("")),
      .last_failure = nullable(row, "last_failure"),
      .deployment_services = nullable<std::vector<std::string>>(row, "deployment_services")};
  // The row and the entries are read one after the other, so the row may be of a later wait.
  if (journal.status == "suspended" &&
      nullable<std::size_t>(row, "journal_size") == document.at("entries").size()) {
    journal.awaited_signals =
        nullable<std::set<std::uint32_t>>(row, "suspended_waiting_for_signals");
  }
  constexpr std::uint32_t oldest_readable = 4;  // Older versions have other entries.
  if (journal.protocol_version < oldest_readable) return journal;
  for (const json& entry : document.at("entries")) {
    TRY(type, type_named(entry.at("entry_type")));
    TRY(payload, bytes_of_hex(entry.at("raw")));
    journal.entries.push_back({.type = type, .payload = std::move(payload)});
  }
  if (!journal.entries.empty() &&
      journal.entries.front().type != wire::MessageType::input_command) {
    return fail(Code::invalid, "its first entry is not the input");
  }
  return journal;
}

}  // namespace

json journal_document(const json& invocation, json entries) {
  json kept = json::object();
  for (const char* column :
       {"id", "status", "target_service_name", "target_handler_name", "target_service_key", "scope",
        "limit_key", "idempotency_key", "pinned_service_protocol_version", "random_seed",
        "created_at", "journal_size", "suspended_waiting_for_signals", "last_failure",
        "deployment_services"}) {
    if (invocation.contains(column)) kept[column] = invocation[column];
  }
  return {{"journal_format", journal_format},
          {"invocation", std::move(kept)},
          {"entries", std::move(entries)}};
}

Result<StoredJournal> read_journal(const json& document) {
  try {
    return journal_of(document);
  } catch (const json::exception& error) {
    return fail(Code::invalid, error.what());
  }
}

}  // namespace perdure::sim::upgrade_check
