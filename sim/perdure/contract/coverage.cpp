#include "sim/perdure/contract/coverage.h"

#include <cstdint>

namespace perdure::sim::contract {

void Coverage::add_message_types() {
  for (std::uint16_t number = 0; !wire::is_notification(wire::MessageType{number}); ++number) {
    const std::string_view name = wire::name_of(wire::MessageType{number});
    if (name != "unknown") note("message " + std::string(name), false);
  }
}

// The signature has "Value = perdure::wire::NAME".
std::string Coverage::name_in(std::string_view signature) {
  constexpr std::string_view before = "= perdure::wire::";
  signature.remove_prefix(signature.find(before) + before.size());
  return std::string(signature.substr(0, signature.find_first_of(";]")));
}

}  // namespace perdure::sim::contract
