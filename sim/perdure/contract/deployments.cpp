// Which deployment runs an invocation, through registrations, splits, rollbacks and deletions.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule follows_shares = {"traffic_split.md#where-an-invocation-runs",
                                 "A new invocation runs on a deployment that has a share."};
constexpr Rule keeps_side = {"traffic_split.md#where-an-invocation-runs",
                             "A larger share moves keys only to the canary."};
constexpr Rule stays_pinned = {"traffic_split.md#rollback",
                               "A pinned invocation stays, unless it is resumed elsewhere."};
constexpr Rule shows_split = {"traffic_split.md#monitoring",
                              "The API and SQL show the role and share of each revision."};
constexpr Rule registers = {"deployments.md#registration", "Each field has its effect."};
constexpr Rule names_caller = {"deployments.md#registration",
                               "A request names the cluster and the invocation."};
constexpr Rule takes_turns = {"deployments.md#registration",
                              "Changes that arrive together take effect one after the other."};
constexpr Rule deletes = {"http_api.md#register-a-deployment", "A deletion needs force."};

class SplitsCase {
 public:
  explicit SplitsCase(Session& session) : s_(session) {}

  void run() {
    add(100);
    std::string pinned, pinned_to;
    const std::uint64_t pinned_at = s_.below(4);
    for (std::uint64_t step = 0; step < 6; ++step) {
      change();
      check_views();
      for (int call = 0; call < 3; ++call) check_call(fmt::format("k{}", s_.below(4)), "");
      if (step != pinned_at) continue;
      const AttemptPtr attempt = check_call("pinned", "wait");
      pinned = attempt->id();
      pinned_to = attempt->deployment;
      s_.eventually(stays_pinned, [&] { return s_.status_of(pinned); }, "suspended");
    }
    check_pinned(pinned, pinned_to);
  }

 private:
  struct Revision {
    Deployment* deployment = nullptr;
    int number = 0;
    int percent = 100;
    bool is_rolled_back = false;
  };

  // The highest revision that receives everything, and the one above it that has a share.
  Revision& stable() {
    return *std::find_if(revisions_.rbegin(), revisions_.rend(), [](const Revision& each) {
      return each.percent == 100 && !each.is_rolled_back;
    });
  }
  Revision* canary() {
    for (Revision* each = &revisions_.back(); each != &stable(); --each) {
      if (!each->is_rolled_back) return each;
    }
    return nullptr;
  }

  void add(int percent) {
    Deployment& deployment = s_.describe(
        Json::array({service_of(s_.name, "VIRTUAL_OBJECT", Json::array({handler_of("auto")}))}));
    Json body = {{"uri", deployment.uri()}};
    if (percent < 100) body["traffic_percent"] = percent;
    const Json registered = s_.admin_ok("POST /deployments", body);
    deployment.id = registered.at("id");
    const int number = revisions_.empty() ? 1 : revisions_.back().number + 1;
    s_.expect_equal(shows_split, registered.at("services").at(0).at("revision"), number);
    revisions_.push_back({.deployment = &deployment, .number = number, .percent = percent});
  }

  // At most one revision has a share, and the first always remains.
  void change() {
    const int percent = s_.one_of({0, 20, 50, 80});
    Revision& newest = canary() != nullptr && !s_.one_in(4) ? *canary() : stable();
    const std::string path = "/deployments/" + newest.deployment->id;
    const std::uint64_t kind = s_.below(5);
    if (kind == 0 || revisions_.size() == 1 || (&newest == &revisions_.front() && kind < 3)) {
      const bool has_share =
          std::ranges::any_of(revisions_, [](const Revision& each) { return each.percent < 100; });
      add(has_share || s_.one_in(3) ? 100 : percent);
    } else if (kind == 1 && (&newest == canary() || canary() == nullptr)) {
      s_.admin_ok("POST " + path + "/rollback");
      newest.is_rolled_back = true;
    } else if (kind <= 2) {
      remove(newest);
    } else if (Revision* shared = canary(); shared != nullptr || revisions_.back().is_rolled_back) {
      Revision& changed = shared != nullptr ? *shared : revisions_.back();
      changed.percent = shared != nullptr && kind == 3 ? percent : 100;
      changed.is_rolled_back = false;
      s_.admin_ok("PUT /deployments/" + changed.deployment->id + "/traffic",
                  {{"percent", changed.percent}});
    }
  }

  void remove(const Revision& revision) {
    const std::string id = revision.deployment->id;
    if (s_.one_in(2)) {
      s_.expect_status(deletes, s_.admin("DELETE /deployments/" + id), 501);
      s_.admin_ok("DELETE /deployments/" + id + "?force=true");
    } else {
      s_.expect_members(
          deletes,
          s_.admin_ok("POST /deployments/bulk-delete", {{"deployment_ids", {id}}, {"force", true}}),
          {{"succeeded", {id}}, {"failed", Json::array()}});
    }
    s_.expect_status(deletes, s_.admin("GET /deployments/" + id), 404);
    std::erase_if(revisions_, [&id](const Revision& each) { return each.deployment->id == id; });
  }

