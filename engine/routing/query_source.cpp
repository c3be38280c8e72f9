#include "engine/routing/query_source.h"

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/routing/read_check.h"
#include "engine/tables/scan.h"
#include "engine/wire/features.h"

namespace perdure::routing {
namespace {

std::size_t scan_piece_bytes() { return knob("routing.scan_piece_bytes", std::size_t{512} << 10); }
constexpr std::size_t keys_of_a_request = 1024;
constexpr std::size_t keys_of_a_read = 16;        // each value may have many MiB
constexpr std::size_t attempts_of_a_piece = 200;  // each may have a long stack trace
constexpr Duration confirm_rows_within = std::chrono::seconds(5);
constexpr Duration leaderless_pause = std::chrono::milliseconds(50);

struct ConfirmQuestion {
  PartitionId partition;
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &ConfirmQuestion::partition));
};
struct RowsQuestion {
  PartitionId partition;
  std::string from, to;
  std::vector<std::string> keys = {};  // instead of the range; needs `release_4`
  // Read at the same moment as the range, and returned before its rows. Needs `row_indexes`.
  std::vector<std::string> also = {};
  std::optional<Lsn> erased_after = {};  // asks for departures instead; needs `row_indexes`
  static constexpr auto fields = wire::list(
      wire::field(1, "partition", &RowsQuestion::partition),
      wire::field(2, "from", &RowsQuestion::from), wire::field(3, "to", &RowsQuestion::to),
      wire::field(4, "keys", &RowsQuestion::keys), wire::field(5, "also", &RowsQuestion::also),
      wire::field(6, "erased_after", &RowsQuestion::erased_after));
};
struct RowsAnswer {
  std::vector<wire::KeyValue> rows;
  bool is_last = false;         // of a range; an earlier release never sets it
  std::uint64_t keys_read = 0;  // `rows` has those of them that exist
  static constexpr auto fields = wire::list(wire::field(1, "rows", &RowsAnswer::rows),
                                            wire::field(2, "is_last", &RowsAnswer::is_last),
                                            wire::field(3, "keys_read", &RowsAnswer::keys_read));
};
struct AttemptsQuestion {
  PartitionId partition;
  std::optional<wire::InvocationId> after, only;
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &AttemptsQuestion::partition),
                 wire::field(2, "after", &AttemptsQuestion::after),
                 wire::field(3, "only", &AttemptsQuestion::only));
};
struct AttemptsAnswer {
  std::vector<query::Attempt> attempts;
  static constexpr auto fields = wire::list(wire::field(1, "attempts", &AttemptsAnswer::attempts));
};

std::string bare_name(wire::MessageType type) {
  std::string name(wire::name_of(type));
  constexpr std::string_view end = "Command";
  if (name.ends_with(end)) name.resize(name.size() - end.size());
  return name;
}

query::Attempt attempt_of(invoker::InvocationState state) {
  query::Attempt attempt{.id = state.id,
                         .in_flight = state.in_flight,
                         .attempts = state.attempts,
                         .last_start = state.last_start,
                         .next_retry = state.next_retry,
                         .deployment = state.last_deployment,
                         .server = std::move(state.last_server),
                         .awaiting = std::move(state.awaiting)};
  if (const auto& failure = state.last_failure) {
    attempt.failure = failure->text();
    attempt.failure_code = failure->restate_code;
    attempt.command_index = failure->command_index;
    attempt.command_name = failure->command_name.value_or("");
    if (failure->command_type) attempt.command_type = bare_name(*failure->command_type);
  }
  return attempt;
}

