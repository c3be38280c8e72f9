#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <span>

#include "faults/catalogue.h"
#include "sim/framework/sweep/sweep.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/workloads/components/disk_losses.h"
#include "sim/perdure/workloads/components/log_hosts.h"
#include "sim/perdure/workloads/procedures/procedures.h"
#include "sim/perdure/workloads/procedures/redial.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// docs/design/simulator.md gives the waits of correct code beside these bounds.
constexpr Duration writing_bound = milliseconds(2500);  // One request may time out, after 2 s.
constexpr Duration reading_bound = seconds(3);
constexpr Duration repair_bound = seconds(3);
constexpr Duration rollover_bound = seconds(15);  // It depends on how much the writer writes.
constexpr Duration log_setup_timeout = seconds(60);
constexpr Duration detection_time = milliseconds(300);  // A controller would need about that.
constexpr PartitionId only_log{0};

class LogProcedureRun {
 public:
  LogProcedureRun(const Config& config, LogProcedure procedure)
      : procedure_(procedure),
        log_(config, faults::all_kinds()),
        experiment_(log_.experiment()),
        arena_(log_.arena()),
        sweep_(experiment_.sweep()),
        dice_(experiment_.dice("procedure")) {}

  Verdict run() {
    if (prepare()) {
      sweep_.begin(describe());
      begin();
      if (sweep_.run()) restart_and_read_all();
    }
    return experiment_.verdict();
  }

 private:
  Loop& loop() { return experiment_.universe().loop; }

  bool prepare() {
    const bool rolls_over = procedure_ == LogProcedure::wal_rollover;
    const bool is_large = dice_.below(2) == 0;
    const std::uint32_t nodes =
        rolls_over ? experiment_.setting_within("cluster.nodes", is_large ? 3 : 1, 1, 9)
                   : experiment_.setting_within("cluster.nodes",
                                                (is_large ? 5 : 3) + dice_.below(2), 3, 9);
    arena_.replication.copies = experiment_.setting_within("cluster.replication", is_large ? 3 : 2,
                                                           std::min(nodes, 2U), (nodes + 1) / 2);
    variant_ = experiment_.setting("limit.variant", dice_.below(4));
    arena_.wal = draw_wal_options(experiment_.dice("log_cluster.wal"));
    if (rolls_over) arena_.wal.segment_bytes = 64 << 10;
    arena_.wal.first_segment_bytes = arena_.wal.segment_bytes / 2;
    arena_.trims =
        rolls_over ? 0.3 : 0.03 * experiment_.setting_within("limit.trims", dice_.below(2), 0, 1);
    arena_.small_record_bytes = rolls_over ? 3000 : 300;
    arena_.calm = arena_.is_prompt = true;
    arena_.registers.delay_most = milliseconds(5);
    arena_.registers.is_silent = [this](NodeId node) {
      const std::string& name = log_.names()[node.raw() - 1];
      return sweep_.is_affected(name) && loop().now() >= detected_at_[name];
    };
    redial_restarted_hosts(experiment_.universe());
    log_.start(nodes, /*zones=*/3);
    // If the first loglet has no more members than copies, a failure leaves it no write quorum.
    const std::uint32_t founders =
        procedure_ == LogProcedure::relocation ? arena_.replication.copies : nodes;
    const auto latecomers = std::span(log_.hosts()).subspan(founders);
    for (Host* host : latecomers) host->crash(Death::power_loss);
    arena_.heir = log_.hosts()[dice_.below(founders)]->node();
    losses_.emplace(experiment_.universe(), arena_, log_.names(), experiment_.dice("losses"));
    experiment_.fault_hooks().injectors[faults::Kind::wipe_disk] =
        [this](const faults::Fault& fault) {
          const auto& wipe = std::get<faults::WipeDisk>(fault);
          losses_->replace_disk(experiment_.universe().host(wipe.host), wipe.restart_after);
        };
    // tolerates() decides which disks may be lost.
    experiment_.budget().add_set("the log", {log_.names().begin(), log_.names().end()}, nodes);
    if (!writes_up_to(Lsn(1))) return false;
    for (Host* host : latecomers) host->restart();
    return writes_up_to(Lsn(dice_.between(10, 40))) &&
           experiment_.begin_faults({.nodes = log_.names(), .helpers = {}}) &&
           catch_records_in_flight();
  }

  bool writes_up_to(Lsn enough) {
    return comes_to_be(experiment_, log_setup_timeout, "liveness.forming", [&] {
      return arena_.history.highest_acknowledged(only_log) < enough
                 ? "the writer has written too little"
                 : "";
    });
  }

  // The first fault then meets records that only some of their nodes have.
  bool catch_records_in_flight() {
    bool is_in_flight = false;
    arena_.in_flight = [&is_in_flight](const log::Loglet&, Lsn) { is_in_flight = true; };
    (void)experiment_.universe().run_until(loop().now() + nanos(log_setup_timeout),
                                           [&] { return is_in_flight; });
    arena_.in_flight = nullptr;
    loop().run(loop().now() + dice_.log_between(50 * microsecond, 3 * millisecond));
    return !loop().stopped();
  }

  Host& writer() const { return *log_.hosts()[arena_.heir.raw() - 1]; }

