// sim/perdure/check/observers.h
//
// Checks that look on while things happen, from outside of every host.
//
//   Journals       journal-prefix: of two attempts' journals one begins with the other;
//                  start-differs: key, random seed and protocol version stay the same
//                  journal-twice: no completion, and no signal but a cancel, is there twice
//                  journal-mismatch: a deterministic handler meets its own commands, and the
//                  head of its request is about it
//                  seeds-differ: no two invocations draw the same random numbers
//                  busy-loop: nobody is given the same journal again and again without a pause
//                  per-key-exclusion (PP-4): no exclusive handler of an object begins
//                  before the one that had begun has answered
//                  timer-early (TMR-1): what was asked for later does not begin before
//   Epochs         epochs-grow (PP-1): of two leaderships of a partition, the one that is
//                  announced later has the greater epoch, across all lives of a node.  Of
//                  several nodes one may hear late that it led: each life on its own
//                  epoch-unique: no epoch of a partition is announced twice
//
// What replicas of partitions do is looked at by replicas.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "sim/framework/world/recorder.h"
#include "sim/perdure/check/history.h"
#include "sim/perdure/fakes/handlers/watch.h"

namespace perdure::sim {

class Journals final : public HandlerWatch {
 public:
  explicit Journals(History::Report report) : report_(std::move(report)) {}

  void started(std::string_view invocation, std::string_view told) override;
  void replayed(std::string_view invocation, std::string_view frames) override;
  void mismatched(std::string_view invocation, std::string_view detail) override;
  void ran(std::string_view invocation, std::string_view name) override;
  void awakeable(std::string_view token, std::string_view id) override;
  void ended(std::string_view invocation) override;
  void began(std::string_view invocation, std::string_view service, std::string_view key,
             std::string_view handler, bool exclusive) override;

  void gave_up(std::string_view invocation) override;
  void seeded(std::string_view invocation, std::uint64_t random_seed) override;
  bool may_go_on(std::string_view token) override;
  void notified(std::string_view invocation, std::uint32_t replayed, std::uint32_t nth,
                std::string_view frame) override;
  void acknowledged(std::string_view invocation, std::uint32_t command) override;

  // `other` also hears what attempts are given: journals, notifications and acknowledgements.
  void forward_to(HandlerWatch& other) { other_ = &other; }
  void set_clock(std::function<Nanos()> now) { now_ = std::move(now); }
  // Of a handler that wants to wait: it need not from now on, and whether it said so already.
  void let_go_on(std::string_view token) { may_go_on_.emplace(token); }
  bool hesitated(std::string_view token) const { return hesitated_.contains(token); }
  // A deployment of that release was accepted: what is new begins there.
  void released(std::string release) { release_ = std::move(release); }
  const std::string& release() const { return release_; }  // empty: the first
  // Somebody kills it: it may be over from now on, whether its handler knows or not.
  void excuse(std::string_view invocation) { over_.emplace(invocation); }
  // "Map/k1": invocations of it end without their handlers' doing.
  void not_exclusive(std::string object) { not_exclusive_.insert(std::move(object)); }
  // Results of this service are soon forgotten: the same name may begin another life.
  void lives_again(std::string service) { lives_again_.insert(std::move(service)); }
  // The same of one name.  An attempt of its first life may reach a handler after its second.
  void will_be_purged(std::string_view invocation) { many_lives_.emplace(invocation); }
  // How much earlier than not_before() says a handler may begin at the moment.
  void allow_early_starts(std::function<Nanos()> allowance) { allowance_ = std::move(allowance); }
  // "Counter/k1/add" may not begin earlier than that.
  void not_before(std::string handler, Nanos earliest) {
    earliest_.emplace(std::move(handler), earliest);
  }

  // What a client that knows the token would be told.
  std::optional<std::string> awakeable_of(std::string_view token) const;
  std::uint64_t attempts() const { return attempts_; }
  std::uint64_t attempts_at(std::string_view invocation) const;
  // Between its last attempt and the one before, whose handler had given up.
  Nanos last_pause(std::string_view invocation) const;
  std::uint64_t runs() const { return runs_; }

 private:
  void check_told_once(std::string_view invocation, std::string_view frames);
  void check_pace(std::string_view invocation, std::string_view frames);

  struct Pace {
    std::uint64_t attempts = 0;  // all of them
    Nanos gave_up_at = 0, last_pause = 0;
    // Those that were given a journal of this length, within a second.
    std::size_t bytes = 0;
    Nanos since = 0;
    std::uint32_t alike = 0;
  };

  const History::Report report_;
  std::map<std::string, std::string, std::less<>> longest_;  // journal, by invocation
  std::map<std::string, std::string, std::less<>> started_;  // what it was told, by invocation
  std::map<std::string, std::string, std::less<>> awakeables_;
  std::uint64_t attempts_ = 0, runs_ = 0;
  std::string release_;
  std::function<Nanos()> now_, allowance_;
  HandlerWatch* other_ = nullptr;
  std::map<std::string, std::string, std::less<>> holders_;  // object -> invocation
  std::set<std::string, std::less<>> over_;                  // invocations
  std::set<std::string, std::less<>> not_exclusive_;         // objects
  std::set<std::string, std::less<>> lives_again_;           // services
  std::set<std::string, std::less<>> many_lives_;            // invocations of those
  std::map<std::string, Nanos, std::less<>> earliest_;
  std::map<std::string, Pace, std::less<>> paces_;            // by invocation
  std::map<std::uint64_t, std::string> seeds_;                // whose they are
  std::set<std::string, std::less<>> may_go_on_, hesitated_;  // tokens
};

class Epochs {
 public:
  explicit Epochs(History::Report report) : report_(std::move(report)) {}
  void attach(Recorder& recorder);
  std::uint64_t moves() const { return moves_; }  // of a leader to another node

 private:
  const History::Report report_;
  std::map<std::pair<std::string, std::uint64_t>, std::uint64_t> last_;       // by node, partition
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::string> announced_;  // epochs: by whom
  std::map<std::uint64_t, std::string> leader_;                               // by partition
  std::uint64_t moves_ = 0;
};

}  // namespace perdure::sim
