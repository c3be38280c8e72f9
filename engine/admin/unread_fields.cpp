#include "engine/admin/unread_fields.h"

#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <vector>

#include "engine/admin/shapes.h"
#include "engine/admin/text.h"
#include "engine/base/percent.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::size_t unread_fields_max = 64;
constexpr std::size_t shown_name_bytes_max = 64;
constexpr std::size_t typo_letters_min = 5;  // Shorter words differ by one letter too often.

// Their readers refuse every field that they do not know.
constexpr auto strict_bodies =
    std::to_array<std::string_view>({"CreateJobRequest", "ModifyHandlerRequest",
                                     "PutScheduleRequest", "TrafficRequest", "UserLimits"});
constexpr auto strict_members = std::to_array<std::string_view>({"HttpAuth", "Rate"});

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

// True if one letter is missing, extra or wrong, or two neighbours are swapped.
bool is_typo(std::string_view given, std::string_view name) {
  if (name.size() < typo_letters_min) return false;
  const auto common =
      static_cast<std::size_t>(std::ranges::mismatch(given, name).in1 - given.begin());
  given.remove_prefix(common);
  name.remove_prefix(common);
  while (!given.empty() && name.ends_with(given.back())) {
    given.remove_suffix(1);
    name.remove_suffix(1);
  }
  return (given.size() <= 1 && name.size() <= 1) ||
         (given.size() == 2 && std::ranges::is_permutation(given, name));
}

bool is_field_of_any_request(const std::string& letters) {
  return std::ranges::any_of(rows(), [&letters](const Row& row) {
    return std::ranges::any_of(request_fields(row.contract), [&letters](const RequestField& field) {
      return letters_of(field.name) == letters;
    });
  });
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

  explicit FieldCheck(const Contract& contract) : contract_(contract) {}
  std::set<std::string> take_unread() { return std::move(unread_); }

  Checked check_form(std::string_view form, FieldPlace place) {
    const auto taken = members_in(place == FieldPlace::query ? contract_.query : "");
    std::map<std::string, std::string> values;
    for (const auto range : std::views::split(form, '&')) {
      const std::string_view pair(range);
      const std::size_t equals = std::min(pair.find('='), pair.size());
      const std::string name = form_decode(pair.substr(0, equals));
      const std::string value = form_decode(pair.substr(std::min(equals + 1, pair.size())));
      if (taken.contains(name)) {
        if (values.emplace(name, value).first->second != value) {
          return std::unexpected(
              invalid_request_field(name, "it is given twice, with different values"));
        }
      } else if (!pair.empty()) {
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
    if ((!asks_for_something(value) && !clears_flag) || unread_.contains(shown)) return {};
    if (const std::string why = why_refused(given, letters); !why.empty()) {
      return std::unexpected(invalid_request_field(shown, why));
    }
    unread_.insert(shown);
    if (unread_.size() <= unread_fields_max) return {};
    return std::unexpected(refused(
        400, "The request has more than " + std::to_string(unread_fields_max) + " unknown fields"));
  }

  std::string why_refused(const RequestField& given, const std::string& letters) const {
    // A client may send back what it has read.
    if (given.place == FieldPlace::body && given.prefix.empty() && !contract_.body.empty() &&
        members_of(contract_.reply).contains(given.name)) {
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
    return is_field_of_any_request(letters) ? "this request does not apply it" + taken : "";
  }

  const Contract& contract_;
  std::set<std::string> unread_;
};

}  // namespace

std::expected<std::set<std::string>, Reply> unread_fields(const Call& call,
                                                          const Contract& contract) {
  FieldCheck check(contract);
  TRY_VOID(check.check_form(call.query, FieldPlace::query));
  if (call.body.empty() || std::ranges::count(strict_bodies, contract.body) > 0)
    return check.take_unread();
  if (const auto body = wire::json_from_text<nlohmann::json>(call.body)) {
    TRY_VOID(check.check_json(*body, contract.body, ""));
  } else if (contract.body.empty()) {
    TRY_VOID(check.check_form(call.body, FieldPlace::body));  // As `curl -d` sends it.
  }
  return check.take_unread();
}

void report_unread_fields(const std::set<std::string>& names, const Contract& contract,
                          Reply& reply) {
  if (names.empty() || reply.response.status >= 300) return;
  std::string header, message = "Unknown fields, not applied:";
  for (const std::string& name : names) {
    header.append(header.empty() ? "" : ", ").append(name);
    message.append(" '").append(name).append("'");
  }
  reply.response.headers.push_back(
      {.name = "x-perdure-ignored-fields", .value = std::move(header)});

  const auto members = members_of(contract.reply);
  if (members.contains("info")) {
    auto view = nlohmann::ordered_json::parse(reply.body);
    view["info"].push_back({{"message", message}});
    reply.body = view.dump();
  } else if (!members.empty() &&
             (reply.body.starts_with("{\"") || reply.body.starts_with("[{\""))) {
    // The body may be large, or have a user's JSON that must stay as it was written.
    reply.body.insert(reply.body.find('"'), R"("info":[{"message":")" + message + R"("}],)");
  }
}

std::string letters_of(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (c != '_' && c != '-' && c != ' ')
      letters += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return letters;
}

bool asks_for_something(const nlohmann::json& value) {
  if (value.is_string()) return !value.get_ref<const std::string&>().empty();
  return !value.empty() && value != false;
}

Reply invalid_request_field(const std::string& field, const std::string& why) {
  return refused(400, "The request field '" + field + "' is invalid. Reason: " + why);
}

}  // namespace perdure::admin
