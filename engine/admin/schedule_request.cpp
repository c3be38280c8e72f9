#include "engine/admin/schedule_request.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string>

#include "engine/schedule/callee.h"
#include "engine/schedule/text.h"
#include "engine/schedule/timetable.h"
#include "engine/wire/json.h"
#include "engine/wire/labels.h"
#include "engine/wire/scope.h"
#include "engine/wire/server_headers.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::size_t schedule_name_bytes_max = 200;
constexpr std::size_t schedule_text_bytes_max = 2048;  // of the target and the other strings
constexpr std::size_t schedule_input_bytes_max = 1 << 20;
constexpr std::size_t schedule_header_bytes_max = 16 << 10;

constexpr auto schedule_fields =
    std::to_array<std::string_view>({"target", "cron", "every", "timezone", "input", "headers",
                                     "overlap", "catch_up", "scope", "limit_key", "paused"});
// Responses have these too. They are ignored, so that what GET returns can be sent back.
constexpr auto schedule_status_fields =
    std::to_array<std::string_view>({"name", "created_at", "modified_at", "next_runs", "last_run",
                                     "running", "queued", "started", "skipped", "missed", "error"});

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; });
}

Result<void> check_schedule_name(std::string_view name) {
  if (name.empty() || name.size() > schedule_name_bytes_max) {
    return fail(Code::invalid,
                "name: must have 1 to " + std::to_string(schedule_name_bytes_max) + " bytes");
  }
  if (has_control_character(name) || wire::utf8_prefix(name) != name.size()) {
    return fail(Code::invalid, "name: must be UTF-8 without control characters");
  }
  if (name == "." || name == "..") return fail(Code::invalid, "name: a URL cannot have . or ..");
  return {};
}

Result<void> check_schedule_fields(const nlohmann::json& body) {
  if (!body.is_object()) return fail(Code::invalid, "expected a JSON object");
  for (const auto& [name, value] : body.items()) {
    if (std::ranges::count(schedule_fields, name) > 0) continue;
    if (std::ranges::count(schedule_status_fields, name) > 0) continue;
    std::string message = "unknown field `" + name + "`; the fields are";
    for (const std::string_view field : schedule_fields) {
      message.append(field == schedule_fields.front() ? " " : ", ").append(field);
    }
    return fail(Code::invalid, std::move(message));
  }
  return {};
}

// Null stands for an absent field.
const nlohmann::json* schedule_member(const nlohmann::json& body, const std::string& name) {
  const auto found = body.find(name);
  return found == body.end() || found->is_null() ? nullptr : &*found;
}

Result<std::string> schedule_text(const nlohmann::json& body, const std::string& name) {
  const nlohmann::json* value = schedule_member(body, name);
  if (value == nullptr) return std::string();
  if (!value->is_string()) return fail(Code::invalid, name + ": expected a string");
  const auto& text = value->get_ref<const std::string&>();
  if (text.size() > schedule_text_bytes_max) {
    return fail(Code::invalid,
                name + ": is longer than " + std::to_string(schedule_text_bytes_max) + " bytes");
  }
  return text;
}

// The first of `choices` is the default.
template <class Policy>
Result<Policy> schedule_policy(const nlohmann::json& body, const std::string& name,
                               const std::array<Policy, 3>& choices) {
  TRY(text, schedule_text(body, name));
  std::string expected;
  for (const Policy choice : choices) {
    const std::string_view word = schedule::name_of(choice);
    if (text.empty() || schedule::lower_case(schedule::trimmed(text)) == word) return choice;
    expected.append(expected.empty() ? "" : ", ").append(word);
  }
  return fail(Code::invalid, name + ": '" + text + "' is not one of " + expected);
}

// Other schedulers write "CRON_TZ=Europe/Berlin 0 9 * * *" and "@every 5m".
Result<void> take_cron_prefixes(std::string& cron, std::string& timezone, std::string& every) {
  const auto take_word = [&cron] {
    const std::string text(schedule::trimmed(cron));
    const std::size_t end = std::min(text.find_first_of(schedule::blanks), text.size());
    cron = schedule::trimmed(text.substr(end));
    return text.substr(0, end);
  };
  const auto begins = [&cron](std::string_view prefix) {
    return schedule::lower_case(cron).starts_with(prefix);
  };
  if (begins("cron_tz=") || begins("tz=")) {
    const std::string word = take_word();
    const std::string zone = word.substr(word.find('=') + 1);
    if (!timezone.empty() && schedule::lower_case(timezone) != schedule::lower_case(zone)) {
      return fail(Code::invalid, "timezone: differs from the zone in `cron`; give only one");
    }
    timezone = zone;
  }
  if (begins("@every ")) {
    take_word();
    every = std::exchange(cron, {});
  }
  return {};
}

