#include "sim/perdure/workloads/scripts/topic_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/base/number.h"
#include "engine/io/random.h"
#include "engine/tables/rows.h"
#include "engine/tables/topic_marks.h"
#include "sdk/sdk.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {
namespace topic {  // The files of this module are compiled together.

using namespace std::chrono_literals;

constexpr std::string_view password = "hunter2";
constexpr std::string_view relayed = "relayed";  // the ledger of the service's subscription
constexpr int rounds = 60;
constexpr Duration audit_timeout = 150s;

class NoWatch final : public HandlerWatch {
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void mismatched(std::string_view /*invocation*/, std::string_view /*detail*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}
};

// A record's value is "partition:offset", which its headers must confirm.
sdk::Bytes entry_of(const sdk::Context& context, const sdk::Bytes& value) {
  std::map<std::string, std::string> headers;
  for (const auto& [name, text] : context.headers()) headers[name] = text;
  const std::string named = headers["kafka.partition"] + ":" + headers["kafka.offset"];
  return {named == value.content ? named : value.content + "-as-" + named};
}

void write_entry(sdk::ObjectContext& context, const sdk::Bytes& entry) {
  const std::string before = context.get<sdk::Bytes>("entries").value_or(sdk::Bytes()).content;
  context.set("entries", sdk::Bytes{before + entry.content + " "});
}

std::vector<sdk::Service> services() {
  const sdk::Options options{.journal_retention = 0ms,
                             .retry = {.max_interval = 2s, .attempts_max = 1'000'000}};
  const auto append = [](sdk::ObjectContext& context, const sdk::Bytes& value) {
    write_entry(context, entry_of(context, value));
  };
  const auto read = [](sdk::SharedObjectContext& context) {
    return context.get<sdk::Bytes>("entries").value_or(sdk::Bytes());
  };
  const auto forward = [](sdk::Context& context, const sdk::Bytes& value) {
    context.object("TopicLedger", relayed).send("write", entry_of(context, value));
  };
  return {sdk::object("TopicLedger")
              .exclusive("append", append, options)
              .exclusive("write", write_entry, options)
              .shared("read", read, options),
          sdk::service("TopicRelay").handler("forward", forward, options)};
}

// The values of every member of that name in compact JSON, without quotes.
std::vector<std::string> values_of(std::string_view json, std::string_view name) {
  std::vector<std::string> values;
  const std::string label = fmt::format("\"{}\":", name);
  for (auto at = json.find(label); at != std::string_view::npos; at = json.find(label, at)) {
    at += label.size();
    if (json[at] == '"') ++at;
    values.emplace_back(json.substr(at, json.find_first_of("\",}", at) - at));
  }
  return values;
}

}  // namespace topic
}  // namespace

// Uses the admin API and the ingress. A function that returns false has met the end of the run, or
// has made a finding.
class TopicWorkload::Operator {
 public:
  Operator(TopicWorkload& workload, io::World& world, std::vector<std::string> nodes)
      : workload_(workload), broker_(*workload.broker_), world_(world), nodes_(std::move(nodes)) {}

  bool wait(Duration span) {
    return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
  }

  // One try of the next step that is missing. Returns true once both subscriptions exist.
  bool set_up() {
    if (!is_registered_) {
      is_registered_ =
          admin("POST", "/deployments", R"({"uri":"http://ledgers:9080"})").has_value();
      return false;
    }
    if (!has_cluster_) {
      has_cluster_ = admin("POST", "/kafka-clusters", cluster_body(topic::password)) ||
                     admin("GET", "/kafka-clusters/sim");
      return false;
    }
    return std::ranges::all_of(workload_.groups_, [this](const Group& group) {
      if (find(group).value_or(true)) return ids_.contains(group.name);
      admin("POST", "/subscriptions",
            fmt::format(R"({{"source":"kafka://sim/t","sink":"{}","options":{{"group.id":"{}"}}}})",
                        group.sink, group.name));
      return false;
    });
  }

  // Every consumer restarts with the new properties.
  void update_cluster() { admin("PATCH", "/kafka-clusters/sim", cluster_body("***")); }

  // Skips what blocks a partition. Returns true if every partition is delivered to its end.
  bool attend() {
    bool is_delivered = true;
    for (Group& group : workload_.groups_) is_delivered = attend(group) && is_delivered;
    return is_delivered;
  }

  void audit() {
    for (const Group& group : workload_.groups_) {
      if (!until("liveness.stuck", [&] { return find(group).has_value(); })) return;
    }
    // A restore point may be older than the subscriptions.
    const bool is_audited = !workload_.is_restored_ || ids_.size() == workload_.groups_.size();
    if (is_audited) {
      if (!until("liveness.stuck", [this] { return ids_.size() == 2 || set_up(); })) return;
      if (!catches_up() || !reads_new_partition() || !misses_nothing_after_restart() ||
          !survives_retention() || !notices_new_topic())
        return;
      workload_.experiment_->universe().recorder.count("check.kafka.audits", 1);
    }
    for (const auto& [group, id] : ids_) {
      until("liveness.stuck",
            [&] { return ask_any(9070, "DELETE", "/subscriptions/" + id).status == 404; });
    }
  }

 private:
  std::string cluster_body(std::string_view secret) {
    return fmt::format(
        R"({{"name":"sim","properties":{{"bootstrap.servers":"b:{}","sasl.password":"{}",)"
        R"("auto.offset.reset":"{}"}}}})",
        ++cluster_revision_, secret, reset_);
  }

  Answered ask_any(int port, std::string method, std::string target, std::string body = {}) {
    const std::string& node = nodes_[world_.random.below("client.ingress", nodes_.size())];
    Asked asked{.authority = fmt::format("{}:{}", node, port),
                .method = std::move(method),
                .target = std::move(target),
                .body = std::move(body)};
    if (!asked.body.empty()) asked.headers.push_back({"content-type", "application/json"});
    Answered answer =
        ask(world_, asked, world_.fibers.now() + std::chrono::seconds(5)).value_or(Answered());
    if (answer.body.contains(topic::password)) workload_.report("kafka-secret", answer.body);
    return answer;
  }

  std::optional<std::string> admin(std::string method, std::string target, std::string body = {}) {
    Answered answer = ask_any(9070, std::move(method), std::move(target), std::move(body));
    return answer.status / 100 == 2 ? std::optional(std::move(answer.body)) : std::nullopt;
  }

  // Whether the group has a subscription; absent if the request failed.
  std::optional<bool> find(const Group& group) {
    const auto list = admin("GET", "/subscriptions?sink=" + group.sink);
    if (!list) return std::nullopt;
    const std::vector<std::string> ids = topic::values_of(*list, "id");
    if (!ids.empty()) ids_[group.name] = ids.front();
    return !ids.empty();
  }

  bool until(std::string check, const std::function<bool()>& is_true) {
    const Instant deadline = world_.fibers.now() + topic::audit_timeout;
    while (!is_true()) {
      if (world_.fibers.now() > deadline) {
        workload_.report(std::move(check), "still waiting: " + last_seen_);
        return false;
      }
      if (!wait(std::chrono::milliseconds(700))) return false;
    }
    return true;
  }

  std::optional<std::string> status_of(const Group& group) {
    auto status = admin("GET", "/subscriptions/" + ids_[group.name] + "/status");
    if (status) last_seen_ = *status;
    return status;
  }

  bool attend(Group& group) {
    const std::optional<std::string> status = status_of(group);
    if (!status) return false;
    const auto partitions = topic::values_of(*status, "partition");  // those of skips come last
    const auto delivered = topic::values_of(*status, "delivered_offset");
    const auto blocked = topic::values_of(*status, "blocked_offset");
    std::set<std::int32_t> at_end;
    for (std::size_t i = 0; i < blocked.size(); ++i) {
      const std::int32_t partition = number_in<std::int32_t>(partitions[i]).value_or(0);
      const auto& log = broker_.partitions()[static_cast<std::size_t>(partition)];
      if (number_in<std::int64_t>(delivered[i]) == log.watermarks.high) at_end.insert(partition);
      if (const auto offset = number_in<std::int64_t>(blocked[i])) skip(group, partition, *offset);
    }
    return at_end.size() == broker_.partitions().size();
  }

  void skip(Group& group, std::int32_t partition, std::int64_t offset) {
    const auto& records = broker_.partitions()[static_cast<std::size_t>(partition)].records;
    const auto record = std::ranges::find(records, offset, &io::KafkaRecord::offset);
    if (record != records.end() &&
        (record->headers.empty() || record->headers.front().value != "a")) {
      return workload_.report("kafka-blocked", "at a record that can be delivered: " + last_seen_);
    }
    std::erase_if(group.unskipped[partition], [&](std::int64_t each) { return each <= offset; });
    admin("POST", "/subscriptions/" + ids_[group.name] + "/skip",
          fmt::format(R"({{"partition":{},"offset":{}}})", partition, offset));
  }

  // Returns true if the ledger is complete.
  bool has_ledger(const std::string& key, std::vector<std::string> expected) {
    const Answered answer = ask_any(8080, "POST", "/TopicLedger/" + key + "/read");
    if (answer.status != 200) return false;
    std::vector<std::string> found;
    for (const auto entry : std::views::split(answer.body, ' ')) {
      if (!entry.empty()) found.emplace_back(entry.begin(), entry.end());
    }
    last_seen_ = fmt::format("the ledger {} has [{}] instead of [{}]", key, answer.body,
                             fmt::join(expected, " "));
    bool is_part = std::ranges::mismatch(found, expected).in1 == found.end();
    if (key == topic::relayed) {
      std::ranges::sort(found);
      std::ranges::sort(expected);
      is_part = std::ranges::includes(expected, found);
    }
    if (!is_part) workload_.report("kafka-exactly-once", last_seen_);
    return found == expected;
  }

  bool has_ledgers() {
    return std::ranges::all_of(workload_.ledgers_, [this](const auto& ledger) {
      return until("kafka-exactly-once", [&] { return has_ledger(ledger.first, ledger.second); });
    });
  }

  bool catches_up() {
    return until("liveness.stuck", [this] { return attend(); }) && has_ledgers();
  }

  bool restart_consumers() {
    return until("liveness.stuck", [this] {
      return admin("PATCH", "/kafka-clusters/sim", cluster_body("***")).has_value();
    });
  }

  // Its records come before any consumer does, and their timestamps are older than the
  // subscription.
  bool reads_new_partition() {
    Dice dice = workload_.experiment_->dice("kafka.new_partition");
    if (dice.below(2) == 0) return true;
    reset_ = "latest";
    if (!restart_consumers() || !wait(std::chrono::seconds(30)) || !catches_up()) return false;
    const auto added = static_cast<std::int32_t>(broker_.partitions().size());
    broker_.add_partition();
    for (int i = 0; i < 3; ++i) workload_.produce(dice, added, /*is_deliverable=*/true);
    return catches_up();
  }

