#include "engine/log/sealing.h"

#include <algorithm>
#include <set>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/log/transfer_timeout.h"

namespace perdure::log {
namespace {

constexpr Duration one_question = std::chrono::seconds(2);     // before it is asked again
constexpr Duration ask_anew = std::chrono::milliseconds(200);  // answers that do not decide
constexpr Duration repair_pause = std::chrono::milliseconds(50);
constexpr Duration spares_after = std::chrono::seconds(1);        // of waiting for members
constexpr std::uint64_t copy_bytes = 256 << 10;                   // in one question, about
constexpr std::uint64_t window_offsets = std::uint64_t{1} << 16;  // of one digest
// Records that are not committed are in some writer's window, which is smaller.
constexpr std::uint64_t uncommitted_max = (std::uint64_t{1} << 20) - 1;

std::vector<TailAnswer> as_answers(const std::map<NodeId, TailReply>& replies,
                                   const States& states) {
  std::vector<TailAnswer> answers;
  for (const auto& [node, reply] : replies) {
    answers.push_back(
        {.node = node,
         .last = reply.last,
         .known_committed = reply.committed,
         .sealed = reply.sealed,
         .authoritative = !reply.lost_data && is_authoritative(state_of(states, node))});
  }
  return answers;
}

std::vector<Digest> as_digests(const std::map<NodeId, DigestReply>& replies, const States& states) {
  std::vector<Digest> digests;
  for (const auto& [node, reply] : replies) {
    digests.push_back(
        {.node = node,
         .trim_point = reply.trim_point,
         .held = reply.held,
         .authoritative = !reply.lost_data && is_authoritative(state_of(states, node)),
         .writable = !reply.takes_no_more});
  }
  return digests;
}

// One loglet of one caller: what every step needs.
class Journey {
 public:
  Journey(const Reach& reach, io::Trace& trace, const Loglet& loglet, Instant deadline)
      : reach_(reach), trace_(trace), loglet_(loglet), deadline_(deadline) {}

  Result<SealedLoglet> seal(Instant uses_spares_from, std::function<Replication()> required = {}) {
    required_ = std::move(required);
    uses_spares_from_ = uses_spares_from;
    const std::uint64_t partition = partition_of(loglet_.id).raw();
    trace_.event(io::Level::debug, "log.seal.started",
                 {{"partition", partition}, {"loglet", loglet_.id.raw()}});
    TRY(sealed, find_and_repair_tail());
    trace_.event(
        io::Level::debug, "log.seal.done",
        {{"partition", partition}, {"loglet", loglet_.id.raw()}, {"last", sealed.last.raw()}});
    return sealed;
  }

  Result<SealedLoglet> find_and_repair_tail() {
    while (true) {
      TRY(decision,
          ask_tails([this](NodeId node) { return reach_.seal(node, loglet_.id, soon()); }));
      if (const auto* at = std::get_if<SealedAt>(&decision)) return SealedLoglet{.last = at->last};
      if (relocation_ || std::holds_alternative<Repair>(decision)) {
        auto repaired = relocation_ ? relocate(*relocation_) : repair(std::get<Repair>(decision));
        // A write quorum holds it now.  Asked again, another few might not say so.
        if (repaired || repaired.error().code == Code::cancelled) return repaired;
        // Nothing is trimmed before the loglet has ended, so waiting would not make room; nor
        // does it make a record smaller that is too large for the others.
        const Code why = repaired.error().code;
        if (why == Code::full || why == Code::invalid) doubtful_ = Doubtful::left_behind;
        digest_patience_ = std::min(2 * digest_patience_, one_question);
      }
      TRY_VOID(pause(repair_pause));
    }
  }

  Result<TailDecision> look() {
    return ask_tails(
        [this](NodeId node) { return reach_.tail(node, {.loglet = loglet_.id}, soon()); });
  }

  Result<Scrubbed> scrub(Offset first, Offset last) {
    Scrubbed scrubbed;
    while (first <= last) {
      const Offset end = std::min(last, first + (knob("log.scrubbed_offsets", window_offsets) - 1));
      TRY(plan, plan_of({.first = first, .last = end, .aim = Aim::copies}));
      scrubbed.records += end - first + 1;
      for (const CopyOrder& order : plan.orders) {
        CHECK(first <= order.first);
        CHECK(order.last <= end);
        // All of it is committed, so every node may take it in any order.
        Result<void> copied = carry_out(order, order.last);
        // The timeout has grown meanwhile, and the next scrub would start with a short one again.
        if (!copied && copied.error().code == Code::timed_out)
          copied = carry_out(order, order.last);
        TRY_VOID(copied);
        TRY_VOID(copy_trim_point(order.to));
        scrubbed.copied += (order.last - order.first + 1) * order.to.size();
      }
      first = end.next();
    }
    return scrubbed;
  }

