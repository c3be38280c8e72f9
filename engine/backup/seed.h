// Turns rebuilt partitions into a new cluster, such that a crash at any step is harmless.
//
//     begin_restore()    creates the file "restore"
//     rebuild()          saves local snapshots of every partition
//     save_seed()        writes the Seed to that file
//     storage marker     from here on the directory belongs to a node
//     apply_seed()       writes the cluster's metadata in one proposal, and deletes the file
//
// The file without a marker means that the restore was interrupted, and all of it is discarded.
#pragma once

#include <string>
#include <vector>

#include "engine/backup/catalog.h"
#include "engine/cluster/layout.h"
#include "engine/io/world.h"
#include "engine/metadata/metadata.h"

namespace perdure::backup {

struct Seed {
  Cut cut;
  std::vector<Epoch> epochs;  // the last of each partition
  std::string schema;
  Origin origin;
  WallTime at = {};  // of the restore point, if there is one
  bool is_original_running = false;
  static constexpr auto fields =
      wire::list(wire::field(1, "cut", &Seed::cut), wire::field(2, "epochs", &Seed::epochs),
                 wire::field(3, "schema", &Seed::schema), wire::field(4, "origin", &Seed::origin),
                 wire::field(5, "at", &Seed::at),
                 wire::field(6, "is_original_running", &Seed::is_original_running));
};

// All of these park.

// Error: invalid, if the directory has tables, snapshots or a log.
Result<void> begin_restore(io::World&);
Result<void> save_seed(io::World&, const Seed&);
Result<Seed> load_seed(io::World&);
// For a directory without a storage marker. Does nothing unless a restore was begun.
Result<void> discard_restore(io::World&);
// For the founder, before it creates its cluster's configuration. `config` gives all but the number
// of partitions. Does nothing unless a seed was saved.
Result<void> apply_seed(io::World&, metadata::Metadata&, cluster::ClusterConfig config);

}  // namespace perdure::backup