  // Only delivered records are deleted, so no partition may block.
  bool misses_nothing_after_restart() {
    Dice dice = workload_.experiment_->dice("kafka.restart");
    if (dice.below(2) == 0 || !workload_.has_complete_marks()) return true;
    workload_.produce(dice, 0, /*is_deliverable=*/true);
    if (!catches_up()) return false;
    broker_.delete_records(0);
    if (!restart_consumers() || !wait(std::chrono::seconds(5))) return false;
    for (const Group& group : workload_.groups_) {
      if (!status_of(group).value_or("").contains("Kafka deleted")) continue;
      workload_.report("kafka-blocked", "although nothing was lost: " + last_seen_);
      return false;
    }
    return true;
  }

  // Records are deleted before any consumer sees them. check_commit() notices a silent skip.
  bool survives_retention() {
    Dice dice = workload_.experiment_->dice("kafka.retention");
    if (dice.below(2) == 0) return true;
    for (int i = 0; i < 3; ++i) workload_.produce(dice, 0, /*is_deliverable=*/false);
    broker_.delete_records(0);
    workload_.produce(dice, 0, /*is_deliverable=*/true);
    const auto is_committed = [this](const Group& group) {
      return broker_.committed(group.name, 0) == broker_.partitions()[0].watermarks.high;
    };
    return catches_up() && until("kafka-commit", [&] {
             return attend() && std::ranges::all_of(workload_.groups_, is_committed);
           });
  }