 private:
  Instant soon() const { return std::min(deadline_, reach_.fibers.now() + one_question); }

  Result<void> pause(Duration span) {
    if (reach_.fibers.now() >= deadline_) {
      PROBE("log.seal_timed_out");
      return fail(Code::timed_out, "loglet " + std::to_string(loglet_.id.raw()) +
                                       ": too few nodes of its nodeset responded in time");
    }
    return reach_.fibers.sleep_until(std::min(deadline_, reach_.fibers.now() + span));
  }

  Placement placement() const {
    return effective(loglet_.nodeset, loglet_.replication, reach_.states());
  }

  Placement lasting_placement() const {
    return lasting(loglet_.nodeset, loglet_.replication, reach_.states());
  }

  // Until the answers decide; AskMore only when time is up for these.
  Result<TailDecision> ask_tails(Survey<TailReply>::Ask ask) {
    const Placement place = placement();
    while (true) {
      Survey<TailReply> survey(reach_.fibers, place.nodeset, ask);
      auto decision = decide(survey, place);
      survey.stop();
      if (!decision) return std::unexpected(decision.error());
      const bool decided = !std::holds_alternative<AskMore>(*decision) &&
                           !std::holds_alternative<SealFirst>(*decision);
      // A member whose disk hangs still answers, but a repair cannot count on it.
      const bool lacks_targets = std::holds_alternative<Repair>(*decision) && !unwritable_.empty();
      relocation_ = decided && !lacks_targets ? std::nullopt : find_relocation(survey, place);
      PROBE_IF(decided && relocation_, "log.relocated_from_unwritable_member");
      if (!relocation_) unwritable_.clear();  // They get another chance.
      if (decided || relocation_) return *decision;
      TRY_VOID(pause(ask_anew));
    }
  }

  // Waits for more answers while more may come; then a little, and gives up on these.
  Result<TailDecision> decide(Survey<TailReply>& survey, const Placement& place) {
    TailDecision decision = AskMore();
    Instant until = deadline_;
    while (true) {
      auto woken = survey.wait(until);
      if (!woken && woken.error().code == Code::cancelled) return std::unexpected(woken.error());
      const auto answers = as_answers(survey.answers(), reach_.states());
      decision =
          find_tail(place.nodeset, place.replication, answers, lasting_placement(), doubtful_);
      // With more answers there may be less to repair, or nothing.
      const bool may_be_spared =
          doubtful_ == Doubtful::left_behind && std::holds_alternative<Repair>(decision);
      const bool open_question = may_be_spared || std::holds_alternative<AskMore>(decision) ||
                                 std::holds_alternative<SealFirst>(decision);
      if (!open_question || !woken) return decision;
      const bool all_answered = answers.size() == place.nodeset.size();
      if (all_answered) return decision;
      Nodes answered;
      for (const TailAnswer& answer : answers) answered.push_back(answer.node);
      if (is_f_majority(place.nodeset, place.replication, answered)) {
        until = std::min(until, reach_.fibers.now() + ask_anew);
      }
    }
  }

  // --- repairing ---

  std::optional<Relocation> find_relocation(const Survey<TailReply>& survey,
                                            const Placement& place) const {
    if (reach_.fibers.now() < uses_spares_from_ || reach_.servers == nullptr) return std::nullopt;
    std::vector<Member> spares;
    for (const Candidate& candidate : reach_.servers->members()) {
      if (candidate.alive && candidate.state == StorageState::read_write &&
          !unwritable_.contains(candidate.member.node))
        spares.push_back(candidate.member);
    }
    std::vector<TailAnswer> answers = as_answers(survey.answers(), reach_.states());
    for (TailAnswer& answer : answers) answer.writable = !unwritable_.contains(answer.node);
    return plan_relocation(place.nodeset, place.replication, answers, spares, doubtful_,
                           required_ ? required_() : place.replication);
  }

  Result<SealedLoglet> relocate(const Relocation& relocation) {
    CHECK(relocation.first <= relocation.last);
    CHECK(relocation.to.size() >= relocation.replication.copies);
    PROBE("log.tail_relocated");
    PROBE_IF(relocation.replication != placement().replication, "log.replication_lowered");
    TRY_VOID(carry_out({.first = relocation.first,
                        .last = relocation.last,
                        .from = relocation.from,
                        .to = relocation.to},
                       relocation.first.prev()));
    return SealedLoglet{
        .last = relocation.last, .added = relocation.added, .replication = relocation.replication};
  }