  void begin() {
    const std::string node = writer().name();
    if (procedure_ == LogProcedure::seal || procedure_ == LogProcedure::relocation) {
      sweep_.inject(std::array{death(node), outage(node), pause(node),
                               isolation(node, log_.names())}[variant_ % 4]);
    } else if (procedure_ == LogProcedure::renewal) {
      arena_.wants_renewal = true;
    } else if (procedure_ == LogProcedure::repair) {
      const auto& nodeset = arena_.registers.chains[only_log].chain.loglets.back().nodeset;
      sweep_.inject(lost_disk(log_.names()[nodeset[variant_ % 2].node.raw() - 1]));
    }
  }

  Procedure describe() {
    Procedure described{
        .nodes = log_.names(),
        .goals = {{"liveness.writing", writing_bound,
                   [this](Nanos since) { return unwritten(since); }},
                  {"liveness.reading", reading_bound, [this](Nanos) { return unread(); }},
                  {"liveness.repair", repair_bound, [this](Nanos) { return unrepaired(); }, true}},
        .tolerates = [this](const auto& permanent) { return tolerates(permanent); },
        .adjust_faults = [this](const IoStep& step, auto& all) { adjust_faults(step, all); },
        .on_fault = [this](const SecondFault& fault) { on_fault(fault); }};
    if (procedure_ != LogProcedure::wal_rollover) return described;
    const Recorder& recorder = experiment_.universe().recorder;
    const std::uint64_t wanted =
        recorder.hits("wal.segment.retired") + 2 * arena_.replication.copies;
    described.goals.push_back({"liveness.rollover", rollover_bound, [&recorder, wanted](Nanos) {
                                 return recorder.hits("wal.segment.retired") < wanted
                                            ? "too few WAL segments were retired"
                                            : "";
                               }});
    return described;
  }

  std::string unwritten(Nanos since) {
    if (std::exchange(written_since_, since) != since || arena_.wants_renewal)
      arena_.probes.clear();
    if (arena_.probes.contains(only_log)) return "";
    return fmt::format("the writer {} has committed no record", writer().name());
  }

  std::string unread() {
    const auto written = arena_.probes.find(only_log);
    if (written == arena_.probes.end()) return "";
    for (const Host* host : log_.hosts()) {
      if (sweep_.is_affected(host->name()) ||
          arena_.read_up_to[{host->node(), only_log}] > written->second)
        continue;
      return fmt::format("the reader on {} has not got LSN {}", host->name(),
                         written->second.raw());
    }
    return "";
  }

  std::string unrepaired() const {
    for (const auto& [node, candidate] : arena_.registers.nodes) {
      if (candidate.state != log::StorageState::read_write)
        return fmt::format("the copies that n{} has lost are not restored", node.raw());
    }
    return "";
  }

  bool tolerates(const std::vector<SecondFault>& permanent) const {
    std::set<std::string> hosts;
    for (const SecondFault& fault : permanent) hosts.insert(fault.host());
    return hosts.size() < arena_.replication.copies &&
           std::ranges::count_if(permanent, &SecondFault::loses_disk) <= 1;
  }

  // Nothing here replaces a corrupt disk or avoids a broken link, as a whole node does.
  void adjust_faults(const IoStep& step, std::vector<SecondFault>& all) {
    std::erase_if(all, [](const SecondFault& each) {
      return each.kind() == "corrupt" || each.kind() == "cut";
    });
    if (step.host == &writer() || sweep_.is_affected(step.host->name())) return;
    all.push_back({.name = "take_over:" + step.host->name(),
                   .action = [this, &host = *step.host] { appoint(host); }});
  }

  void appoint(const Host& host) {
    experiment_.universe().recorder.tell_fault(
        host.life(), "appoint", fmt::format("appoint {} as the writer", host.name()), 0);
    arena_.heir = host.node();
  }

  void on_fault(const SecondFault& fault) {
    detected_at_[fault.host()] = loop().now() + nanos(detection_time);
    const Duration delay = sweep_.has_second_fault() ? detection_time : Duration();
    loop().after(nanos(delay), Life(), Kind::nemesis, 0, [this] {
      if (!sweep_.is_affected(writer().name())) return;
      std::vector<Host*> others = log_.hosts();
      std::erase_if(others, [this](Host* host) { return sweep_.is_affected(host->name()); });
      if (!others.empty()) appoint(*others[dice_.below(others.size())]);
    });
  }

  void restart_and_read_all() {
    for (Host* host : log_.hosts()) host->crash(Death::power_loss);
    arena_.read_up_to.clear();
    for (Host* host : log_.hosts()) host->restart();
    (void)comes_to_be(experiment_, log_setup_timeout, "liveness.restart",
                      [this, began = loop().now()] {
                        const std::string missing = unwritten(began);
                        return missing.empty() ? unread() : missing;
                      });
  }

  const LogProcedure procedure_;
  LogHosts log_;
  Experiment& experiment_;
  LogArena& arena_;
  Sweep& sweep_;
  Dice dice_;
  std::optional<DiskLosses> losses_;
  std::uint64_t variant_ = 0;
  Nanos written_since_ = 0;
  std::map<std::string, Nanos> detected_at_;  // by host, for its last fault
};

}  // namespace

Verdict run_procedure(const Config& config, LogProcedure procedure) {
  return LogProcedureRun(config, procedure).run();
}

}  // namespace perdure::sim
