#include "engine/node/schema_view.h"

#include "engine/registry/registry.h"

namespace perdure::node {

SchemaView::SchemaView(io::World& world, metadata::Metadata& metadata)
    : watched_(world, metadata, registry::schema_key, [this] {
        schema_ = watched_.now();
        schema_.version = watched_.version();
      }) {}

}  // namespace perdure::node