  Result<SealedLoglet> repair(const Repair& repair) {
    CHECK(repair.first <= repair.last);
    trace_.event(
        io::Level::info, "log.repair.started",
        {{"loglet", loglet_.id.raw()}, {"first", repair.first.raw()}, {"last", repair.last.raw()}});
    Offset first = repair.first;
    if (repair.last - Offset(0) > uncommitted_max && first < repair.last) {
      first = std::max(first, Offset(repair.last.raw() - uncommitted_max));
    }
    TRY(plan, plan_of({.first = first, .last = repair.last, .aim = Aim::tail}));
    Offset committed = plan.committed;
    for (const CopyOrder& order : plan.orders) {
      // Oldest first, so that no copy gets a hole above what is committed.
      CHECK(order.first > committed);
      CHECK(order.last <= repair.last);
      TRY_VOID(carry_out(order, std::max(committed, order.first.prev())));
      committed = order.last;
    }
    return SealedLoglet{.last = repair.last};
  }

  Result<RepairPlan> plan_of(RepairRange range) {
    const Placement place = placement();
    Survey<DigestReply> survey(reach_.fibers, place.nodeset, [&](NodeId node) {
      return reach_.digest(node, {.loglet = loglet_.id, .first = range.first, .last = range.last},
                           soon());
    });
    Result<RepairPlan> plan = decide(survey, place, range);
    for (const auto& [node, reply] : survey.answers())
      trimmed_ = std::max(trimmed_, reply.trim_point);
    survey.stop();
    return plan;
  }

  // A node whose disk hangs still reports what it stores, and may always be the first to do so.
  std::vector<Digest> without_doubtful_targets(std::vector<Digest> digests) const {
    std::set<NodeId> doubtful = failed_targets_;
    for (const Candidate& each :
         reach_.servers != nullptr ? reach_.servers->members() : std::vector<Candidate>()) {
      if (!each.alive) doubtful.insert(each.member.node);
    }
    for (Digest& digest : digests)
      digest.writable = digest.writable && !doubtful.contains(digest.node);
    return digests;
  }

  Result<RepairPlan> decide(Survey<DigestReply>& survey, const Placement& place,
                            RepairRange range) {
    Instant until = deadline_;
    while (true) {
      auto woken = survey.wait(until);
      if (!woken && woken.error().code == Code::cancelled) return std::unexpected(woken.error());
      const auto digests = as_digests(survey.answers(), reach_.states());
      const Placement lasting = lasting_placement();
      RepairDecision decision = plan_repair(place.nodeset, place.replication,
                                            without_doubtful_targets(digests), range, lasting);
      if (std::holds_alternative<MoreDigests>(decision)) {
        decision = plan_repair(place.nodeset, place.replication, digests, range, lasting);
        if (std::holds_alternative<RepairPlan>(decision) && woken &&
            digests.size() < place.nodeset.size()) {
          PROBE("log.repair_waits_for_better_target");
          until = std::min(until, reach_.fibers.now() + digest_patience_);
          continue;
        }
        if (std::holds_alternative<RepairPlan>(decision)) failed_targets_.clear();
      }
      if (const auto* plan = std::get_if<RepairPlan>(&decision)) {
        // A scrub waits for all who are not gone for good: a copy elsewhere is one less to make.
        const bool all_answered = std::ranges::all_of(lasting.nodeset, [&](const Member& member) {
          return survey.answers().contains(member.node);
        });
        if (range.aim == Aim::tail || all_answered || !woken) return *plan;
        until = std::min(until, reach_.fibers.now() + one_question);
        continue;
      }
      if (digests.size() == place.nodeset.size() || !woken) return not_planned(decision);
      // The only node that had these records may have gone since.  Then asking for tails again
      // decides without them, so this does not wait for it long.
      if (range.aim == Aim::tail && std::holds_alternative<Stuck>(decision)) {
        PROBE("log.tail_on_no_node");
        until = std::min(until, reach_.fibers.now() + digest_patience_);
      }
    }
  }

  std::unexpected<Error> not_planned(const RepairDecision& decision) const {
    const std::string name = "loglet " + std::to_string(loglet_.id.raw());
    if (const auto* stuck = std::get_if<Stuck>(&decision)) {
      trace_.event(io::Level::warn, "log.repair.stuck",
                   {{"loglet", loglet_.id.raw()}, {"offset", stuck->at.raw()}});
      return fail(Code::corrupt, name + ": offset " + std::to_string(stuck->at.raw()) +
                                     " was not found on any node of the nodeset");
    }
    return fail(Code::timed_out, name + ": too few nodes reported which records they store");
  }

