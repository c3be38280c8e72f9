#include "engine/cluster/rollback_files.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/wal/frame.h"

namespace perdure::cluster {
namespace {

constexpr std::string_view marks_file = "write-marks", refusal_file = "refused";
constexpr std::size_t mark_bytes = 12, sealed_mark_bytes = mark_bytes + 8;
constexpr std::uint64_t small_file_bytes_max = 1 << 20;
constexpr std::string_view refusal_advice =
    "; see 'An old copy of a data directory' in docs/user/recovery.md";
// Stored, and compared.
constexpr std::string_view other_history_refusal =
    "the metadata store has gone back in time, so this node's log belongs to another history";

Result<std::optional<std::string>> read_if_present(io::Disk& disk, std::string_view path) {
  const auto file = disk.open(path, io::Open::existing);
  if (!file && file.error().code == Code::not_found) return std::nullopt;
  if (!file) return std::unexpected(file.error());
  TRY(size, (*file)->size());
  std::string bytes(std::min(size, small_file_bytes_max), '\0');
  TRY(got, (*file)->read(0, std::as_writable_bytes(std::span(bytes))));
  bytes.resize(got);
  return bytes;
}

Result<void> store_refusal(io::Disk& disk, const std::string& why) {
  TRY(file, disk.open(refusal_file, io::Open::create));
  TRY_VOID(disk.sync_folder(""));  // The name alone counts, if the disk has no space for the text.
  return file->write_and_sync(0, as_bytes(why + "\n"));
}

}  // namespace

Result<WriteMarks> read_write_marks(io::Disk& disk, std::uint64_t storage_id) {
  TRY(bytes, read_if_present(disk, marks_file));
  WriteMarks marks;
  for (std::size_t at = 0; bytes && at + sealed_mark_bytes <= bytes->size();
       at += wal::sector_bytes) {
    const std::string_view sector = std::string_view(*bytes).substr(at);
    if (get_be<std::uint64_t>(sector.substr(mark_bytes)) !=
        hash64(sector.substr(0, mark_bytes), storage_id))
      continue;
    marks.raise({.stream = get_be<std::uint32_t>(sector),
                 .count = get_be<std::uint64_t>(sector.substr(4))});
  }
  return marks;
}

Result<void> store_write_mark(io::Disk& disk, std::uint64_t storage_id, std::uint32_t sector,
                              const WriteMark& mark) {
  std::string bytes;
  put_be(bytes, mark.stream);
  put_be(bytes, mark.count);
  put_be(bytes, hash64(bytes, storage_id));
  TRY(file, disk.open(marks_file, io::Open::create));
  TRY(size, file->size());
  if (size == 0) TRY_VOID(disk.sync_folder(""));
  return file->write_and_sync(std::uint64_t{sector} * wal::usual_physical_sector_bytes,
                              as_bytes(bytes));
}

Error refuse_directory(io::Disk& disk, const std::string& why) {
  Error error{Code::invalid, why + std::string(refusal_advice)};
  if (const Result<void> stored = store_refusal(disk, why); !stored) {
    error.detail += "; cannot record this in the data directory: " + stored.error().detail;
  }
  return error;
}

Result<void> check_not_refused(io::Disk& disk) {
  TRY(why, read_if_present(disk, refusal_file));
  if (!why) return {};
  return fail(Code::invalid, "an earlier start has refused this data directory: " +
                                 why->substr(0, why->find('\n')) + std::string(refusal_advice));
}

Error refuse_other_history(io::Disk& disk) {
  return refuse_directory(disk, std::string(other_history_refusal));
}

Result<bool> has_other_history(io::Disk& disk) {
  TRY(why, read_if_present(disk, refusal_file));
  return why && why->starts_with(other_history_refusal);
}

}  // namespace perdure::cluster
