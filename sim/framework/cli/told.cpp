#include "sim/framework/cli/told.h"

#include <iostream>

#include "engine/base/number.h"
#include "sim/framework/cli/child.h"
#include "sim/framework/cli/extension.h"
#include "sim/framework/cli/last_fault.h"
#include "sim/framework/cli/workers.h"
#include "sim/framework/trace/story_file.h"

namespace perdure::sim::cli {

namespace {

constexpr std::string_view story_piece = "story", history_piece = "history";
constexpr std::uint32_t telling_takes = 3;  // times as long, at most

std::unique_ptr<trace::Story> untold(const OneSeed& seed) {
  auto story = std::make_unique<trace::Story>();
  story->about.token = seed.token.text();
  story->about.build = source_id();
  story->about.scenario = seed.plan.name;
  story->about.tale = seed.plan.story;
  story->about.seed = seed.token.seed;
  return story;
}

void tell_into(trace::Story& story, const OneSeed& seed, Config config) {
  config.story = &story;
  const Verdict verdict = seed.run(std::move(config));
  trace::About& about = story.about;
  about.drawn = verdict.drawn;
  about.events = verdict.events;
  about.time = verdict.time;
  about.digest = verdict.digest;
  if (!verdict.finding) return;
  about.check = verdict.finding->check;
  about.subject = verdict.finding->subject;
  about.detail = verdict.finding->detail;
  about.context = verdict.finding->context;
  about.stuck = verdict.finding->stuck;
}

// What the run could no longer say itself.
void tell_death(trace::Story& story, const SeedResult& death) {
  trace::Moment last;
  if (story.size() > 0) last = story.moment(story.size());
  story.add({.event = last.event,
             .at = last.at,
             .cause = story.size(),
             .what = trace::What::check,
             .level = io::Level::error,
             .name = story.text(death.check),
             .detail = story.text(death.detail)});
  trace::About& about = story.about;
  about.check = death.check;
  about.subject = death.subject;
  about.detail = death.detail;
  about.found_at_event = about.events = last.event;
  about.time = last.at;
}

}  // namespace

std::unique_ptr<trace::Story> tell_here(const OneSeed& seed, const Config& config) {
  auto story = untold(seed);
  tell_into(*story, seed, config);
  return story;
}

std::unique_ptr<trace::Story> tell(const OneSeed& seed, const Config& config) {
  const Heard heard = in_child(telling_takes * seconds_per_seed, [&](const Say& say) {
    const auto story = untold(seed);
    const auto say_story = [&] { say(story_piece, trace::to_bytes(*story)); };
    before_death(say_story);
    tell_into(*story, seed, config);
    say_story();
    if (config.history != nullptr) say(history_piece, *config.history);
  });
  auto story = untold(seed);
  if (const auto said = heard.pieces.find(story_piece); said != heard.pieces.end()) {
    if (auto whole = trace::from_bytes(said->second)) *story = std::move(*whole);
  }
  if (const auto said = heard.pieces.find(history_piece); said != heard.pieces.end()) {
    *config.history = said->second;
  }
  if (heard.status != 0) {
    tell_death(*story, result_of_death(seed.token.seed, heard));
  } else {
    std::cerr << heard.errors;  // of whoever prints while looking for a bug
  }
  return story;
}

Result<std::unique_ptr<trace::Story>> find_story(const std::string& token_or_file, bool force) {
  if (extension().owns && extension().owns(token_or_file)) return extension().trace(token_or_file);
  if (!Token::looks_like_one(token_or_file)) {
    const auto bytes = trace::read_file(token_or_file);
    if (bytes && trace::is_story(*bytes)) {
      TRY(story, trace::from_bytes(*bytes));
      return std::make_unique<trace::Story>(std::move(story));
    }
  }
  TRY(seed, find_seed(token_or_file, force));
  auto story = tell(seed);
  compare_without_last_fault(seed, *story);
  return story;
}

Result<std::uint64_t> event_number(const std::string& text) {
  const std::string_view digits =
      text.starts_with("event:") ? std::string_view(text).substr(6) : std::string_view(text);
  const auto number = number_in(digits);
  if (!number)
    return fail(Code::invalid,
                "invalid event '" + text + "'; give its number, for example event:812345");
  return *number;
}

}  // namespace perdure::sim::cli
