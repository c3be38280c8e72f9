// engine/query/queries.h
//
// SQL over all that the cluster holds, read only.
//
//     text ─► translation.h ─► SQLite ─► virtual_tables.h ─► a Table ─► Source: rows of partitions
//                             │
//                             └──► rows ─► answer.h: JSON, or an Arrow stream
//
// Counts and lists of invocations come from an index (scan_plan.h). If that turns out to be unable
// to answer, the query runs again as a scan.
//
// A query runs in a fiber of its own and gives way to others every so many steps, so that a
// long one makes nobody wait.  Its answer is put together before it is sent.
#pragma once

#include <string>
#include <string_view>

#include "engine/authz/permissions.h"
#include "engine/base/usage.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/query/source.h"

namespace perdure::query {

enum class Format { json, arrow };

struct Options {
  std::size_t text_bytes_max = 256 << 10;   // of a statement
  std::size_t answer_bytes_max = 64 << 20;  // of values
  std::size_t running_max = 8;              // at once
  bool plans_scans = true;  // false: every query reads all rows, as tests do for comparison
  std::size_t heap_bytes_max = 256 << 20;  // SQLite's, of all queries together
};

class Queries {
 public:
  Queries(io::Clock& clock, io::Fibers& fibers, Source& source, Options options = {})
      : clock_(clock), fibers_(fibers), source_(source), options_(options) {}

  // Parks.  Errors: invalid, with what is wrong with the statement; full, when the answer would
  // be too large, or take too much memory; retry_later, when too many run; timed_out; cancelled;
  // those of the Source.
  Result<std::string> run(std::string_view sql, Format format, Instant deadline);
  // The same over the rows that the caller may see (permitted_rows.h).
  Result<std::string> run(std::string_view sql, Format format, Instant deadline,
                          authz::Caller caller);

 private:
  Result<std::string> answer(std::string_view sql, Format format, Instant deadline,
                             const io::Group& running, authz::Caller caller);

  io::Clock& clock_;
  io::Fibers& fibers_;
  Source& source_;
  const Options options_;
  Usage<"query.running"> running_;
};

}  // namespace perdure::query
