#include "engine/registry/schema_copy.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "engine/base/probe.h"
#include "engine/metadata/parallel_reads.h"

namespace perdure::registry {

Result<void> SchemaCopy::refresh(Instant deadline) {
  TRY(head, store_.get(schema_key, deadline));
  const auto read = [&](std::string_view key, std::uint64_t seen) -> Result<metadata::Versioned> {
    TRY(found, store_.get(key, deadline));
    if (found.version > seen) return std::move(found);
    return fail(Code::retry_later,
                "'" + std::string(key) + "' has gone back to an earlier version");
  };
  return advance(std::move(head), read);
}

Result<void> SchemaCopy::wait_newer(std::uint64_t version, Instant deadline) {
  if (schema_.version > version) return {};
  const auto read = [&](std::string_view key, std::uint64_t seen) {
    return store_.wait_newer(key, seen, deadline);
  };
  TRY(head, read(schema_key, version));
  return advance(std::move(head), read);
}

Result<void> SchemaCopy::advance(metadata::Versioned head, const Read& read) {
  if (head.version > schema_.version && !is_schema_root(head.value)) {
    TRY(whole, decoder_.decode_whole(head.value));
    schema_ = std::move(whole);
    take(head.version, {});
  }
  SchemaDecoder::Parts fetched;
  while (head.version > schema_.version) {
    TRY(root, wire::decode<SchemaRoot>(head.value));
    TRY(fits, fetch(root, fetched, read));
    if (head.version <= schema_.version) break;  // Another fiber was faster.
    if (!fits) {
      PROBE("registry.changed_while_read");
      TRY(newer, read(schema_key, head.version));
      head = std::move(newer);
      continue;
    }
    std::erase_if(fetched, [&](const auto& part) {
      return root.version_of(part.first) == root_.version_of(part.first);
    });
    wire::Schema first;  // No item of a whole schema is kept, because all parts are new.
    TRY_VOID(decoder_.replace(root_.parts.empty() ? first : schema_, root, fetched));
    if (root_.parts.empty()) schema_ = std::move(first);
    take(head.version, std::move(root));
  }
  return {};
}

// Reads the parts in which `root` is ahead of the copy. Returns false if one has changed again.
Result<bool> SchemaCopy::fetch(const SchemaRoot& root, SchemaDecoder::Parts& fetched,
                               const Read& read) {
  const auto is_ahead = [this](const SchemaPart& part) {
    return part.version > root_.version_of(part.number);
  };
  std::vector<SchemaPart> ahead;
  std::ranges::copy_if(root.parts, std::back_inserter(ahead), is_ahead);
  bool fits = true;
  const auto fetch_part = [&](std::size_t i) -> Result<void> {
    const SchemaPart& part = ahead[i];
    if (!is_ahead(part)) return {};  // Another fiber was faster.
    if (fetched[part.number].version < part.version) {
      TRY(found, read(schema_part_key(part.number), part.version - 1));
      fetched[part.number] = std::move(found);
    }
    fits = fits && fetched[part.number].version == part.version;
    return {};
  };
  if (fibers_ != nullptr) {
    TRY_VOID(io::in_parallel(*fibers_, metadata::parallel_reads, ahead.size(), fetch_part));
  } else {
    for (std::size_t i = 0; i < ahead.size(); ++i) TRY_VOID(fetch_part(i));
  }
  return fits;
}

// A restored schema has another version inside, because its store counts from 1.
void SchemaCopy::take(std::uint64_t version, SchemaRoot root) {
  schema_.version = version;
  root_ = std::move(root);
  if (changed_) changed_();
}

}  // namespace perdure::registry
