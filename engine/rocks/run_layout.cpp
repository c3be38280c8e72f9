#include "engine/rocks/run_layout.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "engine/base/check.h"

namespace perdure::rocks {
namespace {

using Ranges = std::span<const io::EraseRange>;
using Changes = std::span<const io::Change>;

// Removes the items before `key` from `items`, and returns them.
template <class Item>
std::span<const Item> take_before(std::span<const Item>& items, std::string_view key,
                                  std::string_view Item::* key_of) {
  const auto end = std::ranges::lower_bound(items, key, {}, key_of);
  const std::span<const Item> before(items.begin(), end);
  items = items.subspan(before.size());
  return before;
}

Changes take_changes_before(Changes& changes, std::string_view key) {
  return take_before(changes, key, &io::Change::key);
}

void add_file(std::vector<RunFile>& files, const RunFile& file) {
  if (!file.ranges.empty() || !file.changes.empty()) files.push_back(file);
}

// The file with the ranges spans no more than they do, because an export compacts its span.
void add_ordinary_files(std::vector<RunFile>& files, Ranges ranges, Changes changes) {
  if (!ranges.empty()) {
    add_file(files, {.changes = take_changes_before(changes, ranges.front().from)});
    add_file(files, {.ranges = ranges, .changes = take_changes_before(changes, ranges.back().to)});
  }
  add_file(files, {.changes = changes});
}

bool has_file_between(std::span<const KeySpan> stored, std::string_view after,
                      std::string_view before) {
  const auto next = std::ranges::upper_bound(
      stored, after, {}, [](const KeySpan& span) -> std::string_view { return span.first; });
  return next != stored.end() && next->last < before;
}

// A file ends before a stored file that the run does not touch, which its compaction then spares.
void add_erasure_files(std::vector<RunFile>& files, Ranges ranges, Changes changes,
                       std::span<const KeySpan> stored) {
  while (!ranges.empty() || !changes.empty()) {
    std::size_t range = 0, change = 0;
    std::string_view end;
    while (range < ranges.size() || change < changes.size()) {
      const bool is_range = change == changes.size() ||
                            (range < ranges.size() && ranges[range].from <= changes[change].key);
      const std::string_view begin = is_range ? ranges[range].from : changes[change].key;
      if (range + change > 0 && has_file_between(stored, end, begin)) break;
      end = std::max(end, is_range ? ranges[range++].to : changes[change++].key);
    }
    files.push_back({.holds = RunFile::Holds::erasures,
                     .ranges = ranges.first(range),
                     .changes = changes.first(change)});
    ranges = ranges.subspan(range);
    changes = changes.subspan(change);
  }
}

void add_appended_files(std::vector<RunFile>& files, Changes changes, std::size_t bytes_max) {
  while (!changes.empty()) {
    std::size_t count = 0, bytes = 0;
    for (; count < changes.size() && bytes < bytes_max; ++count) {
      const io::Change& change = changes[count];
      if (change.value) bytes += change.key.size() + change.value->size();
    }
    if (bytes > 0) {
      files.push_back({.holds = RunFile::Holds::appended, .changes = changes.first(count)});
    }
    changes = changes.subspan(count);
  }
}

bool is_in_order(Ranges ranges) {
  const auto is_empty = [](const io::EraseRange& range) { return range.from >= range.to; };
  const auto overlap = [](const io::EraseRange& a, const io::EraseRange& b) {
    return a.to > b.from;
  };
  return std::ranges::none_of(ranges, is_empty) &&
         std::ranges::adjacent_find(ranges, overlap) == ranges.end();
}

std::size_t count_values(Changes changes) {
  return static_cast<std::size_t>(std::ranges::count_if(
      changes, [](const io::Change& each) { return each.value.has_value(); }));
}

// RocksDB checks the order of the keys only within a file.
void check_against(const io::Run& run, std::span<const RunFile> files,
                   std::string_view stored_end) {
  std::size_t values = 0;
  std::optional<std::string_view> last;
  for (const RunFile& file : files) {
    values += count_values(file.changes);
    if (file.changes.empty()) continue;
    CHECK(!last || *last < file.changes.front().key);
    last = file.changes.back().key;
    // Erasures are left out of such a file, so nothing may be stored under its keys.
    IMPLIES(file.holds == RunFile::Holds::appended,
            file.ranges.empty() && file.changes.front().key >= stored_end);
  }
  CHECK(values == count_values(run.changes));
}

// The number of positions whose next eight bytes have occurred before.
std::size_t count_repeats(std::string_view sample) {
  constexpr int slot_bits = 10;
  std::vector<std::uint64_t> seen(std::size_t{1} << slot_bits);
  std::size_t repeats = 0;
  for (std::size_t at = 0; at + sizeof(std::uint64_t) <= sample.size(); ++at) {
    std::uint64_t word = 0;
    std::memcpy(&word, sample.data() + at, sizeof(word));
    std::uint64_t& slot = seen[(word * 0x9E3779B97F4A7C15) >> (64 - slot_bits)];
    repeats += slot == word ? 1 : 0;
    slot = word;
  }
  return repeats;
}

}  // namespace

// A range that crosses the border makes the hint useless.
bool has_appended_keys(const io::Run& run) {
  const std::string_view border = run.appended_from;
  const auto crosses = [border](const io::EraseRange& r) {
    return r.from < border && border < r.to;
  };
  if (border.empty() || std::ranges::any_of(run.erase_ranges, crosses)) return false;
  return (!run.changes.empty() && run.changes.back().key >= border) ||
         (!run.erase_ranges.empty() && run.erase_ranges.back().from >= border);
}

std::vector<RunFile> files_of_run(const io::Run& run, std::span<const KeySpan> stored,
                                  std::size_t bytes_max) {
  CHECK(is_in_order(run.erase_ranges));
  std::vector<RunFile> files;
  Ranges ranges = run.erase_ranges;
  Changes changes = run.changes;
  if (!has_appended_keys(run)) {
    add_file(files, {.ranges = ranges});
    add_file(files, {.changes = changes});
    return files;
  }
  add_ordinary_files(files, take_before(ranges, run.appended_from, &io::EraseRange::from),
                     take_changes_before(changes, run.appended_from));

  std::string stored_end;  // the family has no appended key from here on
  for (const KeySpan& span : stored) stored_end = std::max(stored_end, span.last + '\0');
  ranges = take_before(ranges, stored_end, &io::EraseRange::from);
  const std::string_view erased_end = ranges.empty() ? std::string_view() : ranges.back().to;
  const Changes of_stored =
      take_changes_before(changes, std::max<std::string_view>(stored_end, erased_end));
  add_erasure_files(files, ranges, of_stored, stored);
  add_appended_files(files, changes, bytes_max);
  check_against(run, files, stored_end);
  return files;
}

bool is_very_compressible(std::span<const io::Change> changes) {
  constexpr std::size_t samples = 8, sample_bytes = 4 << 10;
  std::size_t bytes = 0, repeats = 0;
  for (std::size_t at = 0; at < changes.size(); at += changes.size() / samples + 1) {
    const std::string_view value = changes[at].value.value_or("");
    const std::size_t size = std::min(value.size(), sample_bytes);
    bytes += size;
    repeats += count_repeats(value.substr((value.size() - size) / 2, size));
  }
  return repeats * 4 > bytes * 3;
}

}  // namespace perdure::rocks