Result<RowsAnswer> read_range(tables::Store& store, const RowsQuestion& question) {
  tables::Pins pins(store);
  if (!question.also.empty()) TRY_VOID(store.prepare({.keys = question.also, .ranges = {}}, pins));
  RowsAnswer answer;
  for (const std::string& key : question.also) {
    const std::string* value = store.get(key);
    answer.rows.push_back({.key = key, .value = value != nullptr ? *value : ""});
  }
  TRY(scan, store.scan(question.from, question.to));
  if (scan->was_reopened() && !question.also.empty())
    return fail(Code::retry_later, "a checkpoint interrupted the read");
  for (std::size_t bytes = 0; bytes < scan_piece_bytes() && !answer.is_last;) {
    TRY(found, scan->next(scan_piece_bytes() - bytes));
    answer.is_last = found.empty();
    for (auto& [key, value] : found) {
      bytes += key.size() + value.size();
      answer.rows.push_back({.key = std::move(key), .value = std::move(value)});
    }
  }
  return answer;
}

Result<RowsAnswer> read_keys(tables::Store& store, std::span<const std::string> keys) {
  RowsAnswer answer;
  std::size_t bytes = 0;
  while (answer.keys_read < keys.size()) {
    const auto rest = keys.subspan(answer.keys_read);
    const auto some =
        rest.first(std::min(rest.size(), knob("routing.keys_of_a_read", keys_of_a_read)));
    tables::Pins pins(store);
    TRY_VOID(store.prepare({.keys = {some.begin(), some.end()}, .ranges = {}}, pins));
    for (const std::string& key : some) {
      TRY(value, store.read(key));
      ++answer.keys_read;
      if (!value) continue;
      bytes += value->size();
      answer.rows.push_back({.key = key, .value = std::move(*value)});
      if (bytes >= scan_piece_bytes()) return answer;
    }
  }
  return answer;
}

}  // namespace

void QuerySource::serve() {
  query_shard_.serve();
  parts_.rpc.serve(rpc::Verb::rows,
                   [this](std::string_view question) { return rows_here(question); });
  parts_.rpc.serve(rpc::Verb::confirm,
                   [this](std::string_view question) { return confirm_here(question); });
  parts_.rpc.serve(rpc::Verb::attempts,
                   [this](std::string_view question) { return attempts_here(question); });
}

Result<void> QuerySource::confirm(PartitionId partition, Instant deadline) {
  const ReadCheck check(Read::current, parts_.state.is_alone());
  if (check.step() != ReadCheck::Step::confirm) return {};
  const ConfirmQuestion question{.partition = partition};
  TRY_VOID(ask(partition, rpc::Verb::confirm, wire::encode(question), deadline));
  return {};
}

Result<QuerySource::Rows> QuerySource::rows(PartitionId partition, const tables::KeyRange& range,
                                            Instant deadline) {
  TRY(found, piece(partition, range, deadline));
  return std::move(found.rows);
}

Result<QuerySource::Piece> QuerySource::piece(PartitionId partition, const tables::KeyRange& range,
                                              Instant deadline) {
  const RowsQuestion question{.partition = partition, .from = range.from, .to = range.to};
  TRY(bytes, ask(partition, rpc::Verb::rows, wire::encode(question), deadline));
  TRY(answer, wire::decode<RowsAnswer>(bytes));
  Piece found{.rows = {}, .is_last = answer.is_last || answer.rows.empty()};
  found.rows.reserve(answer.rows.size());
  for (auto& [key, value] : answer.rows) found.rows.emplace_back(std::move(key), std::move(value));
  return found;
}

Result<QuerySource::Values> QuerySource::values(PartitionId partition,
                                                std::span<const std::string> keys,
                                                Instant deadline) {
  if (parts_.state.nodes().features < wire::release_4)
    return Source::values(partition, keys, deadline);
  keys = keys.first(std::min(keys.size(), keys_of_a_request));
  const RowsQuestion question{.partition = partition, .keys = {keys.begin(), keys.end()}};
  TRY(bytes, ask(partition, rpc::Verb::rows, wire::encode(question), deadline));
  TRY(answer, wire::decode<RowsAnswer>(bytes));
  if (answer.keys_read == 0 || answer.keys_read > keys.size()) {
    return fail(Code::failed, "the leader of partition " + std::to_string(partition.raw()) +
                                  " did not read the requested keys");
  }
  Values found(answer.keys_read);
  auto row = answer.rows.begin();
  for (std::size_t i = 0; i < found.size() && row != answer.rows.end(); ++i) {
    if (row->key == keys[i]) found[i] = std::move((row++)->value);
  }
  return found;
}