  // The new topic is shorter or longer than the old one. None of its records may be delivered.
  bool notices_new_topic() {
    Dice dice = workload_.experiment_->dice("kafka.new_topic");
    if (dice.below(2) == 0) return true;
    workload_.produce(dice, 0, /*is_deliverable=*/true);
    // Within this time every mark is moved to the end.
    if (!catches_up() || !wait(std::chrono::seconds(15))) return false;
    const std::int64_t old_end = broker_.partitions()[0].watermarks.high;
    const bool is_longer = dice.below(2) == 0;
    workload_.is_topic_replaced_ = true;
    // The id is trusted for a second. Consumers go on, or are replaced meanwhile.
    if (is_longer) broker_.restart(std::chrono::seconds(20));
    if (is_longer && dice.below(2) == 0 &&
        (!restart_consumers() || !wait(std::chrono::seconds(10))))
      return false;
    // Without an id, only the offsets show that a topic is new.
    if (!is_longer && dice.below(2) == 0) broker_.hide_topic_id();
    broker_.delete_topic();
    for (std::int64_t i = 0; i < (is_longer ? old_end + 5 : old_end - 1); ++i) {
      broker_.append(0, {.key = "k0-0", .value = "new"});
    }
    for (const Group& group : workload_.groups_) {
      const auto is_blocked = [&] {
        const std::string status = status_of(group).value_or("");
        const auto blocked = topic::values_of(status, "blocked_offset");
        return !blocked.empty() && blocked.front() != "null" && status.contains("created again");
      };
      if (!until("kafka-blocked", is_blocked)) return false;
    }
    workload_.experiment_->universe().recorder.count("check.kafka.new_topics", 1);
    return has_ledgers();
  }

