#include "engine/admin/unread_fields.h"

#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <vector>

#include "engine/admin/shapes.h"
#include "engine/admin/text.h"
#include "engine/base/query_string.h"
#include "engine/wire/field_names.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

using wire::is_typo;
using wire::letters_of;

constexpr std::size_t unread_fields_max = 64;
constexpr std::size_t shown_name_bytes_max = 64;

// Their readers refuse every field that they do not know.
constexpr auto strict_bodies = std::to_array<std::string_view>(
    {"CreateJobRequest", "ModifyHandlerRequest", "PutHookRequest", "PutScheduleRequest",
     "SignalRequest", "TrafficRequest", "UserLimits"});
constexpr auto strict_members = std::to_array<std::string_view>({"HttpAuth", "Rate"});

// These routes change nothing, or another request takes their change back. A new route is
// irreversible until it is listed here.
constexpr auto reversible_routes = std::to_array<std::string_view>(
    {"create_kafka_cluster", "modify_service_handler", "pause_deployment", "pause_invocation",
     "pause_batch", "pause_service", "pause_vqueue", "put_deployment_limit", "put_handler_limit",
     "put_service_limit", "query", "set_deployment_traffic", "upsert_rules"});

bool is_reversible(const Call& call, const Row& row, const nlohmann::json& body) {
  const auto has = [&body](const char* name) {
    return body.contains(name) && asks_for_something(body[name]);
  };
  if (row.function == create_deployment) {
    const bool forces_by_default = call.api_version == 2;
    return forces_by_default ? body.contains("force") && body["force"] == false : !has("force");
  }
  if (row.function == update_deployment) return !has("overwrite");
  if (row.function == modify_service) return !has("state_ttl");
  return row.method == "GET" || std::ranges::count(reversible_routes, row.name) > 0;
}

enum class FieldPlace : std::uint8_t { query, body };

struct RequestField {
  FieldPlace place = FieldPlace::body;
  std::string prefix;  // "limits." for a member of `limits`
  std::string_view name;
};

// The types by name, of a list such as "force bool, mode? text".
std::map<std::string_view, std::string_view> members_in(std::string_view list) {
  std::map<std::string_view, std::string_view> members;
  for (const auto range : std::views::split(list, std::string_view(", "))) {
    const std::string_view member(range);
    members[member.substr(0, member.find_first_of("!? "))] = member.substr(member.find(' ') + 1);
  }
  return members;
}

// Empty unless the type is an object with fixed members, or a list of those.
std::map<std::string_view, std::string_view> members_of(std::string_view type) {
  if (type.starts_with('[')) type = type.substr(1, type.size() - 2);
  const auto shape = std::ranges::find(shapes(), type, &Shape::name);
  return members_in(shape == shapes().end() || shape->text.contains('|') ? "" : shape->text);
}

void add_body_fields(std::string_view type, const std::string& prefix,
                     std::vector<RequestField>& fields) {
  for (const auto& [name, inner] : members_of(type)) {
    fields.push_back({.prefix = prefix, .name = name});
    add_body_fields(inner, prefix + std::string(name) + ".", fields);
  }
}

std::vector<RequestField> request_fields(const Contract& contract) {
  std::vector<RequestField> fields;
  for (const auto& [name, type] : members_in(contract.query))
    fields.push_back({.place = FieldPlace::query, .name = name});
  add_body_fields(contract.body, "", fields);
  return fields;
}

std::set<std::string> letters_of_all_fields() {
  std::set<std::string> all;
  for (const Row& row : rows()) {
    for (const RequestField& field : request_fields(row.contract))
      all.insert(letters_of(field.name));
  }
  return all;
}

// Safe in a header and in a JSON string.
std::string shown_name(const RequestField& field) {
  std::string name(field.name.substr(0, shown_name_bytes_max));
  std::ranges::replace_if(
      name, [](char c) { return c <= ' ' || c > '~' || std::string_view("\"'\\,").contains(c); },
      '?');
  return field.prefix + name;
}

class FieldCheck {
 public:
  using Checked = std::expected<void, Reply>;

  FieldCheck(const Row& row, bool is_strict)
      : contract_(row.contract),
        is_strict_(is_strict),
        takes_echo_(!is_strict || row.method != "POST") {}
  std::set<std::string> take_unread() { return std::move(unread_); }

  Checked check_form(std::string_view form, FieldPlace place) {
    const auto taken = members_in(place == FieldPlace::query ? contract_.query : "");
    std::map<std::string, std::string> values;
    for (const auto& [name, value] : query_pairs(form)) {
      if (taken.contains(name)) {
        if (values.emplace(name, value).first->second != value) {
          return std::unexpected(
              invalid_request_field(name, "it is given twice, with different values"));
        }
      } else {
        TRY_VOID(judge({.place = place, .name = name}, wire::keyword_of(value) != "false"));
      }
    }
    return {};
  }

  Checked check_json(const nlohmann::json& value, std::string_view type,
                     const std::string& prefix) {
    const auto taken = members_of(type);
    if ((taken.empty() && !prefix.empty()) || std::ranges::count(strict_members, type) > 0)
      return {};
    if (type.starts_with('[')) {
      if (!value.is_array()) return {};
      for (const nlohmann::json& item : value)
        TRY_VOID(check_json(item, type.substr(1, type.size() - 2), prefix));
    }
    if (!value.is_object()) return {};
    for (const auto& [name, member] : value.items()) {
      const auto found = taken.find(name);
      TRY_VOID(found != taken.end() ? check_json(member, found->second, prefix + name + ".")
                                    : judge({.prefix = prefix, .name = name}, member));
    }
    return {};
  }

