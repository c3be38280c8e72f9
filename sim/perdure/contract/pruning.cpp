// Which deployments POST /deployments/prune removes.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule prunes = {"deployments.md#remove-old-deployments",
                         "It removes exactly the deployments that nothing needs."};

constexpr Rule keeps_texts = {"deployments.md#remove-old-deployments",
                              "Until then, a replaced deployment shows what it has declared."};

class PruningCase {
 public:
  explicit PruningCase(Session& session) : s_(session) {}

  void run() {
    for (int step = 0; step < 5; ++step) add_revision();
    revisions_.push_back({.id = deploy("auto"), .serves = true});
    if (s_.one_in(2)) add_rolled_back();
    if (s_.one_in(2)) {
      revisions_.push_back({.id = deploy("auto"), .serves = true});
      s_.admin_ok("PUT /deployments/" + revisions_.back().id + "/traffic",
                  {{"percent", s_.one_of({0, 50})}});
    }
    expect_pruned(/*is_dry_run=*/true);
    expect_pruned(/*is_dry_run=*/false);
    for (Revision& revision : revisions_) {
      if (revision.invocation.empty()) continue;
      s_.admin_ok("PATCH /invocations/" + std::exchange(revision.invocation, "") + "/kill");
    }
    expect_pruned(/*is_dry_run=*/false);
  }

 private:
  struct Revision {
    std::string id;
    std::string invocation;  // the unfinished one that needs it, if any
    bool serves = false;
  };

  std::string deploy(const std::string& handler) {
    Json declared = handler_of(handler);
    declared["documentation"] = std::string(s_.one_of<std::size_t>({10, 5000, 6000}), 'd');
    const std::string id =
        s_.deploy(Json::array({service_of(s_.name, "SERVICE", Json::array({declared}))})).id;
    documentation_[id] = declared["documentation"];
    return id;
  }

  void expect_texts() {
    for (const Revision& revision : revisions_) {
      const Json shown = s_.admin_ok("GET /deployments/" + revision.id);
      s_.expect_equal(keeps_texts,
                      shown.at("services").at(0).at("handlers").at(0).value("documentation", ""),
                      documentation_.at(revision.id));
    }
  }

  // Its invocation has completed, is suspended, or runs and has stored no step.
  void add_revision() {
    const std::uint64_t kind = s_.below(4);
    const std::string handler = kind == 0 ? "silent" : "auto";
    Revision& revision = revisions_.emplace_back(Revision{.id = deploy(handler)});
    if (kind == 3) return;
    const std::string id =
        s_.send(s_.name + "/" + handler, kind == 1 ? "wait" : "", s_.draw_scope());
    s_.expect_attempt(prunes, handler);
    s_.eventually(
        prunes, [&] { return s_.status_of(id); },
        kind == 0 ? "running" : (kind == 1 ? "suspended" : "completed"));
    if (kind != 2) revision.invocation = id;
  }

  void add_rolled_back() {
    Revision& revision = revisions_.emplace_back(Revision{.id = deploy("only_here")});
    if (!s_.one_in(3)) revision.invocation = s_.send(s_.name + "/only_here?delay=1d");
    s_.admin_ok("POST /deployments/" + revision.id + "/rollback");
  }

  void expect_pruned(bool is_dry_run) {
    expect_texts();
    const Json result = s_.admin_ok("POST /deployments/prune", {{"dry_run", is_dry_run}});
    const Json left = s_.admin_ok("GET /deployments").at("deployments");
    const auto is_unneeded = [](const Revision& each) {
      return !each.serves && each.invocation.empty();
    };
    for (const Revision& each : revisions_) {
      const Json draining = item_with(result.at("draining"), "id", each.id);
      s_.expect_equal(prunes,
                      {{"removed", !item_with(result.at("removed"), "id", each.id).is_null()},
                       {"invocations", draining.is_null() ? Json(0) : draining.at("invocations")},
                       {"left", !item_with(left, "id", each.id).is_null()}},
                      {{"removed", is_unneeded(each)},
                       {"invocations", each.invocation.empty() ? 0 : 1},
                       {"left", is_dry_run || !is_unneeded(each)}});
    }
    if (!is_dry_run) std::erase_if(revisions_, is_unneeded);
  }

  Session& s_;
  std::vector<Revision> revisions_;
  std::map<std::string, Json> documentation_;  // by deployment
};

}  // namespace

void check_pruning(Session& session) { PruningCase(session).run(); }

}  // namespace perdure::sim::contract
