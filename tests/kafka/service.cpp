// The sink of the tests of Kafka subscriptions. It listens on a free loopback port, and prints the
// address. Each key expects the numbers 0, 1, 2 and so on, and remembers the first that differs.
#include <cstdint>
#include <string>

#include "sdk/serve/serve.h"

namespace sdk = perdure::sdk;

namespace {

void append(sdk::ObjectContext& context, std::int64_t number) {
  const std::int64_t count = context.get<std::int64_t>("count").value_or(0);
  if (number != count && !context.get<std::string>("wrong")) {
    context.set("wrong", "got " + std::to_string(number) + ", expected " + std::to_string(count));
  }
  context.set("count", count + 1);
}

std::string progress(sdk::SharedObjectContext& context) {
  return context.get<std::string>("wrong").value_or(
      std::to_string(context.get<std::int64_t>("count").value_or(0)));
}

void keep_headers(sdk::ObjectContext& context, std::int64_t /*number*/) {
  std::string lines;
  for (const auto& [name, value] : context.headers()) {
    lines.append(name).append(": ").append(value).append("\n");
  }
  context.set("headers", lines);
}

std::string headers(sdk::SharedObjectContext& context) {
  return context.get<std::string>("headers").value_or("");
}

}  // namespace

int main() {
  return sdk::serve({sdk::object("Sequence")
                         .exclusive("append", append)
                         .shared("progress", progress)
                         .exclusive("keepHeaders", keep_headers)
                         .shared("headers", headers)},
                    {.address = "127.0.0.1:0"});
}