  TopicWorkload& workload_;
  Broker& broker_;
  io::World& world_;
  const std::vector<std::string> nodes_;
  std::map<std::string, std::string> ids_;  // of subscriptions, by group
  std::string last_seen_;
  std::string_view reset_ = "earliest";
  std::uint64_t cluster_revision_ = world_.fibers.now().time_since_epoch().count() % 50'000;
  bool is_registered_ = false;
  bool has_cluster_ = false;
};

TopicWorkload::TopicWorkload() = default;
TopicWorkload::~TopicWorkload() = default;

void TopicWorkload::enable(Experiment& experiment, node::Options& options) {
  experiment_ = &experiment;
  const std::uint64_t partitions =
      experiment.setting("limit.topic_partitions", experiment.dice("kafka.topic").between(1, 4));
  options.kafka = &broker_.emplace(
      experiment.universe(), static_cast<std::int32_t>(std::max<std::uint64_t>(partitions, 1)),
      [this](const std::string& group, const io::KafkaCommit& commit) {
        check_commit(group, commit);
      });
  groups_ = {{.name = "keyed", .sink = "service://TopicLedger/append"},
             {.name = "unkeyed", .sink = "service://TopicRelay/forward"}};
}

void TopicWorkload::enable_sometimes(Experiment& experiment, node::Options& options) {
  if (experiment.extra("limit.kafka", experiment.dice("kafka.enabled").below(5) == 0) != 0) {
    enable(experiment, options);
  }
}

void TopicWorkload::run_on(std::string host, std::function<void(io::World&)> client) {
  ++running_;
  experiment_->universe()
      .add_host({.name = std::move(host), .helper = true})
      .start(on_shard_0([this, client = std::move(client)](io::World& world) {
        client(world);
        --running_;
      }));
}