  // Oldest first; `committed` lets the first in where there is a hole before it.
  Result<void> carry_out(const CopyOrder& order, Offset committed) {
    CHECK(order.first <= order.last);
    CHECK(!order.from.empty());
    Offset first = order.first;
    while (first <= order.last) {
      TRY(records, read(order, first));
      CHECK(!records.empty());
      const Offset last = first + (records.size() - 1);
      for (const NodeId to : order.to) {
        const auto write = [&](Instant deadline) {
          return reach_.repair(to,
                               {.loglet = loglet_.id,
                                .first = first,
                                .committed = std::max(committed, first.prev()),
                                .records = records},
                               std::min(deadline, deadline_));
        };
        const auto written = transfer_timeout_.run(reach_.fibers, write);
        if (!written) {
          failed_targets_.insert(to);
          unwritable_.insert(to);
        }
        TRY_VOID(written);
      }
      first = last.next();
    }
    trace_.event(
        io::Level::info, "log.records.copied",
        {{"loglet", loglet_.id.raw()}, {"first", order.first.raw()}, {"last", order.last.raw()}});
    return {};
  }

  // A node that had no record of the loglet has ignored its trims. If the others are lost, the
  // trimmed records would count as missing. If this fails, the node's Sweeper makes up for it.
  Result<void> copy_trim_point(const Nodes& targets) const {
    if (trimmed_ == Offset(0)) return {};
    for (const NodeId node : targets)
      TRY_VOID(reach_.trim(node, {.loglet = loglet_.id, .point = trimmed_}, soon()));
    return {};
  }

  Result<std::vector<std::string>> read(const CopyOrder& order, Offset first) {
    std::optional<Error> why;
    for (const NodeId from : order.from) {
      const ReadAsk request{.loglet = loglet_.id,
                            .first = first,
                            .last = order.last,
                            .bytes_max = knob("log.copy_bytes", copy_bytes)};
      auto reply = transfer_timeout_.run(reach_.fibers, [&](Instant deadline) {
        return reach_.read(from, request, std::min(deadline, deadline_));
      });
      if (reply && !reply->records.empty()) return std::move(reply->records);
      if (!reply) why = reply.error();
      if (why && why->code == Code::cancelled) break;
    }
    if (why) return std::unexpected(*why);
    return fail(Code::retry_later, "cannot repair loglet " + std::to_string(loglet_.id.raw()) +
                                       ": the nodes that reported a record no longer return it");
  }

  const Reach& reach_;
  io::Trace& trace_;
  const Loglet& loglet_;
  const Instant deadline_;
  Doubtful doubtful_ = Doubtful::kept;
  Offset trimmed_;  // by any node that has sent a digest
  TransferTimeout transfer_timeout_;
  std::set<NodeId> failed_targets_;  // of copies
  std::set<NodeId> unwritable_;      // the same, since no relocation was last possible
  Instant uses_spares_from_ = io::never;
  std::function<Replication()> required_;
  std::optional<Relocation> relocation_;  // if the latest answers need one
  Duration digest_patience_ = ask_anew;   // with who may hold what no other does; grows
};

}  // namespace

Result<Offset> seal_loglet(const Reach& reach, io::Trace& trace, const Loglet& loglet,
                           Instant deadline) {
  TRY(sealed, Journey(reach, trace, loglet, deadline).seal(io::never));
  return sealed.last;
}

Result<SealedLoglet> seal_with_spares(const Reach& reach, io::Trace& trace, const Loglet& loglet,
                                      Instant deadline) {
  return seal_with_spares(reach, trace, loglet, deadline, {});
}

Result<SealedLoglet> seal_with_spares(const Reach& reach, io::Trace& trace, const Loglet& loglet,
                                      Instant deadline, std::function<Replication()> required) {
  return Journey(reach, trace, loglet, deadline)
      .seal(reach.fibers.now() + spares_after, std::move(required));
}

Result<TailDecision> look_for_tail(const Reach& reach, const Loglet& loglet, Instant deadline) {
  struct Nothing final : io::Trace {
    bool wants(io::Level) const override { return false; }
    void event(io::Level, std::string_view, std::initializer_list<io::Field>) override {}
    void count(std::string_view, std::uint64_t) override {}
  } untold;  // looking is no event
  return Journey(reach, untold, loglet, deadline).look();
}

Result<Scrubbed> scrub_loglet(const Reach& reach, io::Trace& trace, const Loglet& loglet,
                              Offset first, Offset last, Instant deadline) {
  Reach paced = reach;
  paced.is_bulk = true;
  return Journey(paced, trace, loglet, deadline).scrub(first, last);
}

}  // namespace perdure::log
