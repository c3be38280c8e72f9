// Uses headers, names and CMake targets of release 82e8e19 that have moved since.
#include <iostream>
#include <string>

#include "engine/control/plan.h"
#include "engine/control/schema_rules.h"
#include "engine/node/joining.h"
#include "engine/node/json_object.h"
#include "engine/node/log_text.h"
#include "engine/node/snapshot_verbs.h"

namespace control = perdure::control;
namespace node = perdure::node;

// Compiles only if joining still takes the options of the whole node.
perdure::Result<node::JoinAnswer> join(perdure::io::World& world, const node::Options& options) {
  const bool told_to_begin = false;
  return node::join(world, options, control::NodeEntry(), told_to_begin);
}

int main() {
  const perdure::PartitionId partition(7);
  const node::Options options;
  std::string out;
  {
    node::JsonObject object(out);
    object.truth("worker", options.has(control::NodeRole::worker));
    object.text("epoch", control::epoch_key(partition));
    object.text("family", node::family_of(partition));
    object.text("uri", control::normalised_uri("HTTP://host:80").value_or("refused"));
    object.truth("mark", !node::data_directory_mark().empty());
    node::append_chain(object.member("chain"), partition, {});
  }
  std::cout << out << '\n';
}