Result<std::optional<QuerySource::Moment>> QuerySource::moment(PartitionId partition,
                                                               std::span<const std::string> keys,
                                                               const tables::KeyRange& range,
                                                               Instant deadline) {
  if (parts_.state.nodes().features < wire::row_indexes) return std::nullopt;
  const RowsQuestion question{.partition = partition,
                              .from = range.from,
                              .to = range.to,
                              .also = {keys.begin(), keys.end()}};
  TRY(bytes, ask(partition, rpc::Verb::rows, wire::encode(question), deadline));
  TRY(answer, wire::decode<RowsAnswer>(bytes));
  Moment found{.values = {}, .piece = {.rows = {}, .is_last = answer.is_last}};
  for (auto& [key, value] : answer.rows) {
    if (found.values.size() < keys.size()) {
      found.values.emplace_back(std::move(value));
    } else {
      found.piece.rows.emplace_back(std::move(key), std::move(value));
    }
  }
  if (found.values.size() < keys.size()) return std::nullopt;
  return found;
}

Result<QuerySource::Rows> QuerySource::departures(PartitionId partition,
                                                  const tables::KeyRange& range, Lsn after,
                                                  Instant deadline) {
  const RowsQuestion question{
      .partition = partition, .from = range.from, .to = range.to, .erased_after = after};
  TRY(bytes, ask(partition, rpc::Verb::rows, wire::encode(question), deadline));
  TRY(answer, wire::decode<RowsAnswer>(bytes));
  Rows found;
  for (auto& [key, value] : answer.rows) found.emplace_back(std::move(key), std::move(value));
  return found;
}

Result<std::vector<query::Attempt>> QuerySource::attempts(PartitionId partition,
                                                          std::optional<wire::InvocationId> only,
                                                          Instant deadline) {
  std::vector<query::Attempt> all;
  AttemptsQuestion question{.partition = partition, .only = only};
  while (true) {
    TRY(bytes, ask(partition, rpc::Verb::attempts, wire::encode(question), deadline));
    TRY(answer, wire::decode<AttemptsAnswer>(bytes));
    if (!answer.attempts.empty()) question.after = answer.attempts.back().id;
    const bool more =
        !only && answer.attempts.size() >= knob("routing.attempts_of_a_piece", attempts_of_a_piece);
    for (query::Attempt& attempt : answer.attempts) all.push_back(std::move(attempt));
    if (!more) return all;
  }
}

Result<std::string> QuerySource::ask(PartitionId partition, rpc::Verb verb,
                                     const std::string& question, Instant deadline) {
  while (true) {
    Result<std::string> answer = ask_once(partition, verb, question, deadline);
    const bool may_pass =
        !answer &&
        (answer.error().code == Code::retry_later || answer.error().code == Code::retry_elsewhere ||
         answer.error().code == Code::timed_out || answer.error().code == Code::failed);
    const Instant again = parts_.world.fibers.now() + leaderless_pause;
    if (!may_pass) return answer;
    if (again >= deadline) {
      return fail(Code::timed_out, "partition " + std::to_string(partition.raw()) +
                                       " is unavailable: " + answer.error().detail);
    }
    TRY_VOID(parts_.world.fibers.sleep_until(again));
  }
}