// EventBridge has six fields too, and always a `?` in one of its fields for days. Cron::parse()
// cannot refuse that, because earlier releases have stored such expressions.
Result<void> check_cron_dialect(std::string_view cron) {
  std::vector<std::string_view> fields = schedule::split(cron, schedule::blanks);
  std::erase(fields, std::string_view());
  if (fields.size() != 6 || (fields[2] != "?" && fields[4] != "?")) return {};
  return fail(
      Code::invalid,
      "cron: this looks like an expression of EventBridge, which ends with the year, but here six "
      "fields begin with the second; give its first five fields, with days of the week by name");
}

Result<wire::ScheduleTiming> schedule_timing(const nlohmann::json& body) {
  TRY(cron, schedule_text(body, "cron"));
  TRY(every, schedule_text(body, "every"));
  TRY(timezone, schedule_text(body, "timezone"));
  cron = std::string(schedule::trimmed(cron));
  if (cron.empty() == every.empty()) {
    return fail(Code::invalid, "give exactly one of `cron` and `every`");
  }
  TRY_VOID(take_cron_prefixes(cron, timezone, every));
  TRY_VOID(check_cron_dialect(cron));
  wire::ScheduleTiming timing{.cron = cron, .timezone = timezone};
  if (cron.empty()) {
    const auto interval = wire::duration_value(every);
    if (!interval) return fail(Code::invalid, "every: " + interval.error().detail);
    timing.every = *interval;
  }
  TRY(timetable, schedule::Timetable::of(timing, WallTime()));
  timing.timezone = timetable.zone().name();
  return timing;
}

Result<std::vector<wire::KeyValue>> schedule_headers(const nlohmann::json& body) {
  std::vector<wire::KeyValue> headers;
  const nlohmann::json* given = schedule_member(body, "headers");
  if (given == nullptr) return headers;
  if (!given->is_object()) return fail(Code::invalid, "headers: expected an object of strings");
  constexpr std::string_view token = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
  std::size_t bytes = 0;
  for (const auto& [key, value] : given->items()) {
    const std::string name = schedule::lower_case(key);
    if (name.empty() || name.find_first_not_of(token) != std::string::npos) {
      return fail(Code::invalid, "headers: '" + key + "' is not a header name");
    }
    if (wire::is_server_header(name)) {
      return fail(Code::invalid, "headers: the server sets '" + key + "'");
    }
    if (!value.is_string() || has_control_character(value.get_ref<const std::string&>())) {
      return fail(Code::invalid,
                  "headers: '" + key + "' needs a string without control characters");
    }
    headers.push_back({.key = name, .value = value.get<std::string>()});
    bytes += name.size() + headers.back().value.size();
    if (bytes > schedule_header_bytes_max) {
      return fail(Code::invalid, "headers: are larger than " +
                                     std::to_string(schedule_header_bytes_max) + " bytes");
    }
  }
  if (const Result<wire::Labels> labels = wire::labels_in_headers(headers); !labels)
    return fail(Code::invalid,
                "headers: " + std::string(wire::label_header) + ": " + labels.error().detail);
  return headers;
}

// The end of the JSON value or key that begins at `from` in valid JSON.
std::size_t end_of_json_value(std::string_view json, std::size_t from) {
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t at = from; at < json.size(); ++at) {
    const char letter = json[at];
    if (in_string && letter == '\\') {
      ++at;
    } else if (in_string || letter == '"') {
      in_string = in_string != (letter == '"');
    } else if (letter == '{' || letter == '[') {
      ++depth;
    } else if (depth == 0 && (letter == ',' || letter == ':' || letter == '}')) {
      return at;
    } else if (letter == '}' || letter == ']') {
      --depth;
    }
  }
  return json.size();
}

// The text of the member `input`. Parsing it would reorder its keys and round its long numbers.
std::string_view input_as_written(std::string_view object) {
  std::string_view input;
  for (std::size_t at = object.find('{'); at < object.size() && object[at] != '}';) {
    const std::size_t colon = end_of_json_value(object, at + 1);
    const auto key = wire::json_from_text<nlohmann::json>(object.substr(at + 1, colon - at - 1));
    if (!key) break;
    at = end_of_json_value(object, colon + 1);
    if (*key == "input") input = schedule::trimmed(object.substr(colon + 1, at - colon - 1));
  }
  return input;
}

