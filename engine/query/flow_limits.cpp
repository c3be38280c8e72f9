// sys_rules, sys_user_limits and sys_cluster_limits: the limits, and how much of them is in use.
//
// These tables read the small rows of engine/tables/flow.h and no invocations. They keep a number
// per counter and nothing per waiting invocation.
#include <algorithm>
#include <functional>
#include <ranges>

#include "engine/flow/policy.h"
#include "engine/query/flow_rows.h"
#include "engine/query/flow_tables.h"

namespace perdure::query {
namespace {

// `is_first` says that the row is the first of its lane.
using VisitWaiting =
    std::function<void(const tables::Lane&, const tables::WaitingRow&, bool is_first)>;

Result<void> visit_waiting(const Reading& reading, PartitionId partition,
                           const VisitWaiting& visit) {
  RawRows rows(reading, partition, tables::all_of(tables::waiting_kind));
  std::string prefix;
  tables::Lane lane;
  ScanPace pace;
  while (true) {
    TRY(raw, rows.next());
    if (raw == nullptr) return {};
    const bool is_first = tables::lane_prefix_in(raw->first) != prefix;
    if (is_first) {
      prefix = tables::lane_prefix_in(raw->first);
      TRY(decoded, tables::lane_in(prefix));
      lane = std::move(decoded);
    }
    TRY(waiting, wire::decode<tables::WaitingRow>(raw->second));
    visit(lane, waiting, is_first);
    TRY_VOID(pace.step(reading));
  }
}

Value number_or_null(std::optional<std::uint32_t> number) {
  return number ? count_value(*number) : Value();
}

// The part of "a/b/c" at `index`, or null.
Value part_of(std::string_view path, std::ptrdiff_t index) {
  for (const auto part : std::views::split(path, '/') | std::views::drop(index)) {
    return text_or_null(std::string(std::string_view(part)));
  }
  return {};
}

// `Row` has a member `limits`.
template <class Row>
constexpr Cell<Row> rate_count = {
    {"rate_count", Type::uint32, "Starts per `rate_interval`; null without a rate."},
    [](const Row& r) { return r.limits.rate ? count_value(r.limits.rate->count) : Value(); }};
template <class Row>
constexpr Cell<Row> rate_interval = {
    {"rate_interval", Type::span, "Interval of the rate."},
    [](const Row& r) { return r.limits.rate ? span_value(r.limits.rate->interval) : Value(); }};
template <class Row>
constexpr Cell<Row> rate_burst = {
    {"rate_burst", Type::uint32, "Starts that the rate allows at once."},
    [](const Row& r) { return r.limits.rate ? count_value(r.limits.rate->burst) : Value(); }};
template <class Row>
constexpr Cell<Row> concurrency_cell(std::string_view name) {
  return {{name, Type::uint32, "Invocations that may run at once; null if unlimited."},
          [](const Row& r) { return number_or_null(r.limits.concurrency); }};
}
// `Row` also has a member `usage`.
template <class Row>
constexpr Cell<Row> available = {
    {"available", Type::uint32, "`concurrency_limit` less `usage`, and at least 0."},
    [](const Row& r) {
      if (!r.limits.concurrency) return Value();
      return count_value(*r.limits.concurrency - std::min(r.usage, *r.limits.concurrency));
    }};

// --- sys_rules ---

using R = wire::LimitRule;

class Rules {
 public:
  Rules(const Reading& reading, const Wanted&) : rules_(reading.schema().flow.rules) {}
  Result<bool> next() { return next_++ < rules_.size(); }
  const R& row() const { return rules_[next_ - 1]; }

 private:
  const std::vector<R>& rules_;
  std::size_t next_ = 0;
};

constexpr std::array rule_cells = {
    Cell<R>{{"pattern", Type::text, "The scopes or limit keys that it applies to."},
            [](const R& r) -> Value { return r.pattern; }},
    concurrency_cell<R>("concurrency"),
    Cell<R>{{"description", Type::text, "The operator's note."},
            [](const R& r) { return text_or_null(r.description); }},
    Cell<R>{{"disabled", Type::truth, "Whether the rule is ignored."},
            [](const R& r) { return truth_value(r.is_disabled); }},
    Cell<R>{{"version", Type::uint32, "Rises when the limits or `disabled` change."},
            [](const R& r) { return count_value(r.version); }},
    Cell<R>{{"last_modified", Type::time, "When the version last changed."},
            [](const R& r) { return time_or_null(r.modified_at); }},
    rate_count<R>,
    rate_interval<R>,
    rate_burst<R>};
constexpr auto rule_columns = columns_of(rule_cells);

// --- sys_user_limits ---

struct Waiters {
  std::uint64_t invocations = 0;
  std::uint64_t blocked_queues = 0;
};

struct Counter {
  std::string name, pattern;
  wire::Limits limits;
  std::uint32_t usage = 0;
  Waiters waiters;
};

class Counters {
 public:
  Counters(const Reading& reading, const Wanted&) : reading_(reading) {}

