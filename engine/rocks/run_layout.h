// engine/rocks/run_layout.h
//
// Divides a run into SST files, so that no compaction has to move its appended rows
// (io::Run::appended_from).
//
// RocksDB puts an ingested file on the lowest level where it overlaps nothing, but only if the
// files of one ingestion do not overlap each other. A compaction then leaves such a file alone
// unless a file above it spans its keys.
//
//     keys     ── ordinary rows ──────────────┬── stored appended rows ──┬── new ones ──►
//     files    [rows][ranges and rows][rows]  │  [erasures]  [erasures]  │ [rows][rows]
//
// A run that has no appended keys becomes a file of ranges and a file of rows, which may overlap.
//
// A range tombstone does not delete the rows of its own file, which have the same sequence number.
// Both layouts therefore apply the ranges first.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/tables.h"

namespace perdure::rocks {

struct KeySpan {
  std::string first, last;  // both included
};

// Borrows the run.
struct RunFile {
  enum class Holds {
    ordinary,  // keys before `appended_from`
    erasures,  // appended keys that the family may have already
    appended,  // appended keys behind all stored ones; erasing those is left out
  };
  Holds holds = Holds::ordinary;
  std::span<const io::EraseRange> ranges = {};
  std::span<const io::Change> changes = {};
};

bool has_appended_keys(const io::Run&);

// In the order in which they are to be ingested. `stored` has the spans of the family's files that
// reach `appended_from`, sorted by their first keys. A file of appended rows ends at `bytes_max`.
std::vector<RunFile> files_of_run(const io::Run&, std::span<const KeySpan> stored,
                                  std::size_t bytes_max);

// Whether samples of the values repeat themselves so much that compressing them costs less time
// than writing them whole.
bool is_very_compressible(std::span<const io::Change>);

}  // namespace perdure::rocks