const std::string* content_type_of(const wire::SchedulePayload& payload) {
  const auto found = std::ranges::find(payload.headers, "content-type", &wire::KeyValue::key);
  return found == payload.headers.end() ? nullptr : &found->value;
}

Result<wire::SchedulePayload> schedule_payload(const nlohmann::json& body, std::string_view text,
                                               const wire::InputRules& rules) {
  TRY(headers, schedule_headers(body));
  wire::SchedulePayload payload{.headers = std::move(headers)};
  const auto input = body.find("input");
  if (input == body.end() || (input->is_null() && !rules.required)) {
    if (rules.required) return fail(Code::invalid, "input: the handler requires an input");
    return payload;
  }
  if (!rules.content_type) return fail(Code::invalid, "input: the handler takes no input");
  if (content_type_of(payload) == nullptr) {
    const bool is_pattern = rules.content_type->contains('*');
    payload.headers.push_back(
        {.key = "content-type", .value = is_pattern ? "application/json" : *rules.content_type});
  }
  if (has_json_input(payload)) {
    payload.input = input_as_written(text);
  } else if (input->is_string()) {
    payload.input = input->get<std::string>();
  } else {
    return fail(Code::invalid, "input: expected a string, because the content type is " +
                                   *content_type_of(payload));
  }
  if (payload.input.size() > schedule_input_bytes_max) {
    return fail(Code::invalid,
                "input: is larger than " + std::to_string(schedule_input_bytes_max) + " bytes");
  }
  return payload;
}

Result<void> check_schedule_scope(const std::string& scope, const std::string& limit_key) {
  if (scope.empty()) {
    if (limit_key.empty()) return {};
    return fail(Code::invalid, "limit_key: needs a `scope`");
  }
  if (const std::string why = wire::wrong_scope(scope); !why.empty()) {
    return fail(Code::invalid, "scope: " + why);
  }
  if (const std::string why = wire::wrong_limit_key(limit_key); !why.empty()) {
    return fail(Code::invalid, "limit_key: " + why);
  }
  return {};
}

Result<wire::ScheduleDefinition> schedule_definition(std::string_view name,
                                                     const nlohmann::json& body) {
  using enum wire::Overlap;
  using enum wire::CatchUp;
  TRY(target, schedule_text(body, "target"));
  if (target.empty()) return fail(Code::invalid, "missing field `target`");
  if (target.starts_with('/')) target.erase(0, 1);
  TRY(scope, schedule_text(body, "scope"));
  TRY(limit_key, schedule_text(body, "limit_key"));
  TRY_VOID(check_schedule_scope(scope, limit_key));
  TRY(timing, schedule_timing(body));
  TRY(overlap, schedule_policy(body, "overlap", std::array{allow, skip, queue}));
  TRY(catch_up, schedule_policy(body, "catch_up", std::array{all, latest, none}));
  return wire::ScheduleDefinition{.name = std::string(name),
                                  .target = target,
                                  .scope = scope,
                                  .limit_key = wire::canonical_limit_key(limit_key),
                                  .timing = timing,
                                  .overlap = overlap,
                                  .catch_up = catch_up};
}

}  // namespace

bool has_json_input(const wire::SchedulePayload& payload) {
  const std::string* type = content_type_of(payload);
  if (type == nullptr) return false;
  const std::string bare = schedule::lower_case(schedule::trimmed(schedule::split(*type, ";")[0]));
  return bare.ends_with("/json") || bare.ends_with("+json");
}

Result<wire::PutSchedule> schedule_request(std::string_view name, std::string_view body,
                                           const wire::Schema& schema) {
  TRY_VOID(check_schedule_name(name));
  TRY(json, wire::json_from_text<nlohmann::json>(body));
  TRY_VOID(check_schedule_fields(json));
  TRY(definition, schedule_definition(name, json));
  const nlohmann::json* paused = schedule_member(json, "paused");
  if (paused != nullptr && !paused->is_boolean()) {
    return fail(Code::invalid, "paused: expected true or false");
  }
  const auto callee = schedule::find_callee(definition, schema, {});
  if (!callee) return fail(callee.error().code, "target: " + callee.error().detail);
  TRY(payload, schedule_payload(json, body, callee->input));
  wire::PutSchedule put{.definition = std::move(definition), .payload = std::move(payload)};
  if (paused != nullptr) put.is_paused = paused->get<bool>();
  return put;
}

}  // namespace perdure::admin
