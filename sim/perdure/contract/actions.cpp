// Brings invocations into drawn states, applies an action to some of them by a job, a batch or one
// request each, and checks that exactly those have changed.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule has_effect = {"http_api.md#manage-invocations",
                             "An action changes the invocations that it names, and no others."};
constexpr Rule job_covers = {"http_api.md#act-on-everything-that-matches-a-filter",
                             "A job acts once on each invocation that matches, and counts them."};
constexpr Rule counts_rows = {"sql.md#fast-queries", "Counts and lists agree with the rows."};

class ActionsCase {
 public:
  explicit ActionsCase(Session& session) : s_(session) {}

  void run() {
    s_.deploy(
        Json::array({service_of(s_.name, "VIRTUAL_OBJECT", Json::array({handler_of("auto")}))}));
    for (std::uint64_t left = 2 + s_.below(10); left > 0; --left) add();
    check_states();
    for (auto& [id, each] : all_) {
      if (each.status != "suspended" || s_.one_in(2)) continue;
      s_.admin_ok("PATCH /invocations/" + id + "/pause");
      each.status = "paused";
    }
    for (int round = 0; round < 2; ++round) {
      act(s_.one_of(
          {"cancel", "kill", "pause", "resume", "restart-as-new", "purge", "purge-journal"}));
      check_states();
    }
  }

 private:
  struct Invocation {
    std::string key;  // of its object; a filter selects those that start with "in"
    std::string status;
    bool succeeded = false;
    bool has_journal = true;
    bool can_restart = false;    // and would complete again
    bool was_restarted = false;  // so a job does not restart it
  };

  void add() {
    const std::string key = fmt::format("{}{}", s_.one_in(3) ? "out" : "in", all_.size());
    const std::string status = s_.one_of({"scheduled", "suspended", "suspended", "completed"});
    const std::string id =
        s_.send(fmt::format("{}/{}/auto{}", s_.name, key, status == "scheduled" ? "?delay=1d" : ""),
                status == "suspended" ? "wait" : "", s_.draw_scope());
    const bool is_completed = status == "completed";
    all_[id] = {
        .key = key, .status = status, .succeeded = is_completed, .can_restart = is_completed};
  }

  static bool is_for_completed(const std::string& action) {
    return action.starts_with("purge") || action == "restart-as-new";
  }
  static bool applies(const std::string& action, const Invocation& each) {
    if (is_for_completed(action) != (each.status == "completed")) return false;
    return each.status != "scheduled" || action == "cancel" || action == "kill";
  }

  void act(std::string action) {
    std::vector<std::string> named, affected;
    for (const auto& [id, each] : all_) {
      if (!each.key.starts_with("in")) continue;
      if (action == "restart-as-new" && each.status == "completed" && !each.can_restart)
        return act("purge");
      named.push_back(id);
      if (applies(action, each)) affected.push_back(id);
    }
    switch (s_.below(3)) {
      case 0:
        if (action == "restart-as-new")
          std::erase_if(affected,
                        [this](const std::string& id) { return all_.at(id).was_restarted; });
        run_job(action, named, affected.size());
        break;
      case 1: run_batch(action, named, affected); break;
      default:
        for (const std::string& id : named) act_on_one(action, id);
    }
    for (const std::string& id : affected) follow(action, id);
  }

  void act_on_one(const std::string& action, const std::string& id) {
    if ((action == "cancel" || action == "kill" || action == "purge") && s_.one_in(3))
      return s_.expect_status(has_effect, s_.admin("DELETE /invocations/" + id + "?mode=" + action),
                              202);
    const std::string query =
        action == "restart-as-new" ? s_.one_of({"", "?from=0", "?deployment=keep"}) : "";
    const Response response =
        s_.admin(fmt::format("PATCH /invocations/{}/{}{}", id, action, query));
    s_.expect(has_effect, (response.status / 100 == 2) == applies(action, all_.at(id)),
              fmt::format("status {} while it is {}", response.status, all_.at(id).status));
  }

  void run_batch(const std::string& action, const std::vector<std::string>& named,
                 const std::vector<std::string>& affected) {
    const Json response = s_.admin_ok("POST /internal/invocations_batch_operations/" + action,
                                      {{"invocation_ids", named}});
    Json succeeded = Json::array();
    for (const Json& each : response.at("succeeded"))
      succeeded.push_back(each.is_object() ? each.at("old_invocation_id") : each);
    s_.expect_equal(has_effect, succeeded, affected);
    s_.expect_equal(has_effect, response.at("failed").size(), named.size() - affected.size());
  }

