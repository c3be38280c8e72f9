// The routes under /limits/rules. A request changes all of its rules or none.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>

#include "engine/admin/limit_json.h"
#include "engine/admin/limits.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/io/clock.h"
#include "engine/wire/scope.h"

namespace perdure::admin {
namespace {

// Every shard has a copy of the schema, and every change rewrites all of it.
constexpr std::size_t rules_max = 10'000;
constexpr std::size_t rule_text_bytes_max = 512 << 10;  // all patterns and descriptions together
constexpr std::size_t rule_description_bytes_max = 1024;
constexpr std::size_t pattern_parts_max = 3;

using RuleBook = std::map<std::string, wire::LimitRule>;

struct RulePrecondition {
  bool must_be_absent = false;
  std::optional<std::uint32_t> version;
};

struct RuleChange {
  wire::LimitRule rule;  // A deletion uses only the pattern.
  RulePrecondition precondition;
  bool keeps_rate = false;
};

Result<std::string> canonical_pattern(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  text = text.substr(0, text.find_last_not_of(blanks) + 1);
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.empty()) return fail(Code::invalid, "pattern cannot be empty");
  std::size_t parts = 0;
  for (const auto range : std::views::split(text, '/')) {
    if (++parts > pattern_parts_max) return fail(Code::invalid, "too many path components (max 3)");
    const std::string_view part(range);
    const std::string wrong = part == "*" ? "" : wire::wrong_scope(part);
    if (!wrong.empty()) return fail(Code::invalid, "invalid component: " + wrong);
  }
  return std::string(text);
}

Result<std::string> pattern_in(const nlohmann::json& entry, const std::string& path) {
  if (!entry.is_object()) return fail(Code::invalid, path + ": expected an object");
  const nlohmann::json* text = given_member(entry, "pattern");
  if (text == nullptr) return fail(Code::invalid, path + ": missing field `pattern`");
  if (!text->is_string()) return fail(Code::invalid, path + ".pattern: expected a string");
  Result<std::string> pattern = canonical_pattern(text->get_ref<const std::string&>());
  if (!pattern) return fail(Code::invalid, path + ".pattern: " + pattern.error().detail);
  return pattern;
}

Result<RulePrecondition> precondition_from_json(const nlohmann::json& object,
                                                const std::string& path) {
  const nlohmann::json* type = given_member(object, "type");
  if (type == nullptr) return fail(Code::invalid, path + ": missing field `type`");
  if (*type == "none") return RulePrecondition{};
  if (*type == "does_not_exist") return RulePrecondition{.must_be_absent = true};
  if (*type != "matches") {
    return fail(Code::invalid, path + ".type: expected one of `none`, `matches`, `does_not_exist`");
  }
  const nlohmann::json* given = given_member(object, "version");
  if (given == nullptr) return fail(Code::invalid, path + ": missing field `version`");
  TRY(version, whole_number_of(*given, path + ".version", 0));
  return RulePrecondition{.version = version};
}

Result<std::string> description_from_json(const nlohmann::json& value, const std::string& path) {
  if (!value.is_string()) return fail(Code::invalid, path + ": expected a string");
  if (value.get_ref<const std::string&>().size() > rule_description_bytes_max) {
    return fail(Code::invalid,
                path + ": longer than " + std::to_string(rule_description_bytes_max) + " bytes");
  }
  return value.get<std::string>();
}

Result<RuleChange> upsert_from_json(const nlohmann::json& entry, const std::string& path) {
  TRY(pattern, pattern_in(entry, path));
  RuleChange change{.rule = {.pattern = std::move(pattern)}};
  const nlohmann::json* limits = given_member(entry, "limits");
  if (limits != nullptr) {
    if (!limits->is_object()) return fail(Code::invalid, path + ".limits: expected an object");
    TRY(parsed, limits_from_json(*limits, path + ".limits."));
    change.rule.limits = parsed;
  }
  if (const nlohmann::json* given = given_member(entry, "description")) {
    TRY(description, description_from_json(*given, path + ".description"));
    change.rule.description = std::move(description);
  }
  if (const nlohmann::json* given = given_member(entry, "disabled")) {
    if (!given->is_boolean()) return fail(Code::invalid, path + ".disabled: expected a boolean");
    change.rule.is_disabled = given->get<bool>();
  }
  if (const nlohmann::json* given = given_member(entry, "precondition")) {
    TRY(precondition, precondition_from_json(*given, path + ".precondition"));
    change.precondition = precondition;
  }
  // Restate's CLI reads a rule and writes it back under its version, and knows nothing of rates.
  change.keeps_rate =
      change.precondition.version && (limits == nullptr || !limits->contains("rate"));
  return change;
}

Result<RuleChange> deletion_from_json(const nlohmann::json& entry, const std::string& path) {
  TRY(pattern, pattern_in(entry, path));
  RuleChange change{.rule = {.pattern = std::move(pattern)}};
  if (const nlohmann::json* given = given_member(entry, "expected_version")) {
    TRY(version, whole_number_of(*given, path + ".expected_version", 0));
    change.precondition.version = version;
  }
  return change;
}

std::expected<std::vector<RuleChange>, Reply> rule_changes_in(
    const Call& call, Result<RuleChange> (*parse)(const nlohmann::json&, const std::string&)) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return std::unexpected(*instead);
  const auto& body = std::get<nlohmann::json>(parsed);
  if (!body.is_array()) return std::unexpected(wrong_shape("expected a sequence of rules"));
  if (body.size() > rules_max) {
    return std::unexpected(wrong_shape("more than " + std::to_string(rules_max) + " rules"));
  }
  std::vector<RuleChange> changes;
  for (const nlohmann::json& entry : body) {
    Result<RuleChange> change = parse(entry, "[" + std::to_string(changes.size()) + "]");
    if (!change) return std::unexpected(wrong_shape(change.error().detail));
    changes.push_back(std::move(*change));
  }
  return changes;
}

