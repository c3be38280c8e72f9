#include "sim/perdure/workloads/races/api_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/tables/keys.h"

namespace perdure::sim {
namespace {

constexpr std::chrono::milliseconds wall_tolerance{2};

// Empty if no command follows.  A pause may be left to the handler, and is then not logged as sent.
std::string_view command_of(ApiCall call) {
  switch (call) {
    case ApiCall::cancel: return "Cancel";
    case ApiCall::kill: return "Kill";
    case ApiCall::resume: return "Resume";
    case ApiCall::purge:
    case ApiCall::purge_journal: return "Purge";
    default: return "";
  }
}

int admin_status(ApiCall call, const InvocationState& state) {
  const bool completed = state.stage == Stage::completed;
  if (call == ApiCall::purge || call == ApiCall::purge_journal) return completed ? 200 : 409;
  if (completed) return 409;
  if (call == ApiCall::cancel) return state.has_begun() ? 202 : 200;
  if (call == ApiCall::resume) return state.has_begun() ? 200 : 425;
  if (call != ApiCall::pause) return 200;
  if (!state.has_begun()) return 409;
  return state.stage == Stage::running ? 202 : 200;
}

bool is_result(const InvocationState& state, const Answered& response) {
  if (state.stage != Stage::completed) return false;
  if (const auto* value = std::get_if<wire::Value>(&state.outcome)) {
    return response.status == 200 && response.body == value->content;
  }
  const auto* failure = std::get_if<wire::Failure>(&state.outcome);
  return failure != nullptr && std::cmp_equal(response.status, failure->code) &&
         response.body.contains(failure->message);
}

bool justifies(ApiCall call, const InvocationState& state, const Answered& response) {
  if (state.stage == Stage::absent) return response.status == 404;
  if (call == ApiCall::attach) return is_result(state, response);
  if (call == ApiCall::output) {
    return state.is_live() ? response.status == 470 : is_result(state, response);
  }
  if (call != ApiCall::status) return response.status == admin_status(call, state);
  std::string_view stage = state.has_begun() ? "started" : "created";
  if (state.stage == Stage::completed) stage = "completed";
  return response.status == 200 && response.body.contains(fmt::format(R"("stage":"{}")", stage));
}

std::string_view sql_status(Stage stage) {
  if (stage == Stage::queued) return "inboxed";
  return stage == Stage::running ? "invoked" : name_of(stage);
}

std::string stages_in(const std::vector<InvocationState>& states) {
  std::string text;
  for (const InvocationState& state : states) {
    if (text.ends_with(name_of(state.stage))) continue;
    text.append(text.empty() ? "" : ", ").append(name_of(state.stage));
  }
  return text;
}

// What the servers' clocks may have shown during a request.
struct ClockRange {
  WallTime earliest, latest;
  bool is_unbounded = false;  // a clock has been stepped or corrected

