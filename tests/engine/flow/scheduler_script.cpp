// Drives the scheduler of one partition from text, and plays the part of apply. An invocation is
// named by its ticket. A lane keeps two entries in memory. script_rules.h has further commands.
//
//   add SCOPE[/LIMIT_KEY] [service=Svc] [count=3] [started]     "-" is no scope
//                                                      The service Cart has an exclusive handler.
//   decide [attempts=16] [others=4] [max=2] [hold]     `hold` leaves the record unapplied
//   apply                                              applies the record that was held
//   ask SCOPE[/LIMIT_KEY] [undecided=2] [attempts=16] [in_invoker=9]      for a free slot
//   end 1 2      kill 3      granted 4      failover
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/flow/scheduler.h"
#include "tests/engine/flow/script_rules.h"

namespace perdure::flow {
namespace {

wire::InvocationId id_of(std::uint64_t ticket) { return {.partition_key = ticket}; }

class Driver {
 public:
  std::string answer(const tests::Command& c) {
    if (rules_.apply(c)) return "";
    if (c.verb == "add") return add(c);
    if (c.verb == "ask") return ask(c);
    if (c.verb == "decide") return decide(c);
    if (c.verb == "apply") return apply();
    if (c.verb == "failover") return fail_over();
    for (const std::string& word : c.words) change(c.verb, std::stoull(word));
    return "";
  }

 private:
  struct Leader {
    Rates rates;
    Scheduler scheduler{rates, {.lane_entries = 2, .all_entries = 100}, wire::features_known};
  };

  std::string add(const tests::Command& c) {
    const std::string& name = c.words.at(0);
    const std::size_t slash = name.find('/');
    const auto service = c.fields.find("service");
    const std::string lane =
        tables::lane_prefix({.scope = name == "-" ? "" : name.substr(0, slash),
                             .limit_key = slash == std::string::npos ? "" : name.substr(slash + 1),
                             .service = service == c.fields.end() ? "Svc" : service->second,
                             .handler = "run",
                             .has_started = tests::has_word(c, "started")});
    const std::uint64_t first = last_ticket_ + 1;
    for (std::uint64_t i = 0; i < tests::number(c, "count", 1); ++i) {
      waiting_[++last_ticket_] = lane;
      leader_->scheduler.added(lane, {.ticket = last_ticket_, .row = row_of(last_ticket_)});
    }
    return std::to_string(first) +
           (first == last_ticket_ ? "" : " to " + std::to_string(last_ticket_)) + "\n";
  }

  tables::WaitingRow row_of(std::uint64_t ticket) const {
    const bool is_object = tables::lane_in(waiting_.at(ticket)).value().service == "Cart";
    return {.id = id_of(ticket),
            .handler_type = is_object ? wire::HandlerType::exclusive : wire::HandlerType::plain};
  }

  std::string release_lock(std::uint64_t ticket, tables::Lane lane) {
    lane.lacks_lock = true;
    const std::string& name = waiting_[++last_ticket_] = tables::lane_prefix(lane);
    leader_->scheduler.added(name, {.ticket = last_ticket_, .row = row_of(last_ticket_)});
    return " " + std::to_string(ticket) + "(releases its lock, and is " +
           std::to_string(last_ticket_) + ")";
  }

  void change(const std::string& verb, std::uint64_t ticket) {
    if (verb == "kill") {
      leader_->scheduler.removed(waiting_.at(ticket), ticket);
      waiting_.erase(ticket);
    } else if (verb == "granted") {
      slots_.at(ticket).requesting.reset();
      leader_->scheduler.put_slot(id_of(ticket), slots_.at(ticket));
    } else {
      CHECK(verb == "end");
      slots_.erase(ticket);
      leader_->scheduler.erase_slot(id_of(ticket));
    }
  }

  void refill() {
    while (const auto refill = leader_->scheduler.next_refill()) {
      std::vector<Scheduler::Entry> entries;
      bool is_all = true;
      for (const auto& [ticket, lane] : waiting_) {
        if (lane != refill->lane || ticket < refill->from_ticket) continue;
        is_all = entries.size() < refill->entries_max;
        if (!is_all) break;
        entries.push_back({.ticket = ticket, .row = row_of(ticket)});
      }
      leader_->scheduler.refilled(*refill, std::move(entries), is_all);
    }
  }

