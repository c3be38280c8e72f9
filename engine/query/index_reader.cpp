#include "engine/query/index_reader.h"

#include <algorithm>

#include "engine/query/parallel.h"

namespace perdure::query {
namespace {

// A key with more completed invocations is frequent enough to be found through the index.
constexpr std::size_t key_invocations_max = 1'000;
constexpr std::size_t rows_between_yields = 32;
constexpr std::size_t summaries_between_yields = 16;

}  // namespace

std::unexpected<Error> scan_instead(const Reading& reading) {
  reading.known.needs_scan = true;
  return fail(Code::retry_later, "the index cannot answer the query");
}

IndexReader::IndexReader(const Reading& reading, const ScanPlan& plan)
    : reading_(reading),
      plan_(plan),
      filter_(plan),
      reads_(planned_reads(reading, plan)),
      keys_(reads_.keys),
      with_(plan.table == &sys_invocation ? With::attempts : With::rows),
      wants_live_(filter_.can_match_live()),
      wants_completed_(filter_.can_match_completed()),
      summarizes_live_(wants_live_ && keys_.is_all() && reading.known.may_summarize_live &&
                       !plan.needs_whole_rows && filter_.can_count_dormant() &&
                       !(plan.order && plan.order->role == Role::completed_at)) {}

Result<IndexReader::Found> IndexReader::open(const SeeRow& see) {
  const std::uint64_t count = reading_.source.partitions();
  const std::uint64_t first = wire::partition_of(keys_.first, count).raw();
  const std::uint64_t last = wire::partition_of(keys_.last, count).raw();
  Found found;
  TRY(scoped, find_invocations(reading_, reads_.ids, with_));
  for (std::optional<Invocation>& invocation : scoped) {
    if (invocation && is_wanted(*invocation)) see(*invocation);
  }
  if (!reads_.has_range) return found;
  TRY_VOID(in_parallel(reading_, last - first + 1, [&](std::size_t i) {
    return open_partition(PartitionId(first + i), see, found);
  }));
  return found;
}

Result<void> IndexReader::open_partition(PartitionId id, const SeeRow& see, Found& found) {
  const ScanPlan* selects_by = summarizes_live_ ? nullptr : &plan_;
  Partition& partition =
      partitions_.try_emplace(id, Partition{.live = {reading_, id, keys_, with_, selects_by}})
          .first->second;
  if (summarizes_live_) {
    TRY(summary, read_live_summary(reading_, id));
    partition.summary = std::move(summary);
  }
  if (const std::optional<LiveSummary>& summary = partition.summary) {
    if (wants_completed_ && !summary->partition.is_indexed) return scan_instead(reading_);
    partition.first_recent_block = summary->partition.index_blocks + 1;
    TRY_VOID(read_running(partition, see));
    add_spans(id, found);
    return wants_completed_ ? read_roots(id, found) : Result<void>();
  }
  if (wants_completed_) {
    TRY(bytes, read_row(reading_, id, tables::partition_row_key()));
    TRY(row, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    if (!row.is_indexed) return scan_instead(reading_);
    partition.first_recent_block = row.index_blocks + 1;
  }
  if (wants_live_) TRY_VOID(read_live(partition, see));
  if (!wants_completed_) return {};
  if (keys_.first == keys_.last) {
    TRY(has_all, read_few_completed(id, see));
    if (has_all) return {};
  }
  return read_roots(id, found);
}

Result<void> IndexReader::read_live(Partition& partition, const SeeRow& see) {
  Invocation invocation;
  for (std::size_t count = 1;; ++count) {
    TRY(has_more, partition.live.next(invocation));
    if (!has_more) return {};
    if (is_wanted(invocation)) see(invocation);
    if (count % rows_between_yields == 0) TRY_VOID(yield_query(reading_));
  }
}

Result<bool> IndexReader::read_few_completed(PartitionId id, const SeeRow& see) {
  TRY(places, CompletedPlaces(reading_, id, keys_).next(key_invocations_max + 1));
  if (places.size() > key_invocations_max) return false;
  const LiveInvocations& live = partitions_.at(id).live;
  std::erase_if(places, [&](const CompletedPlace& place) { return live.has_returned(place.id); });
  TRY(invocations, read_completed(reading_, places));
  for (std::optional<Invocation>& invocation : invocations) {
    if (invocation && is_wanted(*invocation)) see(*invocation);
  }
  return true;
}

void IndexReader::add_tail(PartitionId id, std::string_view row, Found& found) {
  const std::vector<tables::IndexEntry> entries = tables::decode_entries(row);
  add_entries(id, entries, nullptr, found);
  std::vector<wire::InvocationId>& tail = partitions_.at(id).tail;
  for (const tables::IndexEntry& entry : entries) tail.push_back(entry.id);
  std::ranges::sort(tail);
  size_ += entries.size();
}

// The tail's key comes directly before those of the sections.
Result<void> IndexReader::read_roots(PartitionId id, Found& found) {
  tables::KeyRange range = tables::all_of(tables::section_summary_kind);
  if (const std::optional<LiveSummary>& summary = partitions_.at(id).summary) {
    add_tail(id, summary->completed_tail, found);
  } else {
    range.from = tables::index_tail_key().str();
  }
  RawRows rows(reading_, id, std::move(range));
  for (std::size_t count = 1;; ++count) {
    TRY(row, rows.next());
    if (row == nullptr) return {};
    if (row->first == std::string_view(tables::index_tail_key())) {
      add_tail(id, row->second, found);
      continue;
    }
    const tables::Summary summary = tables::decode_summary(row->second);
    for (const tables::GroupSummary& group : summary.groups) size_ += group.count;
    add_node({.partition = id, .place = tables::index_place_in(row->first), .is_section = true},
             summary, nullptr, found);
    if (count % summaries_between_yields == 0) TRY_VOID(yield_query(reading_));
  }
}

Result<IndexReader::Found> IndexReader::expand(std::span<const Node> nodes) {
  Found found;
  const auto expand_node = [&](std::size_t i) -> Result<void> {
    TRY_VOID(yield_query(reading_));
    if (nodes[i].span) return expand_span(nodes[i], found);
    return nodes[i].is_section ? expand_section(nodes[i], found) : expand_block(nodes[i], found);
  };
  TRY_VOID(in_parallel(reading_, nodes.size(), expand_node));
  return found;
}

// Blocks that were sealed after the section's summary was read may lie outside of its spans.
Result<void> IndexReader::expand_section(const Node& section, Found& found) {
  const auto [bucket, number] = section.place;
  RawRows rows(
      reading_, section.partition,
      {.from = tables::block_summary_key(bucket, number * tables::blocks_per_section).str(),
       .to = tables::block_summary_key(bucket, section.last_block + 1).str()});
  while (true) {
    TRY(row, rows.next());
    if (row == nullptr) return {};
    add_node({.partition = section.partition, .place = tables::index_place_in(row->first)},
             tables::decode_summary(row->second), &section, found);
  }
}

Result<void> IndexReader::expand_block(const Node& block, Found& found) {
  TRY(row, read_row(reading_, block.partition,
                    tables::index_block_key(block.place.bucket, block.place.number)));
  if (row) add_entries(block.partition, tables::decode_entries(*row), &block, found);
  return {};
}

void IndexReader::add_node(Node node, const tables::Summary& summary, const Node* parent,
                           Found& found) {
  node.last_block = summary.last_block;
  const Partition& partition = partitions_.at(node.partition);
  const bool is_recent = node.last_block >= partition.first_recent_block;
  if (is_recent && partition.summary && !node.is_section) return;
  for (const tables::GroupSummary& each : summary.groups) {
    if (each.kept_until.last <= reading_.now) continue;
    Group* group = wanted_group(each.group, parent);
    if (group == nullptr) continue;
    const InvocationFilter::Match match =
        filter_.match(group->values, each.created, each.completed);
    if (match == InvocationFilter::Match::none) continue;
    const bool has_expired = each.kept_until.first <= reading_.now;
    node.parts.push_back({.group = group,
                          .count = each.count,
                          .created = each.created,
                          .completed = each.completed,
                          .is_whole = match == InvocationFilter::Match::all && !has_expired &&
                                      !is_recent && keys_.is_all()});
  }
  if (!node.parts.empty()) found.nodes.push_back(std::move(node));
}

// Without a parent, the entries are those of the tail.
void IndexReader::add_entries(PartitionId id, std::span<const tables::IndexEntry> entries,
                              const Node* parent, Found& found) {
  const Partition& partition = partitions_.at(id);
  const bool is_recent = parent == nullptr || parent->last_block >= partition.first_recent_block;
  std::string_view encoded;
  Group* group = nullptr;
  for (const tables::IndexEntry& entry : entries) {
    if (entry.kept_until <= reading_.now || !keys_.contains(entry.id.partition_key)) continue;
    if (entry.group != encoded) group = wanted_group(encoded = entry.group, parent);
    if (group == nullptr) continue;
    if (is_recent && (partition.live.has_returned(entry.id) ||
                      std::ranges::binary_search(partition.tail, entry.id))) {
      continue;
    }
    if (filter_.match(group->values, {entry.created, entry.created},
                      {entry.completed, entry.completed}) == InvocationFilter::Match::none) {
      continue;
    }
    found.entries.push_back(
        {.group = group,
         .place = {.id = entry.id, .bucket = tables::bucket_of(entry.kept_until)},
         .created = entry.created,
         .completed = entry.completed});
  }
}

IndexReader::Group* IndexReader::wanted_group(std::string_view encoded, const Node* parent) {
  auto known = groups_.find(encoded);
  if (known == groups_.end()) {
    Group group{.number = groups_.size() + dormant_groups_.size(),
                .example = {.row = tables::row_of_group(encoded), .completed_at = WallTime()}};
    group.values = filter_.group_values(group.example);
    group.can_match =
        admit(reading_, group.example) && evaluate(plan_.condition, group.values).can_be_true;
    known = groups_.emplace(encoded, std::move(group)).first;
  }
  Group* group = &known->second;
  if (!group->can_match) return nullptr;
  const bool is_in_parent =
      parent == nullptr ||
      std::ranges::find(parent->parts, group, &Part::group) != parent->parts.end();
  return is_in_parent ? group : nullptr;
}

}  // namespace perdure::query
