#include "engine/processor/fan_out.h"

#include "engine/base/knob.h"
#include "engine/wire/features.h"

namespace perdure::processor {
namespace {

constexpr std::uint64_t open_calls_field = 13;  // of tables::InvocationRow

bool has_many_open_calls(std::string_view row) {
  std::size_t calls = 0;
  wire::detail::Reader in{.rest = row};
  const std::size_t enough = knob("processor.open_calls_batched_min", open_calls_batched_min);
  while (!in.rest.empty() && calls < enough) {
    const std::uint64_t tag = in.varint();
    if (tag >> 3 > open_calls_field) break;  // Fields are encoded in the order of their numbers.
    if (tag >> 3 == open_calls_field) ++calls;
    in.skip(static_cast<wire::detail::WireType>(tag & 7));
    CHECK(in.wrong == nullptr);
  }
  return calls == enough;
}

}  // namespace

bool is_response_batched(Context& context, const wire::Waiter& waiter) {
  if (!context.uses(wire::release_5)) return false;
  if (waiter.notification != wire::MessageType::call_completion) return false;
  if (!context.owner.owns(waiter.invocation.partition_key)) return false;
  const std::string* row = context.store.get(tables::live_key(waiter.invocation));
  return row != nullptr && has_many_open_calls(*row);
}

}  // namespace perdure::processor
