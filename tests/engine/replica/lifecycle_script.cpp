// Drives Lifecycle and LogRenewal from text.  Times are in milliseconds.
//
//   assign [replicas=1,2] [leader=1]      placement changes; prints the role of node 1
//   begin at=0 | succeeded | failed at=5 [broken|corrupt]
//   follows | leads [log_ended] [features_behind]      whether the role goes on
//   damage | replaced | accepted          events of the tables
//   fitness at=0 well|could_be_better|fragile|cannot_write
#include "engine/replica/lifecycle.h"

#include <string>

#include "engine/replica/log_renewal.h"
#include "tests/support/script_fields.h"

namespace perdure::replica {
namespace {

std::string in_ms(Duration duration) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    const Instant at = Instant() + std::chrono::milliseconds(tests::number(c, "at"));
    if (c.verb == "assign") return assign(c);
    if (c.verb == "failed") return failed(c, at);
    if (c.verb == "fitness") return fitness(c, at);
    if (c.verb == "follows") return tests::yes_or_no(lifecycle_.keeps_following(role_));
    if (c.verb == "damage") return lifecycle_.damage_seen() ? "ends its role\n" : "ignored\n";
    if (c.verb == "leads") {
      return tests::yes_or_no(
          lifecycle_.keeps_leading({.assigned = role_,
                                    .log_ended = tests::has_word(c, "log_ended"),
                                    .features_behind = tests::has_word(c, "features_behind")}));
    }
    if (c.verb == "begin") {
      lifecycle_.begin(at);
      return lifecycle_.suspects_damage() ? "reads its tables in full\n" : "";
    }
    if (c.verb == "succeeded") {
      lifecycle_.succeeded();
    } else if (c.verb == "replaced") {
      lifecycle_.tables_replaced();
    } else if (c.verb == "accepted") {
      lifecycle_.tables_accepted();
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  std::string assign(const tests::Command& c) {
    cluster::PlanLine line{.replicas = tests::numbers<NodeId>(c, "replicas")};
    if (c.fields.contains("leader")) line.leader = NodeId(tests::number(c, "leader"));
    role_ = role_in(c.fields.empty() ? nullptr : &line, NodeId(1));
    if (role_ == Role::none) return "none\n";
    return role_ == Role::leader ? "leader\n" : "follower\n";
  }

  std::string failed(const tests::Command& c, Instant at) {
    std::optional<Error> broken;
    if (tests::has_word(c, "broken")) broken = Error{Code::failed, ""};
    if (tests::has_word(c, "corrupt")) broken = Error{Code::corrupt, ""};
    const Lifecycle::Retry retry = lifecycle_.failed(at, broken);
    return std::string(retry.report ? "reports, " : "") + (retry.close ? "closes, " : "") +
           "pauses " + in_ms(retry.pause) + "\n";
  }

  std::string fitness(const tests::Command& c, Instant at) {
    using Fitness = log::NodesetFitness;
    const std::map<std::string, Fitness> names = {{"well", Fitness::well},
                                                  {"could_be_better", Fitness::could_be_better},
                                                  {"fragile", Fitness::fragile},
                                                  {"cannot_write", Fitness::cannot_write}};
    const LogRenewal::Step step = renewal_.poll(names.at(c.words.at(0)), at);
    if (step == LogRenewal::Step::renew) return "renew\n";
    if (step == LogRenewal::Step::drain_and_renew) return "drain and renew\n";
    const std::optional<Instant> deadline = renewal_.deadline();
    return deadline ? "keep until " + in_ms(*deadline - Instant()) + "\n" : "keep\n";
  }

  Lifecycle lifecycle_;
  LogRenewal renewal_;
  Role role_ = Role::none;
};

}  // namespace
}  // namespace perdure::replica

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::replica::Driver());
}