  bool may_be_before(WallTime time) const {
    return is_unbounded || earliest <= time + wall_tolerance;
  }
  bool may_be_after(WallTime time) const { return is_unbounded || time <= latest + wall_tolerance; }
};

ClockRange clocks_during(Universe& universe, const std::vector<std::string>& nodes,
                         ApiModel::Window window) {
  ClockRange range = {.earliest = WallTime::max(), .latest = {}};
  for (const std::string& node : nodes) {
    const HostClocks& clocks = universe.host(node).clocks();
    range.earliest = std::min(range.earliest, clocks.wall(window.from));
    range.latest = std::max(range.latest, clocks.wall(universe.loop.now()));
    range.is_unbounded |= clocks.stepped();
  }
  range.is_unbounded |= range.earliest != window.earliest;  // the end of the faults removes offsets
  return range;
}

// A leader whose clock has passed the hour of a result forgets its id first, and drops the hour's
// rows later.  Until then a scan shows the result on a server by whose clock it has not expired.
bool may_await_sweep(const InvocationState& state, const ClockRange& clocks) {
  return state.stage == Stage::completed && clocks.may_be_before(state.kept_until) &&
         clocks.may_be_after(tables::end_of(tables::bucket_of(state.kept_until)));
}

}  // namespace

std::string_view name_of(ApiCall call) {
  switch (call) {
    case ApiCall::cancel: return "cancel";
    case ApiCall::kill: return "kill";
    case ApiCall::pause: return "pause";
    case ApiCall::resume: return "resume";
    case ApiCall::purge: return "purge";
    case ApiCall::purge_journal: return "purge-journal";
    case ApiCall::output: return "output";
    case ApiCall::attach: return "attach";
    case ApiCall::status: return "status";
  }
  UNREACHABLE();
}

ApiModel::Window ApiModel::open() const {
  Window window = {.from = universe_.loop.now(), .earliest = WallTime::max()};
  for (const std::string& node : nodes_) {
    window.earliest = std::min(window.earliest, universe_.host(node).clocks().wall(window.from));
  }
  return window;
}

void ApiModel::sending(ApiCall call, const Id& id) {
  // A restored cluster has inherited the requests of earlier clients.
  const auto is_inherited = [this](Nanos at) { return at <= created_at_; };
  const auto inherited =
      std::ranges::count_if(timeline_.requests(id, command_of(call)), is_inherited);
  ++sent_.try_emplace({id, command_of(call)}, inherited).first->second;
}

// A result counts as absent once its retention has passed by the clock of the server that is asked.
std::vector<InvocationState> ApiModel::visible(const Id& id, Window window) const {
  const ClockRange clocks = clocks_during(universe_, nodes_, window);
  std::vector<InvocationState> states;
  for (const InvocationState& state : timeline_.states_since(id, window.from)) {
    const bool completed = state.stage == Stage::completed;
    const bool had_expired =
        completed && state.since < window.from && !clocks.may_be_before(state.kept_until);
    if (!had_expired) states.push_back(state);
    if (completed && clocks.may_be_after(state.kept_until)) states.emplace_back();
  }
  return states;
}

bool ApiModel::are_unchanged(const std::vector<Id>& ids, Window window) const {
  return std::ranges::all_of(ids, [&](const Id& id) { return visible(id, window).size() <= 1; });
}

std::string ApiModel::check(ApiCall call, const Id& id, Window window,
                            const Answered& response) const {
  const std::vector<InvocationState> states = visible(id, window);
  const auto justified = [&](const InvocationState& state) {
    return justifies(call, state, response);
  };
  if (std::ranges::any_of(states, justified)) {
    return check_command(call, id, window, response.status);
  }
  // A leader returns a result without checking that it still leads, so a replaced one may return a
  // result that has been purged since.
  const bool reads_result = call == ApiCall::output || call == ApiCall::attach;
  const auto was_result = [&](const InvocationState& state) { return is_result(state, response); };
  if (reads_result && nodes_.size() > 1 &&
      std::ranges::any_of(timeline_.states_since(id, 0), was_result)) {
    return "";
  }
  return fmt::format("{} of {} returned {} '{}', but during the request it was: {}", name_of(call),
                     id.text(), response.status, response.body.substr(0, 200), stages_in(states));
}

std::string ApiModel::check_command(ApiCall call, const Id& id, Window window, int status) const {
  const std::string_view command = command_of(call);
  if (command.empty()) return "";
  const std::span<const Nanos> applied = timeline_.requests(id, command);
  if (const std::size_t sent = sent_.at({id, command}); applied.size() > sent) {
    return fmt::format("{} requests to {} {} took effect {} times", sent, name_of(call), id.text(),
                       applied.size());
  }
  if (status / 100 != 2 || (!applied.empty() && applied.back() >= window.from)) return "";
  return fmt::format("{} of {} returned {}, but no such command was applied", name_of(call),
                     id.text(), status);
}

std::string ApiModel::check_send(const Id& id, Window window, const Answered& response) const {
  const std::vector<InvocationState> states = visible(id, window);
  const auto is_absent = [](const InvocationState& state) { return state.stage == Stage::absent; };
  const bool says_new = response.body.contains(R"("Accepted")");
  const bool may_be_new = std::ranges::any_of(states, is_absent);
  if (!std::ranges::all_of(states, is_absent) && (may_be_new || !says_new)) return "";
  return fmt::format("a send returned '{}', but during the request {} was: {}", response.body,
                     id.text(), stages_in(states));
}

std::string ApiModel::check_rows(const std::vector<Id>& ids, Window window,
                                 const Answered& response) const {
  const auto body = nlohmann::json::parse(response.body, nullptr, /*allow_exceptions=*/false);
  if (response.status != 200 || !body.is_object() || !body.contains("rows")) {
    return fmt::format("a query returned {} '{}'", response.status, response.body.substr(0, 200));
  }
  const ClockRange clocks = clocks_during(universe_, nodes_, window);
  const auto has_unswept_row = [&](const Id& id) {
    const auto states = timeline_.states_since(id, 0);
    return std::ranges::any_of(states.first(states.size() - 1), [&](const InvocationState& state) {
      return may_await_sweep(state, clocks);
    });
  };
  std::map<Id, std::size_t> rows_of;
  for (const nlohmann::json& row : body["rows"]) {
    const auto id = Id::from_text(row.value("id", ""));
    if (!id) return "a query returned the row " + row.dump();
    ++rows_of[*id];
    const std::vector<InvocationState> states = visible(*id, window);
    const auto matches = [&row](const InvocationState& state) {
      return row.value("status", "") == sql_status(state.stage) &&
             (!state.has_begun() || row.value("journal_size", 0u) == state.entries);
    };
    if (std::ranges::any_of(states, matches)) continue;
    if (row.value("status", "") == "completed" && has_unswept_row(*id)) continue;
    return fmt::format("a query returned {}, but during the query it was: {}", row.dump(),
                       stages_in(states));
  }
  // A scan is not a snapshot, so only an invocation that did not change must have exactly one row.
  for (const Id& id : ids) {
    const std::vector<InvocationState> states = visible(id, window);
    if (states.size() > 1 || states.front().stage == Stage::absent || rows_of[id] == 1) continue;
    if (rows_of[id] > 1 && has_unswept_row(id)) continue;
    return fmt::format("a query returned {} rows for {}, which was {} all the time", rows_of[id],
                       id.text(), stages_in(states));
  }
  return "";
}

}  // namespace perdure::sim
