#include "sim/perdure/check/replicas.h"

#include <fmt/format.h>

#include <vector>

#include "engine/base/bytes.h"
#include "engine/io/fibers.h"
#include "engine/io/tables.h"
#include "engine/tables/store.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/durable_records.h"
#include "sim/perdure/check/feature_level_rules.h"
#include "sim/perdure/check/index_rules.h"
#include "sim/perdure/check/payload_rules.h"
#include "sim/perdure/check/row_index_rules.h"
#include "sim/perdure/check/row_rules.h"
#include "sim/perdure/check/scoped_state_rules.h"
#include "sim/perdure/check/state_expiry_rules.h"
#include "sim/perdure/model/reference/comparison.h"

namespace perdure::sim {

namespace {

std::uint64_t digest_of(std::string_view key, std::string_view value) {
  return hash64(value, hash64(key, 1));
}

// The shadow's store is never asked to park.
class NoFibers final : public io::Fibers {
 public:
  void start(io::Group&, std::string_view, std::move_only_function<void()>, io::Stack) override {
    UNREACHABLE();
  }
  io::FiberId self() const override { return {}; }
  io::Woken park(Instant, io::Heed) override { UNREACHABLE(); }
  void wake(io::FiberId) override {}
  void cancel(io::FiberId) override {}
  void yield() override {}
  void turn_end() override {}
  Instant now() const override { return {}; }
};

// Nothing lies below the shadow's rows.
class NoFamily final : public io::Family {
 public:
  io::Peek peek(std::string_view, std::string&) override { return io::Peek::absent; }
  Result<std::optional<std::string>> get(std::string_view) override { return std::nullopt; }
  Result<std::unique_ptr<io::Cursor>> scan(std::string_view, std::string_view) override {
    UNREACHABLE();
  }
  Result<void> ingest(io::Run) override { UNREACHABLE(); }
  Result<void> export_to(std::string_view) override { UNREACHABLE(); }
};

}  // namespace

void MirrorRows::set(const std::string& key, const std::string* value) {
  const auto found = rows_.find(key);
  if (found != rows_.end()) digest_ -= digest_of(key, found->second);
  if (value != nullptr) {
    digest_ += digest_of(key, *value);
    if (found != rows_.end()) {
      found->second = *value;
    } else {
      rows_.emplace(key, *value);
    }
  } else if (found != rows_.end()) {
    rows_.erase(found);
  }
}

void MirrorRows::erase(std::string_view from, std::string_view to) {
  const auto first = rows_.lower_bound(from), end = rows_.lower_bound(to);
  for (auto row = first; row != end; ++row) digest_ -= digest_of(row->first, row->second);
  rows_.erase(first, end);
}

// --- the shadow -------------------------------------------------------------------------------

struct Replicas::Shadow {
  struct After {
    std::uint64_t record, rows;  // hashes
  };

  explicit Shadow(const processor::Owner& of) : owner(of), store(fibers, family) {
    store.erase_range("", tables::key_end);  // so that all of it is known to be absent
    store.note_writes(&written);
  }

  std::uint64_t applied() const { return after.size(); }
  const After* at(Lsn lsn) const {
    return lsn.raw() == 0 || lsn.raw() > after.size() ? nullptr : &after[lsn.raw() - 1];
  }

  Result<void> apply(const std::string& bytes,
                     const std::function<void(const CommittedRecord&)>& observer) {
    TRY(record, wire::decode<wire::Record>(bytes));
    processor::Changes changes;
    TRY_VOID(processor::apply(Lsn(applied() + 1), record, owner, store, changes));
    const std::set<std::string> changed = changed_keys();
    for (const tables::KeyRange& range : written.erased) rules.before_erasing(range);
    for (const auto& [from, to] : written.erased) rows.erase(from, to);
    for (const std::string& key : written.keys) rows.set(key, store.get(key));
    broken = rules.broken_after(record, written.keys, changes);
    if (broken.empty()) broken = index_rules.broken_after(record, written.keys);
    if (broken.empty()) broken = payload_rules.broken_after(written);
    if (broken.empty()) broken = expiry_rules.broken_after(record, written);
    if (broken.empty()) broken = wrong_scoped_state(record, changed, rows.rows());
    if (broken.empty()) broken = row_index_rules.broken_after(changed);
    if (broken.empty()) broken = exceeds_feature_level(record, written.keys, rows.rows());
    model.apply(record);
    difference = reference::first_difference(model, rows.rows(), changed, changes);
    if (observer && broken.empty()) {
      observer({.partition = owner.partition,
                .lsn = Lsn(applied() + 1),
                .record = record,
                .changes = changes,
                .written = written.keys,
                .rows = rows.rows(),
                .model = &model});
    }
    written = {};
    after.push_back({.record = hash64(bytes), .rows = rows.digest()});
    return {};
  }

