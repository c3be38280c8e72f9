// engine/tables/index.h
//
// The index of a partition's completed invocations, from which queries count and order them without
// reading their rows. It is a tree of summaries over entries in the order of completion.
//
//     an invocation completes ─► tail ── SealIndex ──► block ─► block summary ─► section summary
//                                        per hour of    ~256     count and time   the same for 32
//                                        expiry         entries  spans per group  blocks
//
//   kind  name             key after the kind       value
//   33    index_tail                                entries
//   34    section_summary  bucket u32, section u64  Summary
//   35    block_summary    bucket u32, block u64    Summary
//   36    index_block      bucket u32, block u64    entries
//
// A group is what queries count by: service, handler, deployment and result.
//
// Invariants:
//   - A completed invocation whose EndedRow names a block has one entry there. The tail has the
//     number of the next block. Every entry has a `completed` row.
//   - The counts of all summaries are exact. So are the spans of a block's summary. The spans of a
//     section's summary do not shrink when an entry is purged.
//   - The index of an hour is dropped together with its `completed` rows.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/tables/keys.h"
#include "engine/tables/rows.h"

namespace perdure::tables {

inline constexpr std::uint64_t blocks_per_section = 32;
constexpr std::uint64_t section_of(std::uint64_t block) { return block / blocks_per_section; }

Key index_tail_key();
Key section_summary_key(Bucket, std::uint64_t section);
Key block_summary_key(Bucket, std::uint64_t block);
Key index_block_key(Bucket, std::uint64_t block);

struct IndexPlace {
  Bucket bucket = 0;
  std::uint64_t number = 0;  // of the section or block
};
IndexPlace index_place_in(std::string_view key);

// The encoded group of an invocation that ended with `outcome`.
Key index_group(const InvocationRow&, const wire::Outcome& outcome);
// A row that has only what the group determines.
InvocationRow row_of_group(std::string_view group);

struct IndexEntry {
  wire::InvocationId id;
  WallTime created, completed, kept_until;
  std::string_view group;  // borrowed
  bool operator==(const IndexEntry&) const = default;
};

// Entries are stored in runs of one group, and encodings can be concatenated:
//     group size u32 │ group │ count u32 │ count × (id 24, created, completed, kept_until u64)
void append_entries(std::string& row, std::span<const IndexEntry>);
std::vector<IndexEntry> decode_entries(std::string_view row);  // borrows the row

struct TimeSpan {
  WallTime first, last;
  bool operator==(const TimeSpan&) const = default;
};

struct GroupSummary {
  std::string_view group;  // borrowed
  std::uint64_t count = 0;
  TimeSpan created, completed, kept_until;
  bool operator==(const GroupSummary&) const = default;
};

struct Summary {
  std::uint64_t last_block = 0;      // the latest that it includes
  std::vector<GroupSummary> groups;  // sorted by group; no count is 0

  void add(const GroupSummary&);
  void add(const IndexEntry&);
  void remove(const IndexEntry&);  // Precondition: it was added.
};
std::string encode_summary(const Summary&);
Summary decode_summary(std::string_view row);  // borrows the row

}  // namespace perdure::tables
