// How the schema is stored, so that a change writes only what it has changed.
//
//     "schema"          SchemaRoot: the version of every part
//     "schema/<part>"   a wire::Schema with some items of one list, chosen by a hash of their names
//
// One proposal writes the root and the changed parts, so the root's version is the schema's.
// Needs `schema_parts`. Before that, and after a restore, "schema" has the whole wire::Schema, and
// the next change divides it. Backups and exports also have the whole schema.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/metadata/metadata.h"
#include "engine/wire/schema.h"

namespace perdure::registry {

inline constexpr std::string_view schema_key = "schema";
inline constexpr std::size_t schema_bytes_max = 24 << 20;
inline constexpr std::size_t undivided_schema_bytes_max = 8 << 20;  // before `schema_parts`

struct SchemaPart {
  std::uint32_t number = 0;
  std::uint64_t version = 0;
  std::uint64_t bytes = 0;
  static constexpr auto fields = wire::list(wire::field(1, "number", &SchemaPart::number),
                                            wire::field(2, "version", &SchemaPart::version),
                                            wire::field(3, "bytes", &SchemaPart::bytes));
};

// A wire::Schema has a number in field 1, so neither decodes as the other.
struct SchemaRoot {
  std::vector<SchemaPart> parts;     // by number: all that were ever written, and at least one
  std::uint32_t parts_per_list = 0;  // 0: the schema is stored whole
  static constexpr auto fields =
      wire::list(wire::field(1, "parts", &SchemaRoot::parts),
                 wire::field(2, "parts_per_list", &SchemaRoot::parts_per_list));

  std::uint64_t version_of(std::uint32_t part) const;
};

std::string schema_part_key(std::uint32_t part);
bool is_schema_root(std::string_view value);
bool is_same_schema(const wire::Schema& one, const wire::Schema& other);
bool is_same_flow(const wire::FlowRules& one, const wire::FlowRules& other);

// The writes that replace `before`, which is stored under `root`, with its next version.
// If the schema is divided already, both may leave out the lists that do not change.
// Error: full, if the schema grows beyond its limit.
Result<std::vector<metadata::Write>> writes_of_change(SchemaRoot root, const wire::Schema& before,
                                                      const wire::Schema& after);

// Builds schemas from their stored form. Packed revisions with equal handlers share them.
class SchemaDecoder {
 public:
  using Parts = std::map<std::uint32_t, metadata::Versioned>;  // by number

  Result<wire::Schema> decode_whole(std::string_view value);
  // Replaces the items of these parts. Error: corrupt, and then `schema` is unchanged.
  Result<void> replace(wire::Schema& schema, const SchemaRoot& root, const Parts& parts);

 private:
  void share_handlers(wire::Schema& decoded);
  void forget_unused();

  std::map<std::uint64_t, wire::SharedVector<wire::Handler>> handlers_;  // by hash
};

// The encoded wire::Schema of a store that nobody writes to. Error: corrupt.
Result<metadata::Versioned> read_whole_schema(
    const std::function<metadata::Versioned(std::string_view key)>& get);

}  // namespace perdure::registry
