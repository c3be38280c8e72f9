// Imports an untrusted export. The input is its only part, which gets a manifest that
// fits. An input that starts with a blank is the manifest instead.
//
// The import ends with tables or with an error. If it accepts an export, exporting those tables
// gives one that it accepts too.
#include <cstdint>
#include <memory>
#include <string>

#include "engine/base/check.h"
#include "engine/migration/exporter.h"
#include "engine/migration/importer.h"
#include "engine/migration/parts.h"
#include "tests/engine/tables/test_family.h"
#include "tests/fuzz/memory_bucket.h"
#include "tests/support/loop_world.h"

namespace perdure::migration {
namespace {

class MemoryTables final : public io::Tables {
 public:
  io::Fibers* fibers = nullptr;

 private:
  Result<std::unique_ptr<io::Family>> open(std::string_view /*family*/) override {
    return std::make_unique<tests::TestFamily>(*fibers);
  }
  Result<void> drop(std::string_view /*family*/) override { return {}; }
  Result<void> import_family(std::string_view /*family*/, std::string_view /*folder*/) override {
    return fail(Code::invalid, "there are no files");
  }
  Result<void> verify_export(std::string_view /*folder*/) override { return {}; }
  Result<std::vector<std::string>> list() override { return {}; }
};

void import_and_export(io::World& world, const std::string& input) {
  fuzz::MemoryBucket bucket;
  PartWriter writer(bucket, world.fibers);
  CHECK(writer.add(input.ends_with('\n') ? input : input + '\n').has_value());
  CHECK(writer.finish().has_value());
  if (input.starts_with(' ')) CHECK(bucket.put("manifest.json", input, {}, io::never).has_value());

  ScratchTables first(world), second(world);
  CHECK(first.open(3).has_value() && second.open(2).has_value());
  Importer importer(first, /*payload_bytes_min=*/32), again(second, /*payload_bytes_min=*/0);
  const auto read = read_parts(bucket, world.fibers, std::bind_front(&Importer::add, &importer),
                               [](std::size_t, std::size_t) {});
  if (!read || !importer.has_ended()) return;
  (void)export_rows(first, importer.schema(), WallTime(), [&again](Item item) -> Result<void> {
    CHECK(again.add(std::move(item)).has_value());
    return {};
  });
}

}  // namespace
}  // namespace perdure::migration

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace perdure;
  migration::MemoryTables tables;
  tests::LoopWorld host({.tables = &tables});
  tables.fibers = &host.loop.fibers;
  const std::string input(reinterpret_cast<const char*>(data), size);
  const bool has_ended = host.loop.run([&] {
    io::Group group(host.loop.fibers);
    group.start(
        "import", [&] { migration::import_and_export(host.world, input); }, io::Stack::large);
    group.join();
  });
  CHECK(has_ended);
  return 0;
}
