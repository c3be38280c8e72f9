// Reads an untrusted backup. The input is a list of objects, each a key, a newline and a
// body, with "\n--\n" between them. They get checksums that hold, so that the decoders are reached.
//
// Whatever it is, reading the catalog, verifying its points and decoding what they name ends, with
// a result or an error.
#include <cstdint>
#include <string>

#include "engine/backup/verify.h"
#include "engine/base/check.h"
#include "engine/wire/compression.h"
#include "engine/wire/schema.h"
#include "host/manual_loop.h"
#include "tests/fuzz/memory_bucket.h"

namespace perdure::backup {
namespace {

void fill(io::Objects& bucket, std::string_view input) {
  constexpr std::string_view separator = "\n--\n";
  while (!input.empty()) {
    const std::string_view object = input.substr(0, input.find(separator));
    input.remove_prefix(std::min(object.size() + separator.size(), input.size()));
    const std::string_view key = object.substr(0, object.find('\n'));
    const std::string_view body = object.substr(std::min(key.size() + 1, object.size()));
    CHECK(bucket.put(key, seal(key, body), {}, io::never).has_value());
  }
}

void decode_contents(Repository& repository, const Catalog& catalog, const Point& point) {
  const Keys keys(catalog.cluster);
  if (const auto schema = repository.get(keys.schema(point.schema_version)))
    (void)wire::decode<wire::Schema>(*schema);
  for (std::size_t number = 0; number < catalog.partitions(); ++number) {
    const PartitionId partition(number);
    for (const SnapshotRef& snapshot : snapshots_for(catalog, point, partition))
      (void)repository.manifest(keys, partition, snapshot);
    const auto segments = repository.segments(keys, partition);
    for (const Segment segment : segments.value_or(std::vector<Segment>())) {
      const auto records = repository.records(keys, partition, segment);
      for (const std::string& record : records.value_or(std::vector<std::string>()))
        (void)wire::decode_from_log(record);
    }
  }
}

void read_backup(io::Fibers& fibers, std::string_view input) {
  fuzz::MemoryBucket bucket;
  fill(bucket, input);
  Repository repository(bucket, fibers, std::chrono::seconds(1));
  const auto clusters = repository.clusters_with_objects();
  for (const std::uint64_t cluster : clusters.value_or(std::vector<std::uint64_t>())) {
    const Result<StoredCatalog> stored = repository.catalog(cluster);
    const Result<Catalog> catalog = stored ? stored->catalog : repository.catalog_copy(cluster);
    if (!catalog) continue;
    (void)verify(repository, *catalog, catalog->points, [](std::size_t, std::uint64_t) {});
    for (const Point& point : catalog->points) decode_contents(repository, *catalog, point);
  }
}

}  // namespace
}  // namespace perdure::backup

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace perdure;
  host::ManualLoop loop;
  const bool has_ended = loop.run([&] {
    io::Group group(loop.fibers);
    group.start(
        "read",
        [&] { backup::read_backup(loop.fibers, {reinterpret_cast<const char*>(data), size}); },
        io::Stack::large);
    group.join();
  });
  CHECK(has_ended);
  return 0;
}