  void check_views() {
    const Revision* const split = canary();
    s_.expect_members(shows_split, s_.admin_ok("GET /services/" + s_.name),
                      {{"deployment_id", stable().deployment->id},
                       {"revision", stable().number},
                       {"canary", split == nullptr ? Json()
                                                   : Json{{"deployment_id", split->deployment->id},
                                                          {"revision", split->number},
                                                          {"percent", split->percent}}}});
    const Json rows = s_.rows("SELECT * FROM sys_traffic WHERE service_name = '" + s_.name + "'");
    s_.expect_equal(shows_split, rows.size(), revisions_.size());
    for (const Revision& each : revisions_) {
      std::string role = each.is_rolled_back ? "rolled_back" : "replaced";
      int percent = 0;
      if (&each == split) std::tie(role, percent) = std::pair("canary", each.percent);
      if (&each == &stable())
        std::tie(role, percent) =
            std::pair("stable", 100 - (split != nullptr ? split->percent : 0));
      const std::string& id = each.deployment->id;
      s_.expect_members(
          shows_split, item_with(rows, "deployment_id", id),
          {{"revision", each.number}, {"role", role}, {"basis_points", 100 * percent}});
      if (!s_.one_in(revisions_.size())) continue;
      s_.expect_members(shows_split,
                        s_.admin_ok("GET /deployments/" + id + "/traffic").at("services").at(0),
                        {{"revision", each.number}, {"role", role}, {"percent", percent}});
    }
  }

  AttemptPtr check_call(const std::string& key, const std::string& input) {
    s_.send(fmt::format("{}/{}/auto", s_.name, key), input);
    AttemptPtr attempt = s_.expect_attempt(follows_shares, "auto");
    const Revision* const split = canary();
    const bool is_on_canary =
        split != nullptr && split->percent > 0 && attempt->deployment == split->deployment->name;
    if (!is_on_canary)
      s_.expect_equal(follows_shares, attempt->deployment, stable().deployment->name);
    if (split == nullptr) return attempt;
    Sides& sides = sides_[{split->deployment->name, key}];
    if (is_on_canary) sides.canary_from = std::min(sides.canary_from, split->percent);
    if (!is_on_canary) sides.stable_up_to = std::max(sides.stable_up_to, split->percent);
    s_.expect(keeps_side, sides.stable_up_to < sides.canary_from,
              fmt::format("{} was on the canary at {} %, but not at {} %", key, sides.canary_from,
                          sides.stable_up_to));
    return attempt;
  }

  void check_pinned(const std::string& id, std::string deployment) {
    const bool exists = std::ranges::any_of(
        revisions_, [&](const Revision& each) { return each.deployment->name == deployment; });
    if (!exists || s_.one_in(2)) {
      const Revision& target = s_.one_in(2) ? stable() : revisions_[s_.below(revisions_.size())];
      const std::string where = &target == &stable() ? "latest" : target.deployment->id;
      s_.admin_ok("PATCH /invocations/" + id + "/pause");
      if (s_.one_in(2)) {
        s_.admin_ok("PATCH /invocations/" + id + "/resume?deployment=" + where);
      } else {
        s_.admin_ok("POST /internal/invocations_batch_operations/resume",
                    {{"invocation_ids", {id}}, {"deployment", where}});
      }
      deployment = target.deployment->name;
      s_.expect_equal(stays_pinned, s_.expect_attempt(stays_pinned, "auto")->deployment,
                      deployment);
      s_.eventually(stays_pinned, [&] { return s_.status_of(id); }, "suspended");
    }
    s_.resolve_awakeable(id);
    s_.expect_equal(stays_pinned, s_.expect_attempt(stays_pinned, "auto")->deployment, deployment);
  }

  struct Sides {
    int stable_up_to = 0, canary_from = 100;
  };

  Session& s_;
  std::vector<Revision> revisions_;                             // lowest first
  std::map<std::pair<std::string, std::string>, Sides> sides_;  // by canary and key
};

