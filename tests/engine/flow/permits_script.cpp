// Drives the permits of cluster limits from text. A request is named by its ticket, and there are
// four partitions. script_rules.h has further commands.
//
//   request SERVICE/HANDLER [from=2] [count=3] [started] [schema=5] [ticket=90] [since=7]
//   decide      release 1 2      failover      confirm (the schema is up to date)
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/flow/permits.h"
#include "tests/engine/flow/script_rules.h"

namespace perdure::flow {
namespace {

constexpr std::uint64_t partitions = 4;

class Driver {
 public:
  std::string answer(const tests::Command& c) {
    if (rules_.apply(c)) return "";
    if (c.verb == "request") return request(c);
    if (c.verb == "decide") return decide();
    if (c.verb == "confirm") {
      leader_->permits.confirm_schema(leader_->permits.received());
      return "";
    }
    if (c.verb == "failover") {
      leader_ = std::make_unique<Leader>();
      for (const auto& [ticket, row] : rows_) leader_->permits.put(row);
      for (const auto& [counter, full_at_us] : marks_) leader_->rates.load(counter, full_at_us);
      return "";
    }
    CHECK(c.verb == "release");
    for (const std::string& word : c.words) {
      const std::uint64_t ticket = std::stoull(word);
      leader_->permits.erase(rows_.at(ticket).request.id, ticket);
      rows_.erase(ticket);
    }
    return "";
  }

 private:
  struct Leader {
    Rates rates;
    Permits permits{rates, partitions};
  };

  std::string request(const tests::Command& c) {
    const std::string& target = c.words.at(0);
    const std::uint64_t partition_key = (UINT64_MAX / partitions) * tests::number(c, "from") + 1000;
    const std::uint64_t first = tests::number(c, "ticket", last_ticket_ + 1);
    last_ticket_ = first - 1;
    for (std::uint64_t i = 0; i < tests::number(c, "count", 1); ++i) {
      tables::PermitRow& row = rows_[++last_ticket_];
      row.request = {.id = {.partition_key = partition_key},
                     .ticket = last_ticket_,
                     .group = {.service = target.substr(0, target.find('/')),
                               .handler = target.substr(target.find('/') + 1),
                               .is_start = !tests::has_word(c, "started")},
                     .schema_version = tests::number(c, "schema"),
                     .waiting_since = WallTime(std::chrono::seconds(tests::number(c, "since")))};
      leader_->permits.put(row);
    }
    return std::to_string(first) +
           (first == last_ticket_ ? "" : " to " + std::to_string(last_ticket_)) + "\n";
  }

  std::string decide() {
    std::vector<wire::Command> record;
    leader_->permits.decide(rules_.schema, rules_.now, 100, record);
    leader_->rates.flush(rules_.now, record);
    std::string text;
    for (const wire::Command& command : record) {
      if (const auto* mark = std::get_if<wire::MarkRate>(&command.body)) {
        marks_[mark->counter] = mark->full_at_us;
        continue;
      }
      tables::PermitRow& row = rows_.at(std::get<wire::GrantPermit>(command.body).ticket);
      text += " " + std::to_string(row.request.ticket) + (row.is_granted ? "(again)" : "");
      row.is_granted = true;
      leader_->permits.put(row);
    }
    return (text.empty() ? "nothing" : "granted" + text) +
           "; waiting=" + std::to_string(leader_->permits.waiting()) + "\n" +
           ScriptRules::text_of(leader_->permits.next_grant());
  }

  ScriptRules rules_;
  std::unique_ptr<Leader> leader_ = std::make_unique<Leader>();
  std::uint64_t last_ticket_ = 0;
  std::map<std::uint64_t, tables::PermitRow> rows_;
  std::map<std::string, std::uint64_t> marks_;
};

}  // namespace
}  // namespace perdure::flow

int main(int argc, char** argv) {
  perdure::flow::Driver driver;
  return tests::script_main(argc, argv, [&driver](const auto& c) { return driver.answer(c); });
}