void TopicWorkload::start(Replicas& replicas, std::vector<std::string> nodes) {
  if (!broker_) return;
  replicas.on_committed([this](const CommittedRecord& committed) { follow(committed); });
  watch_ = std::make_unique<topic::NoWatch>();
  experiment_->universe()
      .add_host({.name = "ledgers", .helper = true})
      .start(serve_handlers(topic::services, {}, *watch_));
  broker_->set_flaky(true);
  has_producer_ = true;
  run_on("producer", [this, nodes = std::move(nodes)](io::World& world) {
    Operator admin(*this, world, nodes);
    Dice dice = experiment_->dice("kafka.producer");
    bool is_set_up = false;
    for (int round = 0; round < topic::rounds && !is_stopping_; ++round) {
      for (std::uint64_t count = dice.below(4) == 0 ? dice.below(12) : 1; count > 0; --count) {
        const auto partition = static_cast<std::int32_t>(dice.below(broker_->partitions().size()));
        produce(dice, partition, /*is_deliverable=*/dice.below(80) != 0);
        if (dice.below(10) == 0) broker_->append_gap(partition);
      }
      disturb_broker(dice);
      is_set_up = is_set_up || admin.set_up();
      if (is_set_up && round % 4 == 0) admin.attend();
      if (is_set_up && dice.below(40) == 0) admin.update_cluster();
      if (!admin.wait(std::chrono::milliseconds(dice.below(is_set_up ? 800 : 100)))) break;
    }
    has_producer_ = false;
  });
}

void TopicWorkload::finish(std::vector<std::string> nodes) {
  if (!watch_) return;
  is_stopping_ = true;
  run_on("topic-auditor", [this, nodes = std::move(nodes)](io::World& world) {
    Operator admin(*this, world, nodes);
    while (has_producer_) {
      if (!admin.wait(std::chrono::milliseconds(200))) return;
    }
    broker_->set_flaky(false);
    broker_->rebalance(Duration(0));
    admin.audit();
  });
}

// A record that cannot be delivered has a limit key without a scope.
void TopicWorkload::produce(Dice& dice, std::int32_t partition, bool is_deliverable) {
  const std::int64_t offset =
      broker_->partitions()[static_cast<std::size_t>(partition)].watermarks.high;
  io::KafkaRecord record{.key = fmt::format("k{}-{}", partition, dice.below(3)),
                         .value = fmt::format("{}:{}", partition, offset)};
  for (Group& group : groups_) {
    (is_deliverable ? group.unapplied : group.unskipped)[partition].insert(offset);
  }
  if (is_deliverable) {
    if (dice.below(8) == 0)
      record.headers.push_back({.name = "x-restate-limit-key", .value = "not valid"});
    ledgers_[*record.key].push_back(record.value);
    ledgers_[std::string(topic::relayed)].push_back(record.value);
  } else {
    record.headers.push_back({.name = "x-restate-limit-key", .value = "a"});
  }
  broker_->append(partition, std::move(record));
}

void TopicWorkload::disturb_broker(Dice& dice) {
  if (dice.below(8) == 0) broker_->rebalance(std::chrono::milliseconds(dice.below(4000)));
  if (dice.below(40) == 0) broker_->restart(std::chrono::milliseconds(dice.below(3000)));
}

void TopicWorkload::follow(const CommittedRecord& committed) {
  rows_[committed.partition] = &committed.rows;
  for (const wire::Command& command : committed.record.commands) {
    const auto* invoke = std::get_if<wire::Invoke>(&command.body);
    if (invoke == nullptr || !invoke->target.service.starts_with("Topic") || !invoke->trigger)
      continue;
    if (!committed.written.contains(tables::live_key(invoke->id).str())) {
      experiment_->universe().recorder.count("check.kafka.repeats_dropped", 1);
      continue;
    }
    const std::size_t colon = invoke->input.find(':');
    const auto partition = number_in<std::int32_t>(invoke->input.substr(0, colon));
    const auto offset = number_in<std::int64_t>(invoke->input.substr(colon + 1));
    Group& group = groups_[invoke->target.key.empty() ? 1 : 0];
    if (!partition || !offset || group.unapplied[*partition].erase(*offset) == 0) {
      report("kafka-exactly-once",
             fmt::format("the record {} started an unexpected invocation of {}", invoke->input,
                         group.sink));
    }
  }
}

