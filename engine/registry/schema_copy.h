// A shard's copy of the schema. It reads only the parts that have changed (schema_parts.h), and
// moves from one whole version to a later one. Several fibers may advance it at once.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/metadata/metadata.h"
#include "engine/registry/schema_parts.h"

namespace perdure::registry {

class SchemaCopy {
 public:
  // `changed` is called in the turn in which there is a newer version. It must not park.
  explicit SchemaCopy(metadata::Metadata& store, std::function<void()> changed = {})
      : store_(store), changed_(std::move(changed)) {}
  // This one reads several parts at a time.
  SchemaCopy(metadata::Metadata& store, io::Fibers& fibers, std::function<void()> changed)
      : store_(store), fibers_(&fibers), changed_(std::move(changed)) {}

  // Both are valid until the caller parks.
  const wire::Schema& schema() const { return schema_; }
  const SchemaRoot& root() const { return root_; }

  // These park. Errors: the store's; corrupt.
  // Returns once the copy has every change that was made before the call.
  Result<void> refresh(Instant deadline);
  // Returns once the copy is newer than this version.
  Result<void> wait_newer(std::uint64_t version, Instant deadline);

 private:
  // Returns a version of the key above `seen`, which is known to exist.
  using Read = std::function<Result<metadata::Versioned>(std::string_view key, std::uint64_t seen)>;

  Result<void> advance(metadata::Versioned head, const Read& read);
  Result<bool> fetch(const SchemaRoot& root, SchemaDecoder::Parts& fetched, const Read& read);
  void take(std::uint64_t version, SchemaRoot root);

  metadata::Metadata& store_;
  io::Fibers* const fibers_ = nullptr;
  const std::function<void()> changed_;
  wire::Schema schema_;
  SchemaRoot root_;
  SchemaDecoder decoder_;
};

}  // namespace perdure::registry
