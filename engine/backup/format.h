// The names and the encoding of the objects in a bucket.
//
//     catalogs/CLUSTER                                    catalog.h
//     points/CLUSTER/NUMBER                               a copy of the catalog that added it
//     claims/CLUSTER                                      ownership.h
//     data/CLUSTER/probe                                  for a test of conditional writes
//     data/CLUSTER/heartbeat                              heartbeat.h
//     data/CLUSTER/schemas/VERSION                        the deployments and services
//     data/CLUSTER/window/TIME-NUMBER                     a recent point (window.h)
//     data/CLUSTER/log/PARTITION/FIRST-LAST               consecutive log records
//     data/CLUSTER/snapshots/PARTITION/SEQUENCE-UPLOAD/manifest-CHECKSUM
//     data/CLUSTER/snapshots/PARTITION/SEQUENCE-UPLOAD/CHECKSUM-NAME     a file of the tables
//
// CLUSTER is the cluster's fingerprint. A restored cluster has a new one, so it never writes to a
// key of its original. Except for the catalog, the claim and the heartbeat, a key always gets the
// same content, so a repeated or late upload is harmless.
//
// Table files are stored as they are, and their manifest has their checksums. Every other object is
//
//     "perdure" | format version (1 byte) | body | XXH3 of all that, seeded with the key (8 bytes)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/catalog.h"
#include "engine/tables/snapshots.h"

namespace perdure::backup {

struct StoredFile {
  tables::SnapshotFile file;
  std::uint64_t sequence = 0, upload = 0;  // of the snapshot that uploaded it
  static constexpr auto fields = wire::list(wire::field(1, "file", &StoredFile::file),
                                            wire::field(2, "sequence", &StoredFile::sequence),
                                            wire::field(3, "upload", &StoredFile::upload));
};

struct StoredManifest {
  Lsn lsn;
  std::vector<StoredFile> files;
  static constexpr auto fields = wire::list(wire::field(1, "lsn", &StoredManifest::lsn),
                                            wire::field(2, "files", &StoredManifest::files));
};

struct Segment {
  Lsn first, last;
  friend auto operator<=>(const Segment&, const Segment&) = default;
};

struct SegmentBody {
  std::vector<std::string> records;
  static constexpr auto fields = wire::list(wire::field(1, "records", &SegmentBody::records));
};

inline constexpr std::string_view catalogs_prefix = "catalogs/", points_prefix = "points/",
                                  claims_prefix = "claims/";

std::string hex_id(std::uint64_t id);  // 16 digits
std::optional<std::uint64_t> parse_hex_id(std::string_view text);
std::string point_name(std::uint64_t cluster, std::uint64_t number);  // as operators see it

// The keys of one cluster.
class Keys {
 public:
  explicit Keys(std::uint64_t cluster) : cluster_(cluster) {}

  std::string catalog() const;
  std::string claim() const;
  std::string probe() const;
  std::string heartbeat() const;
  std::string points() const;  // this and the other plurals are prefixes
  std::string point(std::uint64_t number) const;
  std::string window() const { return data() + "window/"; }
  std::string schemas() const;
  std::string schema(std::uint64_t version) const;
  std::string segments(PartitionId) const;
  std::string segment(PartitionId, Segment) const;
  std::string snapshots(PartitionId) const;
  std::string manifest(PartitionId, const SnapshotRef&) const;
  std::string file(PartitionId, const StoredFile&) const;

 private:
  std::string data() const;
  std::string upload(PartitionId, std::uint64_t sequence, std::uint64_t id) const;

  std::uint64_t cluster_;
};

// These take the part of a key after its prefix. Absent: Perdure did not write that key.
std::optional<Segment> parse_segment(std::string_view name);
std::optional<std::uint64_t> parse_sequence(std::string_view name);

std::string seal(std::string_view key, std::string_view body);
// Returns the body. Errors: corrupt; invalid, for a newer format.
Result<std::string> unseal(std::string_view key, std::string object);

// The checksum of tables::SnapshotFile, of bytes that come in pieces of any size.
class FileChecksum {
 public:
  static constexpr std::size_t block_bytes = 1 << 20;

  void add(std::string_view bytes);
  bool matches(const tables::SnapshotFile&) const;

 private:
  std::uint64_t size_ = 0, sum_ = 0;
  std::string partial_;  // less than a block
};

}  // namespace perdure::backup
