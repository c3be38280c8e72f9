#include "engine/processor/indexing.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/tables/index.h"

namespace perdure::processor {
namespace {

using tables::IndexEntry;

// Entries and summaries borrow their row, so a row that is about to be rewritten is copied.
std::string copy_of_row(Context& context, std::string_view key) {
  const std::string* row = context.store.get(key);
  return row != nullptr ? *row : std::string();
}

void put_entries(Context& context, std::string_view key, std::span<const IndexEntry> entries) {
  if (entries.empty()) return context.store.erase(key);
  std::string row;
  tables::append_entries(row, entries);
  context.store.put(key, std::move(row));
}

void put_summary(Context& context, std::string_view key, const tables::Summary& summary) {
  if (summary.groups.empty()) return context.store.erase(key);
  context.store.put(key, tables::encode_summary(summary));
}

tables::Summary put_block(Context& context, tables::Bucket bucket, std::uint64_t block,
                          std::span<const IndexEntry> entries) {
  tables::Summary summary{.last_block = block, .groups = {}};
  for (const IndexEntry& entry : entries) summary.add(entry);
  put_entries(context, tables::index_block_key(bucket, block), entries);
  put_summary(context, tables::block_summary_key(bucket, block), summary);
  return summary;
}

void seal_tail(Context& context) {
  const std::string tail = copy_of_row(context, tables::index_tail_key());
  if (tail.empty()) return;
  const std::uint64_t block = ++context.partition.index_blocks;
  std::map<tables::Bucket, std::vector<IndexEntry>> hours;
  for (const IndexEntry& entry : tables::decode_entries(tail)) {
    hours[tables::bucket_of(entry.kept_until)].push_back(entry);
  }
  for (auto& [bucket, entries] : hours) {
    std::ranges::stable_sort(entries, {}, &IndexEntry::group);
    const tables::Summary added = put_block(context, bucket, block, entries);
    const tables::Key key = tables::section_summary_key(bucket, tables::section_of(block));
    const std::string row = copy_of_row(context, key);
    tables::Summary section = row.empty() ? tables::Summary() : tables::decode_summary(row);
    section.last_block = block;
    for (const tables::GroupSummary& group : added.groups) section.add(group);
    put_summary(context, key, section);
  }
  context.store.erase(tables::index_tail_key());
}

// The leader names an invocation again after a failover, and may name one that was purged or has
// completed again since.
void add_older(Context& context, const wire::InvocationId& id) {
  std::optional<tables::EndedRow> ended = context.ended(id);
  if (!ended || ended->index_block != 0) return;
  const std::string* bytes =
      context.store.get(tables::completed_key(tables::bucket_of(ended->kept_until), id));
  if (bytes == nullptr) return;
  const Result<tables::CompletedRow> completed = wire::decode<tables::CompletedRow>(*bytes);
  CHECK(completed.has_value());
  const tables::InvocationRow& row = completed->invocation;
  ended->index_block = add_to_index(context, id, row, row.output, ended->kept_until);
  context.store.put(tables::ended_key(id), wire::encode(*ended));
}

}  // namespace

std::uint64_t add_to_index(Context& context, const wire::InvocationId& id,
                           const tables::InvocationRow& row, const wire::Outcome& outcome,
                           WallTime kept_until) {
  const tables::Key group = tables::index_group(row, outcome);
  const IndexEntry entry{.id = id,
                         .created = row.times.created,
                         .completed = row.times.modified,
                         .kept_until = kept_until,
                         .group = group};
  std::string& tail = context.store.edit(tables::index_tail_key());
  tables::append_entries(tail, std::span(&entry, 1));
  context.changes.index_tail_bytes = tail.size();
  return context.partition.index_blocks + 1;
}

// The entry is missing if a clock that ran ahead has dropped its hour.
void remove_from_index(Context& context, const wire::InvocationId& id,
                       const tables::EndedRow& ended) {
  if (ended.index_block == 0) return;
  const tables::Bucket bucket = tables::bucket_of(ended.kept_until);
  const bool is_sealed = ended.index_block <= context.partition.index_blocks;
  const tables::Key key =
      is_sealed ? tables::index_block_key(bucket, ended.index_block) : tables::index_tail_key();
  const std::string row = copy_of_row(context, key);
  std::vector<IndexEntry> entries = tables::decode_entries(row);
  const auto place = std::ranges::find_if(entries, [&](const IndexEntry& entry) {
    return entry.id == id && entry.kept_until == ended.kept_until;
  });
  if (place == entries.end()) return;
  const IndexEntry removed = *place;
  entries.erase(place);
  if (!is_sealed) return put_entries(context, key, entries);

  put_block(context, bucket, ended.index_block, entries);
  const tables::Key section_key =
      tables::section_summary_key(bucket, tables::section_of(ended.index_block));
  const std::string section_row = copy_of_row(context, section_key);
  tables::Summary section = tables::decode_summary(section_row);
  section.remove(removed);
  put_summary(context, section_key, section);
}

void drop_index_hours(Context& context, tables::Bucket through) {
  if (!context.uses(wire::release_4)) return;
  for (const tables::Kind kind :
       {tables::section_summary_kind, tables::block_summary_kind, tables::index_block_kind}) {
    const tables::KeyRange range = tables::buckets_through(kind, through);
    context.store.erase_range(range.from, range.to);
  }
  const std::string tail = copy_of_row(context, tables::index_tail_key());
  std::vector<IndexEntry> entries = tables::decode_entries(tail);
  const auto is_dropped = [through](const IndexEntry& entry) {
    return tables::bucket_of(entry.kept_until) <= through;
  };
  if (std::erase_if(entries, is_dropped) > 0)
    put_entries(context, tables::index_tail_key(), entries);
}

void reads(Gather& gather, const wire::SealIndex& seal) {
  const auto partition = decoded<tables::PartitionRow>(gather.row(tables::partition_row_key()));
  if (!partition) return;
  std::set<tables::Bucket> buckets;
  if (const std::string* tail = gather.row(tables::index_tail_key())) {
    for (const tables::IndexEntry& entry : tables::decode_entries(*tail)) {
      buckets.insert(tables::bucket_of(entry.kept_until));
    }
  }
  for (const wire::InvocationId& id : seal.older) {
    const auto older = decoded<tables::EndedRow>(gather.row(tables::ended_key(id)));
    if (!older || older->index_block != 0) continue;
    const tables::Bucket bucket = tables::bucket_of(older->kept_until);
    gather.have(tables::completed_key(bucket, id));
    buckets.insert(bucket);
  }
  const std::uint64_t section = tables::section_of(partition->index_blocks + 1);
  for (const tables::Bucket bucket : buckets)
    gather.have(tables::section_summary_key(bucket, section));
}

// Another command of the record could add entries whose section was not announced.
void on(Context& context, const wire::SealIndex& seal) {
  if (!context.uses(wire::release_4) || context.by_leader == nullptr) return;
  if (!context.is_single_command) return;
  for (const wire::InvocationId& id : seal.older) add_older(context, id);
  seal_tail(context);
  context.changes.index_tail_bytes = 0;
  tables::PartitionRow& partition = context.partition;
  if (!seal.filled_through.empty()) partition.indexed_through = seal.filled_through;
  if (seal.is_filled) partition.is_indexed = true;
  if (partition.is_indexed) partition.indexed_through.clear();
}

}  // namespace perdure::processor