  void run_job(const std::string& action, const std::vector<std::string>& named,
               std::size_t applied) {
    std::size_t matched = 0;
    for (const std::string& id : named) {
      matched += is_for_completed(action) == (all_.at(id).status == "completed") ? 1 : 0;
    }
    Json request = {
        {"action", action},
        {"filter", "target_service_name = '" + s_.name + "' AND target_service_key LIKE 'in%'"},
        {"dry_run", true}};
    const Json preview = s_.admin_ok("POST /jobs", request);
    s_.expect_equal(job_covers, {preview.at("matched"), preview.at("sample").size()},
                    {matched, std::min<std::size_t>(matched, 10)});
    request.erase("dry_run");
    const io::Headers once = {{"idempotency-key", fmt::format("{}-{}", s_.name, ++jobs_)}};
    const std::string id = s_.admin("POST /jobs", request, once).json.at("id");
    s_.expect_equal(job_covers, s_.admin("POST /jobs", request, once).json.at("id"), id);
    s_.eventually(
        job_covers, [&] { return s_.admin_ok("GET /jobs/" + id).at("state"); }, "done",
        std::chrono::seconds(5));
    const Json counts = {{"state", "done"},
                         {"action", action},
                         {"matched", matched},
                         {"succeeded", applied},
                         {"skipped", matched - applied},
                         {"failed", 0}};
    s_.expect_members(job_covers, item_with(s_.admin_ok("GET /jobs").at("jobs"), "id", id), counts);
    s_.expect_members(job_covers, s_.admin_ok("DELETE /jobs/" + id), counts);
  }

  void follow(const std::string& action, const std::string& id) {
    Invocation& each = all_.at(id);
    const bool ends = action == "cancel" || action == "kill";
    if (ends && each.status == "scheduled") return (void)all_.erase(id);
    if (ends) each.status = "completed";
    if (action == "pause") each.status = "paused";
    if (action == "resume") each.status = "suspended";
    if (action == "purge-journal") each.has_journal = each.can_restart = false;
    if (action == "restart-as-new") {
      const Json restarts =
          s_.rows("SELECT id FROM sys_invocation_status WHERE restarted_from = '" + id + "'");
      const std::size_t before = all_.size();
      for (const Json& row : restarts)
        all_.try_emplace(row.at("id"), each).first->second.was_restarted = false;
      each.was_restarted = true;
      s_.expect_equal(has_effect, all_.size() - before, 1);
    }
    if (action == "purge") all_.erase(id);
  }

  void check_states() {
    Json expected = Json::object();
    std::map<std::string, int> counts;
    for (const auto& [id, each] : all_) {
      const bool is_completed = each.status == "completed";
      expected[id] = {each.status, is_completed ? (each.succeeded ? "success" : "failure") : ""};
      if (each.succeeded) expected[id].push_back(each.has_journal);
      ++counts[each.status];
    }
    const std::string from = " FROM sys_invocation WHERE target_service_name = '" + s_.name + "'";
    const auto observe = [&] {
      Json observed = Json::object();
      const Json journals =
          s_.rows("SELECT id FROM sys_journal WHERE index = 0 AND id IN (SELECT id" + from + ")");
      for (const Json& row : s_.rows("SELECT id, status, completion_result" + from)) {
        Json& state = observed[row.at("id").get<std::string>()];
        state = {row.at("status"), row.value("completion_result", "")};
        if (state[1] == "success")
          state.push_back(!item_with(journals, "id", row.at("id")).is_null());
      }
      return observed;
    };
    s_.eventually(has_effect, observe, expected, std::chrono::seconds(2));
    // A resumed invocation runs once more before it is suspended again.
    const auto count = [&] {
      std::map<std::string, int> counted;
      for (const Json& row : s_.rows("SELECT status, count(*) AS n" + from + " GROUP BY status"))
        counted[row.at("status")] = row.at("n");
      return Json(counted);
    };
    s_.eventually(counts_rows, count, counts);
    const std::uint64_t limit = 1 + s_.below(5);
    Json newest =
        s_.rows("SELECT id, created_at" + from + " ORDER BY CAST(created_at AS BIGINT) DESC, id");
    while (newest.size() > limit) newest.erase(newest.size() - 1);
    s_.expect_equal(
        counts_rows,
        s_.rows(fmt::format("SELECT id, created_at{} ORDER BY created_at DESC, id LIMIT {}", from,
                            limit)),
        newest);
  }

  Session& s_;
  std::map<std::string, Invocation> all_;  // by id
  int jobs_ = 0;
};

}  // namespace

void check_actions(Session& session) { ActionsCase(session).run(); }

}  // namespace perdure::sim::contract
