#include "sim/framework/trace/departure.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <vector>

#include "sim/framework/trace/view.h"

namespace perdure::sim::trace {
namespace {

constexpr std::size_t lines_max = 6;

bool is_compared(const Moment& moment) {
  switch (moment.what) {
    case What::mark:
    case What::role:
    case What::seal:
    case What::trim: return moment.level != io::Level::debug;
    case What::invoke:
    case What::retry:
    case What::answer: return true;
    default: return false;
  }
}

// The first entries of `story` in that span of time for which `other` has no equal one left.
std::vector<std::uint64_t> only_in(const Story& story, const Story& other, std::uint64_t from,
                                   std::uint64_t until) {
  const auto key_of = [](const Story& in, const Moment& moment) {
    return std::tuple(in.host_name(moment.host), moment.what, in.text(moment.name),
                      in.text(moment.detail));
  };
  std::map<decltype(key_of(story, {})), std::int64_t> left;
  for (const Moment& moment : other.moments()) {
    if (is_compared(moment)) ++left[key_of(other, moment)];
  }
  std::vector<std::uint64_t> numbers;
  for (std::uint64_t number = 1; number <= story.size() && numbers.size() < lines_max; ++number) {
    const Moment& moment = story.moment(number);
    if (!is_compared(moment) || left[key_of(story, moment)]-- > 0) continue;
    if (from <= moment.at && moment.at <= until) numbers.push_back(number);
  }
  return numbers;
}

std::string lines_of(const Story& story, const std::vector<std::uint64_t>& numbers,
                     std::string_view heading) {
  if (numbers.empty()) return "";
  std::string text = fmt::format("{}\n", heading);
  for (const std::uint64_t number : numbers) text += line_of(story, number, false) + "\n";
  return text;
}

}  // namespace

void add_departure(Story& failing, std::uint64_t fault, const Story& without) {
  About& about = failing.about;
  const Moment& injected = failing.moment(fault);
  const auto added = only_in(failing, without, injected.at, about.time);
  const auto lacking = only_in(without, failing, injected.at, about.time);
  about.departure =
      fmt::format("without its {} fault, the run {}. That fault is:\n{}\n",
                  failing.text(injected.name) == "second fault" ? "second" : "last",
                  without.about.passed() ? "passes" : "fails the check " + without.about.check,
                  line_of(failing, fault, false));
  if (added.empty() && lacking.empty()) {
    about.departure +=
        "both runs have the same log events and client operations until the failure\n";
    return;
  }
  about.departs_at = std::min(added.empty() ? UINT64_MAX : failing.moment(added.front()).at,
                              lacking.empty() ? UINT64_MAX : without.moment(lacking.front()).at);
  about.departure += fmt::format("the runs first differ at {:.6f} s\n{}{}",
                                 static_cast<double>(about.departs_at) / 1e9,
                                 lines_of(failing, added, "only with the fault:"),
                                 lines_of(without, lacking, "only without it:"));
}

}  // namespace perdure::sim::trace
