// An export in a folder or a bucket: parts of whole lines, and a manifest with their checksums. The
// manifest is written last, so an export without one was interrupted. All calls park.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/objects.h"
#include "engine/migration/items.h"

namespace perdure::migration {

inline constexpr std::size_t part_bytes_max = std::size_t{1} << 30;  // and so of a line

class PartWriter {
 public:
  PartWriter(io::Objects& bucket, io::Fibers& fibers) : bucket_(bucket), fibers_(fibers) {}

  Result<void> begin();  // Error: conflict, if the bucket has an export.
  Result<void> add(std::string_view line);
  Result<void> finish();
  void abandon();  // removes the parts, as far as it can

 private:
  struct Part {
    std::size_t bytes = 0;
    std::string sha256;
  };
  Result<void> write_part();

  io::Objects& bucket_;
  io::Fibers& fibers_;
  std::string lines_;
  std::vector<Part> parts_;
};

using PartProgress = std::function<void(std::size_t done, std::size_t parts)>;

// Passes on the items of each part once its checksum is verified. Needs a large stack. Errors:
// not_found, corrupt, invalid and those of `sink`, each with its place; those of the bucket.
Result<void> read_parts(io::Objects& bucket, io::Fibers& fibers, const Sink& sink,
                        const PartProgress& progress);

}  // namespace perdure::migration
