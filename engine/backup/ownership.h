// Opens the catalog for writing, after checking that the destination belongs to this cluster.
//
// Two mistakes would otherwise mix two histories under one URL:
//
//   - The URL holds the backup of an unrelated cluster. A cluster may share a URL only with the
//     cluster that it was restored from.
//   - The cluster runs on an old copy of its data directories, and reuses LSNs that are already
//     archived. Each coordinator records a random token in the metadata store before it writes
//     that token to the catalog. An old copy does not know the catalog's token.
//     A copy of a running node does know it. So before each upload of log records, the coordinator
//     also records a numbered Claim, first in the metadata store and then in the bucket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/repository.h"
#include "engine/cluster/layout.h"
#include "engine/io/world.h"
#include "engine/metadata/metadata.h"

namespace perdure::backup {

inline constexpr std::string_view ownership_key = "backup";  // in the metadata store

inline constexpr std::string_view backup_is_ahead =
    "the bucket has a later backup of this cluster than its data directories, which must be old "
    "copies; use --restore-from, or another --snapshot-destination";

struct Claim {
  std::uint64_t writer = 0;
  std::uint64_t number = 0;  // among the claims of all writers; 0: no claim
  friend bool operator==(const Claim&, const Claim&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "writer", &Claim::writer),
                                            wire::field(2, "number", &Claim::number));
};

struct Ownership {
  Origin origin;
  std::vector<std::uint64_t> writers;  // recent tokens, oldest first
  std::vector<Claim> claims = {};      // the last of each recent writer, oldest first
  friend bool operator==(const Ownership&, const Ownership&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "origin", &Ownership::origin),
                                            wire::field(2, "writers", &Ownership::writers),
                                            wire::field(3, "claims", &Ownership::claims));

  // Fixtures: tests/engine/backup/ownership.
  void add_claim(std::uint64_t writer);
  bool has_made(const Claim&) const;
};

struct CatalogOwner {
  io::World& world;
  metadata::Metadata& metadata;
  Repository& repository;
  const cluster::Layout& layout;
  std::string cluster_name;
  std::uint64_t token = 0;
  std::uint64_t seen_id = 0, seen_generation = 0;  // of the catalog that the caller had last
};

// Creates the catalog if there is none, and replaces a damaged or old one with its newest copy.
// Parks. Errors: invalid, for the mistakes above; those of the repository and the metadata store.
Result<StoredCatalog> open_catalog(const CatalogOwner&);

// Call it before a catalog of that generation gets a copy. open_catalog() then finds the copy
// although listings lack it. Earlier releases ignore the note. Parks.
Result<void> note_copy(const CatalogOwner&, std::uint64_t number);

// Returns the number of a new claim. Precondition: open_catalog() has succeeded, and the cluster
// uses `release_7`, because an older release would drop the claims from the metadata. Parks.
Result<std::uint64_t> make_claim(const CatalogOwner&);

}  // namespace perdure::backup
