#include "sim/framework/trace/why.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <sstream>

#include "sim/framework/trace/view.h"

namespace perdure::sim::trace {

namespace {

// Scheduler steps are omitted, and so is a send that the line of its arrival already describes.
bool idle_link(const Story& story, std::uint64_t number, std::uint64_t effect) {
  switch (story.moment(number).what) {
    case What::turn:
    case What::timer:
    case What::spawn:
    case What::resume:
    case What::park:
    case What::cancel:
    case What::nemesis:
    case What::tables:
    case What::objects: return true;
    case What::send: return story.moment(effect).what == What::arrive;
    default: return false;
  }
}

bool has_word(std::string_view text, std::string_view word) {
  for (std::size_t at = text.find(word); at != text.npos; at = text.find(word, at + 1)) {
    const std::size_t end = at + word.size();
    if ((at == 0 || text[at - 1] == ' ' || text[at - 1] == '=') &&
        (end == text.size() || text[end] == ' '))
      return true;
  }
  return false;
}

// The servers' last warning since the last fault, or else their last log event.
std::uint64_t last_sign_of_trouble(const Story& story) {
  std::uint64_t last_event = 0;
  for (std::uint64_t number = story.size(); number > 0; --number) {
    const Moment& moment = story.moment(number);
    if (moment.what == What::fault && last_event != 0) break;
    const bool is_logged = moment.what == What::mark || moment.what == What::role;
    if (!is_logged || moment.level == io::Level::debug || story.hosts[moment.host].helper) continue;
    if (moment.level != io::Level::info) return number;
    if (last_event == 0) last_event = number;
  }
  return last_event;
}

}  // namespace

std::string_view name_of_origin(const About& about) {
  if (!about.is_stall()) return "events that led to it, latest first";
  return about.stuck.empty() ? "the last warning or log event before the deadline, and its causes"
                             : "the last event of what is stuck, and its causes";
}

std::uint64_t origin_of_failure(const Story& story) {
  const About& about = story.about;
  if (!about.is_stall()) return face_of_event(story, about.found_at_event);
  if (about.stuck.empty()) return last_sign_of_trouble(story);
  std::istringstream stuck(about.stuck);
  const std::vector<std::string> words(std::istream_iterator<std::string>(stuck), {});
  for (std::uint64_t number = story.size(); number > 0; --number) {
    const Moment& moment = story.moment(number);
    const auto fits = [&](const std::string& word) {
      return word == story.host_name(place_of(story, moment)) || word == story.text(moment.name) ||
             has_word(story.text(moment.detail), word);
    };
    const bool is_action = moment.what != What::check && !idle_link(story, number, number);
    if (is_action && std::ranges::all_of(words, fits)) return number;
  }
  return 0;
}

std::vector<std::uint64_t> causes_of(const Story& story, std::uint64_t number) {
  std::vector<std::uint64_t> chain;
  while (number != 0 && number <= story.size()) {
    chain.push_back(number);
    number = story.moment(number).cause;
  }
  return chain;
}

std::uint64_t face_of_event(const Story& story, std::uint64_t event) {
  const std::uint64_t first = story.first_of_event(event);
  std::uint64_t face = first;
  for (std::uint64_t number = first; number != 0 && number <= story.size(); ++number) {
    if (story.moment(number).event != story.moment(first).event) break;
    if (is_transition(story.moment(number).what)) face = number;
    if (story.moment(number).what == What::check) break;
  }
  return face;
}

std::string why(const Story& story, std::uint64_t number, std::size_t links_max, bool all,
                bool colour) {
  const std::vector<std::uint64_t> chain = causes_of(story, number);
  std::string text;
  std::size_t shown = 0, folded = 0;
  for (std::size_t i = 0; i < chain.size(); ++i) {
    if (!all && i > 0 && idle_link(story, chain[i], chain[i - 1])) {
      ++folded;
      continue;
    }
    if (shown++ == links_max) {
      text += fmt::format("({} earlier steps not shown; `why --links N` shows more)\n",
                          chain.size() - i);
      break;
    }
    const Moment& moment = story.moment(chain[i]);
    const std::string_view lead = i == 0 ? "" : "because";
    text += fmt::format("{:>12.6f} {:>8}  {:<8}{}{}{}\n", static_cast<double>(moment.at) / 1e9,
                        moment.event, lead, colour && i == 0 ? "\x1b[1m" : "",
                        words_of(story, chain[i]), colour && i == 0 ? "\x1b[0m" : "");
  }
  if (folded > 0) text += fmt::format("({} scheduler steps omitted; --all shows them)\n", folded);
  return text;
}

}  // namespace perdure::sim::trace