// `asked` has the fields of a registration that are in force.
void check_registered(Session& s, const Deployment& deployment, const Json& asked) {
  const bool uses_http1 = asked.value("use_http_11", false);
  const Json headers = asked.value("additional_headers", Json());
  const Json shown = {{"uri", deployment.uri()},
                      {"http_version", uses_http1 ? "HTTP/1.1" : "HTTP/2.0"},
                      {"additional_headers", headers},
                      {"metadata", asked.value("metadata", Json())}};
  s.expect_members(registers, s.admin_ok("GET /deployments/" + deployment.id), shown);
  s.expect_members(registers,
                   item_with(s.admin_ok("GET /deployments").at("deployments"), "id", deployment.id),
                   shown);
  s.expect_equal(
      registers,
      s.rows("SELECT ty, services FROM sys_deployment WHERE id = '" + deployment.id + "'"),
      Json::array({{{"ty", "http"}, {"services", {s.name}}}}));
  s.send(s.name + "/auto");
  const AttemptPtr attempt = s.expect_attempt(registers, "auto");
  const auto header = [&attempt](std::string_view name) {
    const std::string* const value = io::find_header(attempt->head.headers, name);
    return value != nullptr ? *value : "";
  };
  s.expect_equal(registers,
                 {attempt->deployment, attempt->http == io::HttpVersion::http1, header("x-label")},
                 {deployment.name, uses_http1, headers.is_null() ? "" : headers.at("x-label")});
  s.expect_equal(names_caller,
                 {header("x-restate-cluster-name"), header("x-restate-invocation-id")},
                 {s.setup().options.cluster_name, attempt->id()});
}

}  // namespace

void check_deployments(Session& session) { SplitsCase(session).run(); }

void check_registration(Session& s) {
  const auto services = [&s](const char* type) {
    return Json::array({service_of(s.name, type, Json::array({handler_of("auto")}))});
  };
  const auto labels = [&s] { return Json{{"x-label", std::to_string(s.below(1000))}}; };
  const auto left_out = [] { return Json(); };
  const FieldValues values = {{"additional_headers", labels},
                              {"metadata", labels},
                              {"auth", left_out},
                              {"dry_run", left_out}};
  Deployment* current = &s.describe(services("SERVICE"));
  Json asked = s.draw_body("POST /deployments", values);
  asked["uri"] = current->uri();
  Json dry = asked;
  dry["dry_run"] = true;
  s.admin_ok("POST /deployments", dry);
  s.expect_status(registers, s.admin("GET /services/" + s.name), 404);
  const Response created = s.admin("POST /deployments", asked);
  s.expect_status(registers, created, 201);
  const std::string id = current->id = created.json.at("id");
  check_registered(s, *current, asked);

  Json again = s.draw_body("POST /deployments", values);
  again["uri"] = current->uri();
  s.expect_equal(registers, s.admin_ok("POST /deployments", again).at("id"), id);
  if (again.value("force", false)) asked = again;
  check_registered(s, *current, asked);

  // An update moves it to another address, and cannot change its metadata.
  const std::string update = (s.one_in(3) ? "PUT /v2/deployments/" : "PATCH /deployments/") + id;
  Deployment& moved = s.describe(services("SERVICE"));
  Json change = s.draw_body(
      update, {{"auth", left_out}, {"metadata", [&] { return asked.value("metadata", Json()); }}});
  change.update(
      {{"uri", moved.uri()}, {"additional_headers", labels()}, {"use_http_11", s.one_in(2)}});
  s.admin_ok(update, change);
  if (!change.value("dry_run", false)) {
    moved.id = id;
    current = &moved;
    asked.update(change);
  }
  check_registered(s, *current, asked);

  const bool is_breaking = s.one_in(2);
  const Json other_type = {{"uri", s.describe(services("VIRTUAL_OBJECT")).uri()},
                           {"breaking", is_breaking}};
  s.expect_status(registers, s.admin("POST /deployments", other_type), is_breaking ? 201 : 409);
  s.expect_equal(registers, s.admin_ok("GET /services/" + s.name).at("ty"),
                 is_breaking ? "VirtualObject" : "Service");
}

void check_concurrent_registrations(Session& s) {
  std::vector<Json> bodies(s.one_of<std::size_t>({2, 5, 24}));
  const Json services =
      Json::array({service_of(s.name, "SERVICE", Json::array({handler_of("auto")}))});
  for (Json& body : bodies) body = {{"uri", s.describe(services).uri()}};
  std::map<std::size_t, Json> ids;  // by revision
  for (const Response& response : s.admin_at_once("POST /deployments", bodies)) {
    s.expect_status(takes_turns, response, 201);
    ids[response.json.at("services").at(0).at("revision")] = response.json.at("id");
  }
  s.expect_equal(takes_turns, ids.size(), bodies.size());
  s.expect_members(takes_turns, s.admin_ok("GET /services/" + s.name),
                   {{"revision", bodies.size()}, {"deployment_id", ids.rbegin()->second}});
  Json all = Json::array();
  for (const auto& [revision, id] : ids) all.push_back(id);
  s.expect_members(
      deletes,
      s.admin_ok("POST /deployments/bulk-delete", {{"deployment_ids", all}, {"force", true}}),
      {{"failed", Json::array()}});
}

}  // namespace perdure::sim::contract