// Removes the rules that the changes name, and returns them.
RuleBook take_rules(std::vector<wire::LimitRule>& rules, const std::vector<RuleChange>& changes) {
  RuleBook book;
  std::vector<bool> is_taken(rules.size());
  for (const RuleChange& change : changes) {
    const auto found =
        std::ranges::lower_bound(rules, change.rule.pattern, {}, &wire::LimitRule::pattern);
    if (found == rules.end() || found->pattern != change.rule.pattern) continue;
    book.emplace(found->pattern, *found);
    is_taken[static_cast<std::size_t>(found - rules.begin())] = true;
  }
  std::erase_if(rules, [&](const wire::LimitRule& rule) {
    return is_taken[static_cast<std::size_t>(&rule - rules.data())];
  });
  return book;
}

void put_rules(std::vector<wire::LimitRule>& rules, const RuleBook& book) {
  for (const auto& [pattern, rule] : book) rules.push_back(rule);
  std::ranges::inplace_merge(rules, rules.end() - std::ssize(book), {}, &wire::LimitRule::pattern);
}

OrRefused<void> check_precondition(const RuleBook& book, const RuleChange& change) {
  const auto found = book.find(change.rule.pattern);
  const bool exists = found != book.end();
  const std::optional<std::uint32_t> version = change.precondition.version;
  const bool holds = version ? exists && found->second.version == *version
                             : !exists || !change.precondition.must_be_absent;
  if (holds) return {};
  const std::string wanted =
      version ? "Matches(v" + std::to_string(*version) + ")" : "DoesNotExist";
  const std::string actual =
      exists ? "Some(v" + std::to_string(found->second.version) + ")" : "None";
  return std::unexpected(Refused{.status = 409,
                                 .message = "rule precondition " + wanted + " for pattern " +
                                            change.rule.pattern +
                                            " failed (actual version: " + actual + ")"});
}

OrRefused<void> check_rule_book_size(const std::vector<wire::LimitRule>& book) {
  std::size_t bytes = 0;
  for (const wire::LimitRule& rule : book) bytes += rule.pattern.size() + rule.description.size();
  if (book.size() <= rules_max && bytes <= rule_text_bytes_max) return {};
  return std::unexpected(Refused{
      .status = 422,
      .message =
          "there would be " + std::to_string(book.size()) + " rules with " + std::to_string(bytes) +
          " bytes of patterns and descriptions, and the limits are " + std::to_string(rules_max) +
          " and " + std::to_string(rule_text_bytes_max) + "; delete rules, or use * in patterns"});
}

// A new rule starts at the version of the schema, so that it repeats no version of a deleted rule.
void upsert_rule(RuleBook& book, const RuleChange& change, std::uint64_t schema_version,
                 WallTime now) {
  wire::LimitRule rule = change.rule;
  rule.version = schema_version;
  rule.modified_at = now;
  if (const auto found = book.find(rule.pattern); found != book.end()) {
    const wire::LimitRule& before = found->second;
    if (change.keeps_rate) rule.limits.rate = before.limits.rate;
    const bool is_same = rule.limits == before.limits && rule.is_disabled == before.is_disabled;
    rule.version = before.version + (is_same ? 0 : 1);
    if (is_same) rule.modified_at = before.modified_at;
  }
  book[change.rule.pattern] = std::move(rule);
}

}  // namespace

MaybeReply upsert_rules(Call& call) {
  const auto changes = rule_changes_in(call, upsert_from_json);
  if (!changes) return changes.error();
  RuleBook book;
  const auto edit = [&](const wire::Schema& schema, wire::FlowRules& flow) -> OrRefused<void> {
    book = take_rules(flow.rules, *changes);
    const WallTime now = call.needs.clock.wall();
    for (const RuleChange& change : *changes) {
      TRY_VOID(check_precondition(book, change));
      upsert_rule(book, change, schema.version + 1, now);
    }
    put_rules(flow.rules, book);
    return check_rule_book_size(flow.rules);
  };
  const auto stored = call.needs.registry.edit_flow(flow_control_feature, edit);
  if (!stored) return refused(stored.error());
  auto rules = nlohmann::ordered_json::array();
  for (const RuleChange& change : *changes)
    rules.push_back(rule_json(book.at(change.rule.pattern)));
  return json_reply(200, rules);
}

MaybeReply delete_rules(Call& call) {
  const auto changes = rule_changes_in(call, deletion_from_json);
  if (!changes) return changes.error();
  std::vector<std::string> deleted;
  const auto edit = [&](const wire::Schema&, wire::FlowRules& flow) -> OrRefused<void> {
    RuleBook book = take_rules(flow.rules, *changes);
    deleted.clear();
    for (const RuleChange& change : *changes) {
      if (book.contains(change.rule.pattern)) deleted.push_back(change.rule.pattern);
    }
    for (const RuleChange& change : *changes) {
      TRY_VOID(check_precondition(book, change));
      book.erase(change.rule.pattern);
    }
    return {};
  };
  const auto stored = call.needs.registry.edit_flow(flow_control_feature, edit);
  if (!stored) return refused(stored.error());
  return json_reply(200, nlohmann::ordered_json(deleted));
}

}  // namespace perdure::admin