  Result<bool> next() {
    while (counters_.empty()) {
      if (partition_ == reading_.source.partitions()) return false;
      TRY_VOID(read(PartitionId(partition_++)));
    }
    auto first = counters_.extract(counters_.begin());
    row_ = {.name = std::move(first.key()), .waiters = first.mapped()};
    if (const auto used = slots_.find(row_.name); used != slots_.end()) row_.usage = used->second;
    if (const wire::LimitRule* rule = flow::rule_for(reading_.schema().flow, row_.name)) {
      row_.pattern = rule->pattern;
      row_.limits = rule->limits;
    }
    return true;
  }
  const Counter& row() const { return row_; }

 private:
  Result<void> read(PartitionId partition) {
    TRY(slots, count_slots(reading_, partition, {}));
    slots_ = std::move(slots);
    for (const auto& used : slots_) counters_[used.first];
    std::vector<Waiters*> of_lane;
    Waiters* blocking = nullptr;
    // The lanes of a service's handlers make one queue. An object has at most one entry in a lane.
    std::set<std::string> shared_queues;
    std::string shared_queue;
    const auto visit = [&](const tables::Lane& lane, const tables::WaitingRow& row, bool is_first) {
      if (is_first) {
        of_lane.clear();
        for (const std::string& counter : flow::counters_of(lane.scope, lane.limit_key)) {
          of_lane.push_back(&counters_[counter]);
        }
        const auto rule = blocking_rule(reading_.schema().flow, slots_, lane);
        blocking = rule && !flow::is_queue_paused(reading_.schema().flow, lane.paused_queue)
                       ? &counters_[rule->counter]
                       : nullptr;
        shared_queue = lane.scope + " " + lane.limit_key + " " + lane.service;
      }
      for (Waiters* waiters : of_lane) ++waiters->invocations;
      if (blocking == nullptr) return;
      if (row.handler_type == wire::HandlerType::exclusive ||
          (is_first && shared_queues.insert(shared_queue).second)) {
        ++blocking->blocked_queues;
      }
    };
    return visit_waiting(reading_, partition, visit);
  }

  const Reading reading_;
  std::uint64_t partition_ = 0;
  SlotCounts slots_;
  std::map<std::string, Waiters> counters_;
  Counter row_;
};

using C = Counter;

constexpr std::array counter_cells = {
    Cell<C>{{"partition_key", Type::key, "Hash that determines the row's partition."},
            [](const C& c) {
              return key_value(wire::keyed_partition_key(c.name.substr(0, c.name.find('/'))));
            }},
    Cell<C>{{"scope", Type::text, "The scope."}, [](const C& c) { return part_of(c.name, 0); }},
    Cell<C>{{"l1", Type::text, "First level of the limit key, if the counter has one."},
            [](const C& c) { return part_of(c.name, 1); }},
    Cell<C>{{"l2", Type::text, "Second level of the limit key, if the counter has one."},
            [](const C& c) { return part_of(c.name, 2); }},
    Cell<C>{{"level", Type::text, "`Scope`, `Level1` or `Level2`."},
            [](const C& c) -> Value {
              const auto level = std::ranges::count(c.name, '/');
              return level == 0 ? "Scope" : "Level" + std::to_string(level);
            }},
    Cell<C>{{"usage", Type::uint32, "Invocations that have a slot."},
            [](const C& c) { return count_value(c.usage); }},
    concurrency_cell<C>("concurrency_limit"),
    Cell<C>{{"rule_pattern", Type::text, "Pattern of the rule that applies, if any."},
            [](const C& c) { return text_or_null(c.pattern); }},
    available<C>,
    Cell<C>{{"num_waiters", Type::uint64, "Queues that this counter's rule holds back."},
            [](const C& c) { return count_value(c.waiters.blocked_queues); }},
    Cell<C>{{"num_waiting", Type::uint64,
             "Invocations of this counter that wait for a slot, for any reason. Not in Restate."},
            [](const C& c) { return count_value(c.waiters.invocations); }},
    rate_count<C>,
    rate_interval<C>,
    rate_burst<C>,
    Cell<C>{{"counter", Type::text, "`scope`, `scope/l1` or `scope/l1/l2`. Not in Restate."},
            [](const C& c) -> Value { return c.name; }}};
constexpr auto counter_columns = columns_of(counter_cells);

// --- sys_cluster_limits ---

struct ClusterUse : wire::ClusterLimit {
  std::uint32_t usage = 0;
  std::uint64_t waiting = 0;

