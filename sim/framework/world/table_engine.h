// A real storage engine that runs on a simulated disk, in place of the in-memory io::Tables.
// There is one for each incarnation of a host.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/io/tables.h"

namespace perdure::sim {

class Shard;

class TableEngine {
 public:
  using SeeRow = std::function<void(const std::string& key, const std::string& value)>;
  virtual ~TableEngine() = default;

  virtual std::unique_ptr<io::Tables> front(Shard& shard) = 0;
  // The process is crashing: only a drawn number of further changes reaches the disk.
  virtual void die_within_a_job() = 0;
  // The process is gone: nothing more reaches the disk.
  virtual void die() = 0;
  // For checkers. Returns false if not all rows could be read.
  virtual bool visit_rows(std::string_view family, const SeeRow& see) = 0;
};

}  // namespace perdure::sim
