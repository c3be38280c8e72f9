// Drives the decisions of catalog.h from text, for a cluster with one partition.
//
//   retain snapshots=2 points=2 [window=SECONDS]
//   point cut=30 [from=0] [through=30] [snapshot=SEQUENCE,LSN] [schema=1] [manual|scheduled]
//         [at=SECONDS]
//   log first=1 last=10         whether that segment is garbage
//   schema version=1            whether that schema is garbage
//   decided sequence=2
#include "engine/backup/catalog.h"

#include <string>

#include "engine/wire/features.h"
#include "tests/support/script_fields.h"

namespace perdure::backup {
namespace {

constexpr PartitionId only(0);

std::string text_of(Lsn lsn) { return std::to_string(lsn.raw()); }

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    if (c.verb == "point") return add_point(c);
    if (c.verb == "log") {
      const Lsn first(tests::number(c, "first")), last(tests::number(c, "last"));
      return is_garbage_log(catalog_, only, first, last) ? "garbage\n" : "kept\n";
    }
    if (c.verb == "schema") {
      return is_garbage_schema(catalog_, tests::number(c, "version")) ? "garbage\n" : "kept\n";
    }
    if (c.verb == "decided")
      return tests::yes_or_no(is_decided(catalog_, only, tests::number(c, "sequence")));
    if (c.verb != "retain") return "unknown command\n";
    retention_ = {.snapshots = static_cast<std::uint32_t>(tests::number(c, "snapshots")),
                  .points = static_cast<std::uint32_t>(tests::number(c, "points")),
                  .window = std::chrono::seconds(tests::number(c, "window"))};
    catalog_.features = wire::restore_window;
    return "";
  }

 private:
  std::string add_point(const tests::Command& c) {
    const std::uint64_t cut = tests::number(c, "cut");
    Uploaded uploaded{.from = Lsn(tests::number(c, "from")),
                      .through = Lsn(tests::number(c, "through", cut))};
    if (const auto offer = tests::numbers<std::uint64_t>(c, "snapshot"); !offer.empty()) {
      uploaded.snapshot = SnapshotRef{.sequence = offer.at(0), .lsn = Lsn(offer.at(1))};
    }
    const Point point{.kind = tests::has_word(c, "manual")      ? PointKind::manual
                              : tests::has_word(c, "scheduled") ? PointKind::scheduled
                                                                : PointKind::continuous,
                      .at = WallTime(std::chrono::seconds(tests::number(c, "at"))),
                      .cut = {Lsn(cut)},
                      .schema_version = tests::number(c, "schema")};
    Result<Catalog> next = with_point(catalog_, point, {uploaded}, retention_);
    if (!next) return next.error().detail + "\n";
    catalog_ = std::move(*next);
    std::string text;
    for (const Point& kept : catalog_.points)
      text += line_of(std::string(name_of(kept.kind)), kept);
    if (!catalog_.window.empty()) {
      text += "window from point " + std::to_string(catalog_.window.front().number) + ", with " +
              std::to_string(catalog_.snapshots[0].kept.size()) + " snapshots\n";
    }
    return text + line_of("latest", *catalog_.latest);
  }

  std::string line_of(const std::string& name, const Point& point) const {
    std::string text = name + " " + std::to_string(point.number) + ": log (" +
                       text_of(point.from[0]) + ", " + text_of(point.cut[0]) + "]";
    for (const SnapshotRef& snapshot : snapshots_for(catalog_, point, only)) {
      text += ", snapshot " + std::to_string(snapshot.sequence) + " at " + text_of(snapshot.lsn);
    }
    return text + "\n";
  }

  Catalog catalog_{.snapshots = {PartitionSnapshots()}};
  Retention retention_;
};

}  // namespace
}  // namespace perdure::backup

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::backup::Driver());
}