  // Returns what is wrong with the imported rows, or nothing.
  std::string load(const tables::AllRows& imported,
                   const std::map<PartitionId, std::unique_ptr<Shadow>>& exported,
                   const std::function<void(const CommittedRecord&)>& observer) {
    if (imported.empty()) return "it has no rows";
    for (const auto& [key, value] : imported) {
      store.put(key, value);
      rows.set(key, &value);
    }
    const tables::Store::Written all = std::exchange(written, {});
    std::vector<const reference::Model*> models;
    for (const auto& [partition, old] : exported) {
      models.push_back(&old->model);
      rules.inherit(old->rules);
    }
    model.inherit(models, imported);
    const Lsn lsn = reference::decoded<tables::PartitionRow>(imported.begin()->second).applied;
    after.resize(lsn.raw(), {.record = 0, .rows = rows.digest()});
    const wire::Record record;
    const processor::Changes changes;
    for (const std::string& wrong :
         {model.effects().violation,
          reference::first_difference(model, imported, all.keys, changes),
          rules.broken_at_start(all.keys), index_rules.broken_after(record, all.keys),
          payload_rules.broken_after(all), expiry_rules.broken_at_start(),
          wrong_scoped_state(record, all.keys, imported),
          exceeds_feature_level(record, all.keys, imported)}) {
      if (!wrong.empty()) return wrong;
    }
    if (observer)
      observer({owner.partition, lsn, record, changes, all.keys, rows.rows(), &model,
                /*is_import=*/true});
    return "";
  }

  // Call this before `rows` follow what was written.
  std::set<std::string> changed_keys() const {
    std::set<std::string> keys = written.keys;
    for (const auto& [from, to] : written.erased) {
      const auto end = rows.rows().lower_bound(to);
      for (auto row = rows.rows().lower_bound(from); row != end; ++row) keys.insert(row->first);
    }
    return keys;
  }

  const processor::Owner owner;
  NoFibers fibers;
  NoFamily family;
  tables::Store::Written written;
  tables::Store store;
  MirrorRows rows;
  RowRules rules{owner, rows.rows()};
  IndexRules index_rules{rows.rows()};
  PayloadRules payload_rules{rows.rows()};
  StateExpiryRules expiry_rules{rows.rows()};
  RowIndexRules row_index_rules{rows.rows()};
  reference::Model model{owner.partition, owner.partitions};
  std::string difference;    // from the model, after the last record
  std::string broken;        // by the last record, if any is
  std::vector<After> after;  // of record 1, 2, ...
};

// --- what one host does -----------------------------------------------------------------------

class Replicas::View final : public processor::Witness {
 public:
  View(Replicas& all, Host& host) : all_(all), host_(host) {}

  void opened(const processor::Owner& owner, Lsn applied) override {
    if (host_.dying()) return;
    if (all_.before_opening_) std::exchange(all_.before_opening_, {})();
    ++all_.openings_;
    MirrorRows& rows = rows_[owner.partition] = {};
    const bool whole = host_.visit_rows(
        fmt::format("partition-{}", owner.partition.raw()),
        [&rows](const std::string& key, const std::string& value) { rows.set(key, &value); });
    const Shadow::After* expected = all_.shadow(owner).at(applied);
    if (expected == nullptr && applied.raw() > 0) {
      return all_.fail(
          "state-equals-replay", owner,
          fmt::format("the tables of {} have applied LSN {}, but no replica applied that record",
                      host_.name(), applied.raw()));
    }
    // Tables with a damaged block serve until it is read: what they hold, we cannot know either.
    if (!whole && host_.disk().damaged()) return void(rows_.erase(owner.partition));
    const std::uint64_t digest = expected != nullptr ? expected->rows : 0;
    if (rows.digest() != digest) {
      all_.fail(
          "state-equals-replay", owner,
          fmt::format("{} opened tables at LSN {} whose content differs from the state at that LSN",
                      host_.name(), applied.raw()));
    }
  }