std::vector<query::ReplicaState> QuerySource::replica_states() {
  std::vector<query::ReplicaState> states;
  std::map<io::ShardAddress, std::vector<std::size_t>> by_shard;
  for (std::uint64_t number = 0; number < parts_.count; ++number) {
    const PartitionId partition(number);
    const cluster::PlanLine* const line = parts_.state.line_of(partition);
    if (line == nullptr) continue;
    for (const NodeId node : line->replicas) {
      const auto shard = parts_.state.shard_of(node, partition);
      if (!shard || !parts_.state.is_usable(node)) continue;
      by_shard[*shard].push_back(states.size());
      states.push_back({.partition = partition, .node = node, .should_lead = line->leader == node});
    }
  }
  const auto version_on = [this](io::ShardAddress shard) -> std::optional<std::uint64_t> {
    if (shard == parts_.world.peers.self()) return parts_.schema.current().version;
    const std::string any_version(sizeof(std::uint64_t), '\0');
    const auto seen = parts_.rpc.ask(shard, rpc::Verb::schema_seen, any_version,
                                     parts_.world.fibers.now() + std::chrono::seconds(2));
    if (!seen || seen->size() != any_version.size()) return std::nullopt;
    return get_be<std::uint64_t>(*seen);
  };
  io::Group asking(parts_.world.fibers);
  for (const auto& of_shard : by_shard) {
    asking.start("query.replicas", [&] {
      const std::optional<std::uint64_t> version = version_on(of_shard.first);
      for (const std::size_t index : of_shard.second) states[index].schema_version = version;
    });
  }
  asking.join();
  return states;
}

Result<std::string> QuerySource::ask_once(PartitionId partition, rpc::Verb verb,
                                          const std::string& question, Instant deadline) {
  const auto leader = parts_.state.leader_of(partition);
  if (!leader) return fail(Code::retry_later, "it has no leader");
  if (*leader != parts_.world.peers.self())
    return parts_.rpc.ask(*leader, verb, question, deadline);
  if (verb == rpc::Verb::confirm) return confirm_here(question);
  return verb == rpc::Verb::rows ? rows_here(question) : attempts_here(question);
}

Result<std::string> QuerySource::confirm_here(std::string_view bytes) {
  TRY(question, wire::decode<ConfirmQuestion>(bytes));
  const std::shared_ptr<processor::Partition> partition =
      parts_.partitions.find(question.partition);
  if (!partition) return fail(Code::retry_later, "the partition is not open on this node");
  TRY_VOID(partition->confirm(parts_.world.clock.steady() + confirm_rows_within));
  return std::string();
}

Result<std::string> QuerySource::rows_here(std::string_view bytes) {
  TRY(question, wire::decode<RowsQuestion>(bytes));
  const std::shared_ptr<processor::Partition> partition =
      parts_.partitions.find(question.partition);
  if (!partition || !partition->leads()) {
    return fail(Code::retry_later, "this node is not the partition's leader");
  }
  if (question.erased_after) {
    RowsAnswer erased{.rows = {}, .is_last = true};
    for (auto& [key, value] :
         partition->departures().after(*question.erased_after, {question.from, question.to}))
      erased.rows.push_back({.key = std::move(key), .value = std::move(value)});
    return wire::encode(erased);
  }
  if (!question.also.empty()) partition->departures().watch(parts_.world.clock.steady());
  tables::Store& store = partition->store();
  TRY(answer,
      question.keys.empty() ? read_range(store, question) : read_keys(store, question.keys));
  return wire::encode(answer);
}

Result<std::string> QuerySource::attempts_here(std::string_view bytes) {
  TRY(question, wire::decode<AttemptsQuestion>(bytes));
  AttemptsAnswer answer;
  if (question.only) {
    auto found = parts_.invoker.find(*question.only);
    if (found) answer.attempts.push_back(attempt_of(std::move(*found)));
    return wire::encode(answer);
  }
  for (auto& state :
       parts_.invoker.list(question.partition, question.after,
                           knob("routing.attempts_of_a_piece", attempts_of_a_piece))) {
    answer.attempts.push_back(attempt_of(std::move(state)));
  }
  return wire::encode(answer);
}

}  // namespace perdure::routing