void TopicWorkload::check_commit(const std::string& group, const io::KafkaCommit& commit) {
  if (is_topic_replaced_) return;
  Group& expected = *std::ranges::find(groups_, group, &Group::name);
  const auto check = [&](const std::set<std::int64_t>& offsets, std::string_view state) {
    if (offsets.empty() || *offsets.begin() >= commit.offset) return;
    report("kafka-commit",
           fmt::format("the group {} commits offset {} of partition {}, but offset {} is not {}",
                       group, commit.offset, commit.partition, *offsets.begin(), state));
  };
  if (!is_restored_) check(expected.unapplied[commit.partition], "applied");
  check(expected.unskipped[commit.partition], "skipped");
}

bool TopicWorkload::has_complete_marks() const {
  return std::ranges::all_of(std::views::values(rows_), [](const auto* rows) {
    const std::string& row = rows->at(tables::partition_row_key().str());
    return wire::decode<tables::PartitionRow>(row).value().features >= wire::release_8;
  });
}

std::size_t TopicWorkload::marks() const {
  const tables::KeyRange range = tables::all_of(tables::topic_mark_kind);
  std::size_t count = 0;
  for (const auto& [partition, rows] : rows_) {
    for (auto row = rows->lower_bound(range.from); row != rows->lower_bound(range.to); ++row) {
      if (!tables::subscription_in_topic_mark(row->first).empty()) ++count;
    }
  }
  return count;
}

void TopicWorkload::report(std::string check, std::string detail) {
  experiment_->report({.check = std::move(check), .subject = "kafka", .detail = std::move(detail)});
}

namespace {

class KafkaScenario final : public ClusterWorkload {
 public:
  std::optional<FeatureFaults> feature_faults() const override {
    return FeatureFaults{.crash_marks = {"kafka.batch.applied", "kafka.partition.started",
                                         "processor.leader.announced"}};
  }
  Duration heal_timeout() const override { return std::chrono::seconds(600); }
  void configure(Experiment& experiment, const FleetShape&, node::Options& options) override {
    topics_.enable(experiment, options);
  }
  void deploy(const SimulatedCluster& cluster) override { cluster_.emplace(cluster); }
  bool is_deployed() const override { return true; }
  void start() override { topics_.start(cluster_->replicas, cluster_->fleet.names()); }
  std::vector<std::string> helpers() const override { return {"ledgers"}; }
  void stop() override {
    cluster_->fleet.finish_upgrade();  // Subscriptions need every node to be upgraded.
    topics_.finish(cluster_->fleet.names());
  }
  bool is_finished() const override { return topics_.finished(); }
  void check_end() override {
    Experiment& experiment = cluster_->experiment;
    if (experiment.dice("kafka.sweep").below(3) != 0) return;
    Loop& loop = experiment.universe().loop;
    const Nanos latest = loop.now() + nanos(std::chrono::minutes(4));
    while (topics_.marks() > 0 && loop.now() < latest && !loop.stopped())
      loop.run(loop.now() + second);
    if (topics_.marks() == 0) return;
    experiment.report(
        {.check = "kafka-marks", .subject = "kafka", .detail = "marks remain after deletion"});
  }

 private:
  std::optional<SimulatedCluster> cluster_;
  TopicWorkload topics_;
};

}  // namespace

Verdict kafka_subscriptions(const Config& config) {
  KafkaScenario scenario;
  return run_on_cluster(config, scenario);
}

}  // namespace perdure::sim