 private:
  Checked judge(const RequestField& given, const nlohmann::json& value) {
    const std::string letters = letters_of(given.name), shown = shown_name(given);
    // Of all flags, only these ask for something when they are false.
    const bool clears_flag =
        value == false && (is_typo(letters, "public") || is_typo(letters, "paused"));
    // An unknown word may hold a request back by being false or empty, as in "execute": false.
    // Only a patch of a service has "keep", so no client sends that as a default elsewhere.
    const bool may_restrain =
        is_strict_ && !value.is_null() && (letters == "keep" || !is_field_of_any_request(letters));
    if (!asks_for_something(value) && !clears_flag && !may_restrain) return {};
    if (unread_.contains(shown)) return {};
    if (const std::string why = why_refused(given, letters); !why.empty()) {
      return std::unexpected(invalid_request_field(shown, why));
    }
    unread_.insert(shown);
    if (unread_.size() <= unread_fields_max) return {};
    return std::unexpected(refused(
        400, "The request has more than " + std::to_string(unread_fields_max) + " unknown fields"));
  }

  bool is_field_of_any_request(const std::string& letters) {
    if (known_letters_.empty()) known_letters_ = letters_of_all_fields();
    return known_letters_.contains(letters);
  }

  std::string why_refused(const RequestField& given, const std::string& letters) {
    // A client may send back what it has read.
    if (takes_echo_ && given.place == FieldPlace::body && given.prefix.empty() &&
        !contract_.body.empty() && members_of(contract_.reply).contains(given.name)) {
      return {};
    }
    std::string taken;
    for (const RequestField& field : request_fields(contract_)) {
      if (field.prefix.empty())
        taken.append(taken.empty() ? "; it takes " : ", ").append(field.name);
      if (letters != letters_of(field.name) && !is_typo(letters, letters_of(field.name))) continue;
      const std::string where =
          field.place == FieldPlace::query ? "in the query, " : "in the body, ";
      return "write it " + (field.place == given.place ? "" : where) + "as '" + shown_name(field) +
             "'";
    }
    if (is_field_of_any_request(letters)) return "this request does not apply it" + taken;
    if (!is_strict_) return {};
    return "it is unknown, and this request cannot be undone" +
           (taken.empty() ? "; it takes no fields" : taken);
  }

  const Contract& contract_;
  const bool is_strict_, takes_echo_;
  std::set<std::string> known_letters_;  // filled on first use
  std::set<std::string> unread_;
};

}  // namespace

std::expected<std::set<std::string>, Reply> unread_fields(const Call& call, const Row& row) {
  const Contract& contract = row.contract;
  const bool checks_body = call.body.find_first_not_of(" \t\r\n") != std::string::npos &&
                           std::ranges::count(strict_bodies, contract.body) == 0;
  const nlohmann::json none;
  const auto body =
      checks_body ? wire::json_from_text<nlohmann::json>(call.body) : Result<nlohmann::json>(none);
  FieldCheck check(row, !is_reversible(call, row, body ? *body : none));
  TRY_VOID(check.check_form(call.query, FieldPlace::query));
  const bool is_bare_value =
      body && !body->is_object() && (body->is_boolean() || asks_for_something(*body));
  if (contract.body.empty() && (!body || is_bare_value)) {
    TRY_VOID(check.check_form(call.body, FieldPlace::body));  // As `curl -d` sends it.
  } else if (body) {
    TRY_VOID(check.check_json(*body, contract.body, ""));
  }
  return check.take_unread();
}

void report_unread_fields(const std::set<std::string>& names, const std::string& warning,
                          const Contract& contract, Reply& reply) {
  if (!names.empty() && reply.response.status == 422 && !reply.body.starts_with('{')) {
    // One of them may have been meant as the field that is missing.
    reply.body += "; unknown fields:";
    for (const std::string& name : names) reply.body.append(" `").append(name).append("`");
  }
  if (reply.response.status >= 300) return;
  nlohmann::ordered_json info = nlohmann::ordered_json::array();
  if (!names.empty()) {
    std::string header, message = "Unknown fields, not applied:";
    for (const std::string& name : names) {
      header.append(header.empty() ? "" : ", ").append(name);
      message.append(" '").append(name).append("'");
    }
    reply.response.headers.push_back({"x-perdure-ignored-fields", std::move(header)});
    info.push_back({{"message", message}});
  }
  reply = with_warning(std::move(reply), warning);
  if (!warning.empty()) info.push_back({{"message", warning}});
  if (info.empty()) return;

  const auto members = members_of(contract.reply);
  if (members.contains("info")) {
    auto view = nlohmann::ordered_json::parse(reply.body);
    for (const nlohmann::ordered_json& item : info) view["info"].push_back(item);
    reply.body = view.dump();
  } else if (!members.empty() &&
             (reply.body.starts_with("{\"") || reply.body.starts_with("[{\""))) {
    // The body may be large, or have a user's JSON that must stay as it was written.
    reply.body.insert(reply.body.find('"'), R"("info":)" + info.dump() + ",");
  }
}

bool asks_for_something(const nlohmann::json& value) {
  if (value.is_string()) return !value.get_ref<const std::string&>().empty();
  return !value.empty() && value != false;
}

Reply invalid_request_field(const std::string& field, const std::string& why) {
  return refused(400, "The request field '" + field + "' is invalid. Reason: " + why);
}

}  // namespace perdure::admin
