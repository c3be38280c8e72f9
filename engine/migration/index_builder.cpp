#include "engine/migration/index_builder.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "engine/base/knob.h"

namespace perdure::migration {
namespace {

constexpr std::size_t index_batch_bytes = 12u << 20;
constexpr std::size_t index_block_entries = 256;

}  // namespace

void IndexBuilder::add(const wire::InvocationId& id, const tables::InvocationRow& row,
                       const tables::EndedRow& ended) {
  const std::string& group = *groups_.insert(tables::index_group(row, row.output).str()).first;
  pending_.push_back({.entry = {id, row.times.created, row.times.modified, ended.kept_until, group},
                      .ended = wire::encode(ended)});
  bytes_ += sizeof(Pending) + pending_.back().ended.size();
}

bool IndexBuilder::is_full() const {
  return bytes_ >= knob("migration.index_batch_bytes", index_batch_bytes);
}

void IndexBuilder::flush(tables::Store& store, tables::PartitionRow& partition) {
  if (pending_.empty()) return;
  const auto hour_of = [](const Pending& each) { return tables::bucket_of(each.entry.kept_until); };
  std::ranges::sort(pending_, {}, [&](const Pending& each) {
    return std::tuple(hour_of(each), each.entry.completed, each.entry.id);
  });
  std::map<std::string, tables::Summary> sections;
  while (!pending_.empty()) {
    const tables::Bucket hour = hour_of(pending_.front());
    const std::uint64_t block = ++partition.index_blocks;
    tables::Summary summary{.last_block = block};
    tables::Summary& section =
        sections[tables::section_summary_key(hour, tables::section_of(block)).str()];
    section.last_block = block;
    std::vector<tables::IndexEntry> entries;
    for (; !pending_.empty() && hour_of(pending_.front()) == hour &&
           entries.size() < knob("migration.index_block_entries", index_block_entries);
         pending_.pop_front()) {
      const tables::IndexEntry& entry = entries.emplace_back(pending_.front().entry);
      summary.add(entry);
      section.add(entry);
      // Encoded messages concatenate.
      store.put(tables::ended_key(entry.id),
                pending_.front().ended + wire::encode(tables::EndedRow{.index_block = block}));
    }
    std::ranges::stable_sort(entries, {}, &tables::IndexEntry::group);
    std::string row;
    tables::append_entries(row, entries);
    store.put(tables::index_block_key(hour, block), std::move(row));
    store.put(tables::block_summary_key(hour, block), tables::encode_summary(summary));
  }
  for (const auto& [key, section] : sections) store.put(key, tables::encode_summary(section));
  // The next batch begins a new section, so no summary has to be read back.
  partition.index_blocks =
      (tables::section_of(partition.index_blocks) + 1) * tables::blocks_per_section - 1;
  *this = {};
}

}  // namespace perdure::migration