  std::string decide(const tests::Command& c) {
    std::string text;
    std::size_t left = tests::number(c, "max", 100);
    do {
      refill();
      leader_->scheduler.decide(rules_.schema, rules_.now,
                                {.limit = tests::number(c, "attempts", 1000),
                                 .used = running() + tests::number(c, "others")},
                                left, record_);
      left -= record_.size();
      leader_->rates.flush(rules_.now, record_);
      if (tests::has_word(c, "hold")) return std::to_string(record_.size()) + " decided\n";
      text += apply_record();
    } while (left > 0 && leader_->scheduler.has_work());
    return summary(text);
  }

  std::string ask(const tests::Command& c) const {
    const std::string& name = c.words.at(0);
    const std::size_t slash = name.find('/');
    const wire::Target target{
        .service = "Svc",
        .handler = "run",
        .scope = name.substr(0, slash),
        .limit_key = slash == std::string::npos ? "" : name.substr(slash + 1)};
    const Capacity capacity{.limit = tests::number(c, "attempts", 1000),
                            .used = running(),
                            .dispatched = tests::number(c, "in_invoker")};
    return leader_->scheduler.free_slot_for(rules_.schema, id_of(0), target, capacity,
                                            tests::number(c, "undecided"))
               ? "free\n"
               : "must wait\n";
  }

  std::size_t running() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(slots_, [](const auto& slot) { return !slot.second.requesting; }));
  }

  std::string apply() { return summary(apply_record()); }

  std::string summary(const std::string& dispatched) const {
    return (dispatched.empty() ? "nothing" : "dispatched" + dispatched) +
           "; slots=" + std::to_string(leader_->scheduler.slots()) +
           " lanes=" + std::to_string(leader_->scheduler.lanes()) + "\n" +
           ScriptRules::text_of(leader_->scheduler.next_opening());
  }

  std::string apply_record() {
    std::string text;
    for (const wire::Command& command : std::exchange(record_, {})) {
      if (const auto* mark = std::get_if<wire::MarkRate>(&command.body)) {
        marks_[mark->counter] = mark->full_at_us;
      } else {
        text += dispatch(std::get<wire::Dispatch>(command.body));
      }
    }
    leader_->scheduler.applied();
    return text;
  }

  std::string dispatch(const wire::Dispatch& dispatch) {
    if (!waiting_.contains(dispatch.ticket)) return "";
    const tables::Lane lane = tables::lane_in(waiting_.at(dispatch.ticket)).value();
    change("kill", dispatch.ticket);
    if (dispatch.releases_lock) return release_lock(dispatch.ticket, lane);
    tables::SlotRow& slot = slots_[dispatch.ticket];
    slot = {.ticket = dispatch.ticket, .scope = lane.scope, .limit_key = lane.limit_key};
    if (dispatch.action == wire::DispatchAction::request_permit) {
      slot.requesting = wire::PermitGroup{
          .service = lane.service, .handler = lane.handler, .is_start = !lane.has_started};
    }
    leader_->scheduler.put_slot(dispatch.id, slot);
    return " " + std::to_string(dispatch.ticket) + (slot.requesting ? "(permit)" : "");
  }

  std::string fail_over() {
    record_.clear();
    leader_ = std::make_unique<Leader>();
    for (const auto& [ticket, slot] : slots_) leader_->scheduler.put_slot(id_of(ticket), slot);
    for (const auto& [ticket, lane] : waiting_) leader_->scheduler.found(lane);
    for (const auto& [counter, full_at_us] : marks_) leader_->rates.load(counter, full_at_us);
    return "";
  }

  ScriptRules rules_;
  std::unique_ptr<Leader> leader_ = std::make_unique<Leader>();
  std::vector<wire::Command> record_;
  std::uint64_t last_ticket_ = 0;
  std::map<std::uint64_t, std::string> waiting_;  // their lanes
  std::map<std::uint64_t, tables::SlotRow> slots_;
  std::map<std::string, std::uint64_t> marks_;
};

}  // namespace
}  // namespace perdure::flow

int main(int argc, char** argv) {
  perdure::flow::Driver driver;
  return tests::script_main(argc, argv, [&driver](const auto& c) { return driver.answer(c); });
}