  void applied(const processor::Owner& owner, Lsn lsn, const wire::Record& record,
               const processor::RowsWritten& written) override {
    if (host_.dying()) return;
    Shadow& shadow = all_.shadow(owner);
    const std::string bytes = wire::encode(record);
    if (!check_record(shadow, lsn, bytes)) return;
    const auto known = rows_.find(owner.partition);
    if (known == rows_.end()) return;
    MirrorRows& rows = known->second;
    for (const auto& [from, to] : written.erased) rows.erase(from, to);
    for (const auto& [key, value] : written.rows) rows.set(key, value);
    ++all_.compared_;
    if (rows.digest() == shadow.at(lsn)->rows) return;
    all_.fail("state-equals-replay", owner,
              fmt::format("after LSN {} the rows of {} differ from the reference replay; the first "
                          "difference is at {}",
                          lsn.raw(), host_.name(), first_difference(rows, shadow)));
  }

  const MirrorRows* rows_of(PartitionId partition) const {
    const auto known = rows_.find(partition);
    return known == rows_.end() || host_.dying() ? nullptr : &known->second;
  }

  bool lost_a_disk() const { return host_.lost_data() || &host_ == all_.corrupted_; }
  bool holds(std::string_view record) {
    if (!durable_ || wipes_ != host_.wipes()) durable_.emplace(host_.disk());
    wipes_ = host_.wipes();
    return durable_->contains(record) || (set_aside_ && set_aside_->contains(record));
  }
  void set_volume_aside(const DiskStore* volume) {
    set_aside_ = volume != nullptr ? std::make_unique<DurableRecords>(*volume) : nullptr;
  }

 private:
  // False: there is nothing to compare with.
  bool check_record(Shadow& shadow, Lsn lsn, const std::string& bytes) {
    if (const Shadow::After* before = shadow.at(lsn)) {
      if (before->record == hash64(bytes)) return true;
      all_.fail("log-single-history", shadow.owner,
                fmt::format(
                    "{} applied a record at LSN {} that differs from the one applied there before",
                    host_.name(), lsn.raw()));
      return false;
    }
    if (lsn.raw() != shadow.applied() + 1) {
      all_.fail("log-single-history", shadow.owner,
                fmt::format("{} applied LSN {} directly after LSN {}", host_.name(), lsn.raw(),
                            shadow.applied()));
      return false;
    }
    ++all_.records_;
    all_.committed_.emplace_back(shadow.owner.partition, bytes);
    std::size_t copies = 0, lost = 0;
    for (const auto& [name, view] : all_.views_) {
      copies += view->holds(bytes) ? 1 : 0;
      lost += view->lost_a_disk() ? 1 : 0;
    }
    // The end of a loglet that had copies on a disk that is lost is kept by those that are left.
    const std::size_t least = std::min<std::size_t>(all_.copies_, 1);
    if (copies < least || copies + lost < all_.copies_) {
      all_.fail("acked-is-durable", shadow.owner,
                fmt::format("{} applied LSN {}, which a power loss could still lose: only {} of {} "
                            "copies are durable",
                            host_.name(), lsn.raw(), copies, all_.copies_));
      return false;
    }
    if (const Result<void> done = shadow.apply(bytes, all_.observer_); !done) {
      all_.fail("apply-is-pure", shadow.owner,
                fmt::format("{} applied LSN {}, but the reference replay failed: {}", host_.name(),
                            lsn.raw(), done.error().detail));
      return false;
    }
    if (!shadow.broken.empty()) {
      all_.fail("rows-belong-together", shadow.owner,
                fmt::format("after LSN {}, {}", lsn.raw(), shadow.broken));
      return false;
    }
    const std::string& violation = shadow.model.effects().violation;
    if (violation.empty() && shadow.difference.empty()) return true;
    constexpr std::size_t shown_bytes_max = 2000;
    const std::string record = wire::show(reference::decoded<wire::Record>(bytes));
    all_.fail(violation.empty() ? "matches-model" : "valid-record", shadow.owner,
              fmt::format("at LSN {}, {}\nthe record: {}", lsn.raw(),
                          violation.empty() ? shadow.difference : violation,
                          record.substr(0, shown_bytes_max)));
    return false;
  }

  static std::string first_difference(const MirrorRows& rows, const Shadow& shadow) {
    auto mine = rows.rows().begin();
    auto other = shadow.rows.rows().begin();
    while (mine != rows.rows().end() && other != shadow.rows.rows().end() && *mine == *other) {
      ++mine, ++other;
    }
    std::string key;
    if (mine != rows.rows().end()) key = mine->first;
    if (other != shadow.rows.rows().end() && (key.empty() || other->first < key)) {
      key = other->first;
    }
    std::string hex;
    for (const char c : key) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
    return "row " + hex;
  }