  bool is_deployment() const { return subject.starts_with('/'); }
};

class ClusterLimits {
 public:
  ClusterLimits(const Reading& reading, const Wanted&) : reading_(reading) {
    for (const wire::ClusterLimit& limit : reading.schema().flow.cluster_limits) {
      rows_.push_back({limit});
    }
  }

  Result<bool> next() {
    if (next_ == 0 && !rows_.empty()) {
      TRY_VOID(count_waiting());
      TRY_VOID(count_permits());
    }
    return next_++ < rows_.size();
  }
  const ClusterUse& row() const { return rows_[next_ - 1]; }

 private:
  std::vector<ClusterUse*> rows_of(const wire::PermitGroup& group) {
    std::vector<ClusterUse*> found;
    for (const std::string& subject : flow::subjects_of(group)) {
      const auto at = std::ranges::lower_bound(rows_, subject, {}, &ClusterUse::subject);
      if (at != rows_.end() && at->subject == subject) found.push_back(&*at);
    }
    return found;
  }

  Result<void> count_waiting() {
    std::optional<wire::PermitGroup> last;
    std::vector<ClusterUse*> uses;
    const auto visit = [&](const tables::Lane& lane, const tables::WaitingRow& row, bool) {
      wire::PermitGroup group = flow::group_of(
          reading_.schema(), row.id, tables::target_of(lane, row), lane.deployment, false);
      if (group != last) uses = rows_of(last.emplace(std::move(group)));
      for (ClusterUse* use : uses) ++use->waiting;
    };
    for (std::uint64_t partition = 0; partition < reading_.source.partitions(); ++partition) {
      TRY_VOID(visit_waiting(reading_, PartitionId(partition), visit));
    }
    return {};
  }

  Result<void> count_permits() {
    RawRows permits(reading_, tables::permit_partition, tables::all_of(tables::permit_kind));
    ScanPace pace;
    while (true) {
      TRY(raw, permits.next());
      if (raw == nullptr) return {};
      TRY(permit, wire::decode<tables::PermitRow>(raw->second));
      for (ClusterUse* use : rows_of(permit.request.group)) {
        if (permit.is_granted) {
          ++use->usage;
        } else {
          ++use->waiting;
        }
      }
      TRY_VOID(pace.step(reading_));
    }
  }

  const Reading reading_;
  std::vector<ClusterUse> rows_;  // sorted by subject
  std::size_t next_ = 0;
};

using U = ClusterUse;

constexpr std::array cluster_cells = {
    Cell<U>{{"subject", Type::text, "`Service`, `Service/handler` or a deployment's ID."},
            [](const U& u) -> Value { return u.subject.substr(u.is_deployment() ? 1 : 0); }},
    Cell<U>{{"kind", Type::text, "`service`, `handler` or `deployment`."},
            [](const U& u) -> Value {
              if (u.is_deployment()) return "deployment";
              return u.subject.contains('/') ? "handler" : "service";
            }},
    Cell<U>{{"paused", Type::truth, "Whether it is paused."},
            [](const U& u) { return truth_value(u.is_paused); }},
    concurrency_cell<U>("concurrency_limit"),
    Cell<U>{{"usage", Type::uint32,
             "Invocations that have a permit; null without a concurrency limit."},
            [](const U& u) { return u.limits.concurrency ? count_value(u.usage) : Value(); }},
    available<U>,
    Cell<U>{{"num_waiting", Type::uint64,
             "Its invocations that wait for any limit or pause, not those that wait for a lock."},
            [](const U& u) { return count_value(u.waiting); }},
    rate_count<U>,
    rate_interval<U>,
    rate_burst<U>};
constexpr auto cluster_columns = columns_of(cluster_cells);

}  // namespace

constexpr Table sys_rules = {
    "sys_rules", "The [rules](flow_control.md#limit-a-tenant) for scopes and limit keys.",
    "pattern", rule_columns, open_cells<Rules, rule_cells>};
constexpr Table sys_user_limits = {
    "sys_user_limits", "The scopes and limit keys that have running or waiting invocations.",
    "counter", counter_columns, open_cells<Counters, counter_cells>};
constexpr Table sys_cluster_limits = {
    "sys_cluster_limits",
    "The services, handlers and deployments that are limited or paused. Not in Restate.",
    "subject, kind", cluster_columns, open_cells<ClusterLimits, cluster_cells>};

}  // namespace perdure::query
