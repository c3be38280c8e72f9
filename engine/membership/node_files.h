// engine/membership/node_files.h
//
// What a node keeps outside of its log, because it must know it before it can reach anybody.
//
//     life.0, life.1    in which life it is: the newer one is made sure of, then the other is
//                       overwritten; so whatever is torn or rots, one can be read
//     nodes, nodes.copy the last node list that it saw, by which it finds the metadata group
//
// Each file ends with a checksum.
#pragma once

#include <cstdint>

#include "engine/base/result.h"
#include "engine/io/disk.h"
#include "engine/membership/nodes.h"

namespace perdure::membership {

// Begins the next life: durable, and higher than any that was given before.  Parks.
// Errors: the disk's; corrupt, when files are there and none can be read.
// `registered` is that of the stored node list. It stands in for files that are old or lost.
Result<NodeLife> next_life(io::Disk& disk, NodeLife registered = NodeLife(0));

// Nobody, when there is no such file or it cannot be read.  Parks.
Nodes known_nodes(io::Disk& disk);
Result<void> keep_known_nodes(io::Disk& disk, const Nodes& nodes);

}  // namespace perdure::membership
