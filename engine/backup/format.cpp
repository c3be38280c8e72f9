#include "engine/backup/format.h"

#include <algorithm>
#include <charconv>

#include "engine/base/bytes.h"
#include "engine/base/hex.h"
#include "engine/base/number.h"

namespace perdure::backup {
namespace {

constexpr std::string_view magic = "perdure";
constexpr char format_version = 1;
constexpr std::size_t header_bytes = magic.size() + 1, trailer_bytes = 8;

// Sorts like the number.
std::string padded(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(20 - digits.size(), '0') + digits;
}

}  // namespace

std::string hex_id(std::uint64_t id) { return padded_hexadecimal(id); }

std::optional<std::uint64_t> parse_hex_id(std::string_view text) {
  std::uint64_t id = 0;
  const char *const begin = text.data(), *const end = begin + text.size();
  const auto [stopped, error] = std::from_chars(begin, end, id, 16);
  if (text.size() != 16 || error != std::errc() || stopped != end) return std::nullopt;
  return id;
}

std::string point_name(std::uint64_t cluster, std::uint64_t number) {
  return hex_id(cluster) + "-" + std::to_string(number);
}

std::string Keys::catalog() const { return std::string(catalogs_prefix) + hex_id(cluster_); }
std::string Keys::claim() const { return std::string(claims_prefix) + hex_id(cluster_); }
std::string Keys::probe() const { return data() + "probe"; }
std::string Keys::heartbeat() const { return data() + "heartbeat"; }
std::string Keys::points() const { return std::string(points_prefix) + hex_id(cluster_) + "/"; }
std::string Keys::point(std::uint64_t number) const { return points() + padded(number); }
std::string Keys::data() const { return "data/" + hex_id(cluster_) + "/"; }
std::string Keys::schemas() const { return data() + "schemas/"; }
std::string Keys::schema(std::uint64_t version) const { return schemas() + padded(version); }

std::string Keys::segments(PartitionId partition) const {
  return data() + "log/" + std::to_string(partition.raw()) + "/";
}

std::string Keys::segment(PartitionId partition, Segment range) const {
  return segments(partition) + padded(range.first.raw()) + "-" + padded(range.last.raw());
}

std::string Keys::snapshots(PartitionId partition) const {
  return data() + "snapshots/" + std::to_string(partition.raw()) + "/";
}

std::string Keys::upload(PartitionId partition, std::uint64_t sequence, std::uint64_t id) const {
  return snapshots(partition) + padded(sequence) + "-" + hex_id(id) + "/";
}

std::string Keys::manifest(PartitionId partition, const SnapshotRef& snapshot) const {
  return upload(partition, snapshot.sequence, snapshot.upload) + "manifest-" +
         hex_id(snapshot.checksum);
}

std::string Keys::file(PartitionId partition, const StoredFile& stored) const {
  return upload(partition, stored.sequence, stored.upload) + hex_id(stored.file.checksum) + "-" +
         stored.file.name;
}

std::optional<Segment> parse_segment(std::string_view name) {
  const std::size_t dash = name.find('-');
  if (dash == name.npos) return std::nullopt;
  const auto first = number_in(name.substr(0, dash)), last = number_in(name.substr(dash + 1));
  if (!first || !last || *first == 0 || *first > *last) return std::nullopt;
  return Segment{.first = Lsn(*first), .last = Lsn(*last)};
}

std::optional<std::uint64_t> parse_sequence(std::string_view name) {
  const std::size_t dash = name.find('-');
  return dash == name.npos ? std::nullopt : number_in(name.substr(0, dash));
}

std::string seal(std::string_view key, std::string_view body) {
  std::string object;
  object.reserve(header_bytes + body.size() + trailer_bytes);
  object.append(magic).append(1, format_version).append(body);
  put_be(object, hash64(object, hash64(key)));
  return object;
}

Result<std::string> unseal(std::string_view key, std::string object) {
  const std::string_view all = object;
  const std::size_t end = std::max(all.size(), trailer_bytes) - trailer_bytes;
  if (end < header_bytes || !all.starts_with(magic) ||
      get_be<std::uint64_t>(all.substr(end)) != hash64(all.substr(0, end), hash64(key))) {
    return fail(Code::corrupt, "object " + std::string(key) + " does not match its checksum");
  }
  if (all[magic.size()] != format_version) {
    return fail(Code::invalid, "object " + std::string(key) + " has format version " +
                                   std::to_string(static_cast<unsigned char>(all[magic.size()])) +
                                   ", which this release does not support; use a newer release");
  }
  object.resize(end);
  object.erase(0, header_bytes);
  return object;
}

void FileChecksum::add(std::string_view bytes) {
  size_ += bytes.size();
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, block_bytes - partial_.size());
    bytes.remove_prefix(piece.size());
    if (piece.size() == block_bytes) {
      sum_ = hash64(piece, sum_);
    } else if (partial_.append(piece).size() == block_bytes) {
      sum_ = hash64(partial_, sum_);
      partial_.clear();
    }
  }
}

bool FileChecksum::matches(const tables::SnapshotFile& file) const {
  const std::uint64_t sum = partial_.empty() ? sum_ : hash64(partial_, sum_);
  return size_ == file.size && sum == file.checksum;
}

}  // namespace perdure::backup
