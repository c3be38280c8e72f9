// The commands that both flow drivers use to change the schema and the time.
//
//   rule PATTERN [concurrency=2] [rate=2 per=1000 burst=1] [disabled]
//   limit SUBJECT [concurrency=2] [rate=2 per=1000 burst=1] [paused]
//   time MILLISECONDS
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/schema.h"
#include "tests/support/script_fields.h"

namespace perdure::flow {

struct ScriptRules {
  // Returns false if the command is none of the above.
  bool apply(const tests::Command& c) {
    if (c.verb == "time") {
      now = WallTime(std::chrono::milliseconds(std::stoll(c.words.at(0))));
      return true;
    }
    if (c.verb == "rule") {
      put(schema.flow.rules, &wire::LimitRule::pattern,
          {.pattern = c.words.at(0),
           .limits = limits_in(c),
           .is_disabled = tests::has_word(c, "disabled")});
    } else if (c.verb == "limit") {
      put(schema.flow.cluster_limits, &wire::ClusterLimit::subject,
          {.subject = c.words.at(0),
           .limits = limits_in(c),
           .is_paused = tests::has_word(c, "paused")});
    } else {
      return false;
    }
    ++schema.version;
    return true;
  }

  static std::string text_of(const std::optional<WallTime>& next) {
    return next ? "next at " + std::to_string(next->time_since_epoch().count()) + "\n" : "";
  }

  wire::Schema schema;
  WallTime now;

 private:
  static wire::Limits limits_in(const tests::Command& c) {
    const auto number = [&c](const std::string& field) {
      return static_cast<std::uint32_t>(tests::number(c, field));
    };
    wire::Limits limits;
    if (number("concurrency") > 0) limits.concurrency = number("concurrency");
    if (number("rate") > 0) {
      limits.rate = wire::Rate{.count = number("rate"),
                               .interval = std::chrono::milliseconds(number("per")),
                               .burst = number("burst")};
    }
    return limits;
  }

  template <class Item>
  static void put(std::vector<Item>& items, std::string Item::* name, Item item) {
    std::erase_if(items, [&](const Item& other) { return other.*name == item.*name; });
    items.push_back(std::move(item));
    std::ranges::sort(items, {}, name);
  }
};

}  // namespace perdure::flow
