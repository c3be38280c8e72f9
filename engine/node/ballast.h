// Holds the node's reserve (cluster/disk_space.h) as the file "ballast", against a limit that the
// file system does not show, such as a quota.
//
//     absent ── the node has data, and the disk plenty of space ──► held
//       ▲                                                          │  ▲
//       └── the file system shows little space ────────────────────┤  │ it fits again
//                                                 a write finds no ▼  │
//                                                 space            spent: the file is empty
//
// While it is spent, the node counts as full. Its space then goes to a start and to purges.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/cluster/disk_space.h"
#include "engine/io/world.h"

namespace perdure::node {

inline constexpr std::string_view ballast_file = "ballast";

// Spends the ballast if a start could not write `needed_bytes`. Parks.
void spend_ballast_if_needed(io::Disk& disk, std::uint64_t needed_bytes);

class Ballast {
 public:
  explicit Ballast(io::World& world) : world_(world) {}

  // Adjusts the file to `facts`, and returns the space that the node may count on. Parks.
  cluster::DiskSpace assess(cluster::DiskFacts facts);

 private:
  struct Spent {
    std::uint64_t stored_bytes = 0;  // at that time
    Instant next_try;
  };

  void adjust(const cluster::DiskFacts& facts);
  void hold(std::uint64_t bytes, std::uint64_t margin_bytes, std::uint64_t stored_bytes);

  io::World& world_;
  bool is_adjusting_ = false;
  bool has_read_file_ = false;
  std::optional<std::uint64_t> file_bytes_;
  std::optional<Spent> spent_;
  Instant avoids_whole_segments_until_;
};

}  // namespace perdure::node
