#include "engine/wal/last_batch.h"

#include <memory>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/probe.h"

namespace perdure::wal {
namespace {

constexpr std::size_t hash_bytes = 8, copy_head_bytes = 24;

Result<std::string> whole(io::File& file) {
  TRY(size, file.size());
  std::string bytes(size, '\0');
  TRY(read, file.read(0, std::as_writable_bytes(std::span(bytes))));
  bytes.resize(read);
  return bytes;
}

}  // namespace

Result<void> LastBatch::keep(std::uint32_t segment, std::uint32_t at, std::string_view batch) {
  std::string copy;
  copy.reserve(copy_head_bytes + batch.size());
  put_be(copy, segment);
  put_be(copy, at);
  put_be(copy, static_cast<std::uint32_t>(batch.size()));
  put_be(copy, std::uint32_t{0});
  copy += batch;
  std::string hash;
  put_be(hash, hash64(copy, stream_id_));
  copy.insert(0, hash);

  const auto replace = [&]() -> Result<void> {
    const std::string fresh = path() + ".new";
    TRY(file, disk_.open(fresh, io::Open::create));
    TRY_VOID(file->write_and_sync(0, std::as_bytes(std::span(copy))));
    TRY_VOID(disk_.rename(fresh, path()));
    return disk_.sync_folder(folder_);
  };
  const Result<void> replaced = replace();
  if (replaced || replaced.error().code != Code::full) return replaced;
  PROBE("wal.no_space_for_last_batch");
  return fail(Code::full,
              "recovery needs " + std::to_string(copy.size()) +
                  " bytes of free space for a copy of the last batch: " + replaced.error().detail);
}

Result<void> LastBatch::put_back(Segments& segments) {
  auto file = disk_.open(path(), io::Open::existing);
  if (!file && file.error().code == Code::not_found) return {};
  if (!file) return std::unexpected(file.error());
  TRY(copy, whole(**file));
  if (copy.size() < copy_head_bytes) return {};
  const std::string_view head = std::string_view(copy).substr(hash_bytes);
  const auto length = get_be<std::uint32_t>(head.substr(8));
  if (length > copy.size() - copy_head_bytes) return {};
  const std::string_view hashed = head.substr(0, copy_head_bytes - hash_bytes + length);
  if (get_be<std::uint64_t>(copy) != hash64(hashed, stream_id_)) return {};  // itself torn

  Segment* const segment = segments.find(get_be<std::uint32_t>(head));
  const auto at = get_be<std::uint32_t>(head.substr(4));
  if (segment == nullptr || std::uint64_t{at} + length > segment->capacity) return {};
  const std::string_view batch = std::string_view(copy).substr(copy_head_bytes, length);
  std::string there(length, '\0');
  TRY(read, segment->file->read(at, std::as_writable_bytes(std::span(there))));
  if (read == length && there == batch) return {};
  return segment->file->write_and_sync(at, std::as_bytes(std::span(batch)));
}

}  // namespace perdure::wal