  Replicas& all_;
  Host& host_;
  std::optional<DurableRecords> durable_;  // of the disk since that many wipes
  std::uint64_t wipes_ = 0;
  std::unique_ptr<DurableRecords> set_aside_;
  std::map<PartitionId, MirrorRows> rows_;
};

// --- all of them ------------------------------------------------------------------------------

Replicas::Replicas(const Universe& universe, History::Report report, std::size_t copies)
    : universe_(universe), report_(std::move(report)), copies_(copies) {}

Replicas::~Replicas() = default;

processor::Witness& Replicas::witness(Host& host) {
  std::unique_ptr<View>& view = views_[host.name()];
  if (!view) view = std::make_unique<View>(*this, host);
  return *view;
}

void Replicas::set_volume_aside(const Host& host, const DiskStore* volume) {
  views_.at(host.name())->set_volume_aside(volume);
}

void Replicas::inherit(const Replicas& original, const std::map<PartitionId, Lsn>& cut) {
  for (const auto& [partition, bytes] : original.committed_) {
    Shadow& restored = shadow(original.shadows_.at(partition)->owner);
    if (!cut.contains(partition) || restored.applied() >= cut.at(partition).raw()) continue;
    const Result<void> applied = restored.apply(bytes, observer_);
    CHECK(applied.has_value());
  }
}

std::map<PartitionId, Lsn> Replicas::last_applied() const {
  std::map<PartitionId, Lsn> lsns;
  for (const auto& [partition, shadow] : shadows_) lsns[partition] = Lsn(shadow->applied());
  return lsns;
}

std::uint64_t Replicas::digest_at(PartitionId partition, Lsn lsn) const {
  return lsn == Lsn(0) ? 0 : shadows_.at(partition)->after.at(lsn.raw() - 1).rows;
}

// In the order that engine/migration/messages.h states.
void Replicas::deliver_messages(WallTime at) {
  for (bool may_have_more = true; std::exchange(may_have_more, false);) {
    for (const auto& [from, sender] : shadows_) {
      for (const auto& [seq, message] : sender->model.state().outbox) {
        Shadow& receiver = *shadows_.at(message.to);
        if (receiver.model.has_received(from, seq)) continue;
        may_have_more = true;
        const wire::Record record{.at = at,
                                  .producer = wire::SourceProducer{.partition = from, .seq = seq},
                                  .commands = {message.command}};
        const Result<void> applied = receiver.apply(wire::encode(record), observer_);
        CHECK(applied.has_value());
      }
    }
  }
}

void Replicas::repartition(std::uint64_t old_count, WallTime at,
                           const std::vector<tables::AllRows>& imported) {
  for (std::uint64_t p = 0; p < old_count; ++p)
    shadow({.partition = PartitionId(p), .partitions = old_count});
  deliver_messages(at);
  exported_ = std::exchange(shadows_, {});
  for (std::uint64_t p = 0; p < imported.size(); ++p) {
    Shadow& created = shadow({.partition = PartitionId(p), .partitions = imported.size()});
    const std::string wrong = created.load(imported[p], exported_, observer_);
    if (!wrong.empty()) fail("import-matches-model", created.owner, "after the import, " + wrong);
  }
}

const MirrorRows* Replicas::rows_of(const Host& host, PartitionId partition) const {
  const auto view = views_.find(host.name());
  return view == views_.end() ? nullptr : view->second->rows_of(partition);
}

Replicas::Shadow& Replicas::shadow(const processor::Owner& owner) {
  std::unique_ptr<Shadow>& shadow = shadows_[owner.partition];
  if (!shadow) {
    processor::Owner of = owner;
    of.features = UINT32_MAX;  // hosts may be of several releases; who does not know stops
    shadow = std::make_unique<Shadow>(of);
  }
  return *shadow;
}

void Replicas::fail(std::string check, const processor::Owner& owner, std::string detail) {
  report_({.check = std::move(check),
           .subject = "partition",
           .detail = fmt::format("partition {} of {}, at {:.6f} s: {}", owner.partition.raw(),
                                 owner.partitions, static_cast<double>(universe_.loop.now()) / 1e9,
                                 detail)});
}

}  // namespace perdure::sim
