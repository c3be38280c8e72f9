// The service of follower_reads.py and failover.py.  It listens on a free loopback port, and prints
// the address.
#include <cstdint>

#include "sdk/serve/serve.h"

namespace sdk = perdure::sdk;

namespace {

void set_count(sdk::ObjectContext& context, std::int64_t count) { context.set("count", count); }

std::int64_t add_one(sdk::ObjectContext& context) {
  const std::int64_t count = context.get<std::int64_t>("count").value_or(0) + 1;
  context.set("count", count);
  return count;
}

std::int64_t get_count(sdk::SharedObjectContext& context) {
  return context.get<std::int64_t>("count").value_or(0);
}

}  // namespace

int main() {
  return sdk::serve({sdk::object("Counter")
                         .exclusive("set", set_count)
                         .exclusive("add", add_one)
                         .shared("get", get_count)},
                    {.address = "127.0.0.1:0"});
}
