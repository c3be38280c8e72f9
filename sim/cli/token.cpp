#include "sim/cli/token.h"

#include <fmt/format.h>

#include <fstream>
#include <iterator>

#include "engine/base/bytes.h"
#include "engine/base/number.h"

namespace perdure::sim::cli {

std::string Token::text() const { return fmt::format("S1-{}-{}-{}", build, scenario, seed); }

Result<Token> Token::from_text(std::string_view text) {
  const auto bad = [&] {
    return fail(
        Code::invalid,
        fmt::format(
            "invalid replay token '{}'; expected S1-BUILD-SCENARIO-SEED, as `run` prints it",
            text));
  };
  if (!text.starts_with("S1-")) return bad();
  const std::size_t build_end = text.find('-', 3);
  const std::size_t seed_at = text.rfind('-');
  if (build_end == text.npos || seed_at <= build_end) return bad();
  const auto seed = number_in(text.substr(seed_at + 1));
  if (!seed) return bad();
  return Token{.build = std::string(text.substr(3, build_end - 3)),
               .scenario = std::string(text.substr(build_end + 1, seed_at - build_end - 1)),
               .seed = *seed};
}

const std::string& build_id() {
  static const std::string id = [] {
    std::ifstream self("/proc/self/exe", std::ios::binary);
    const std::string bytes((std::istreambuf_iterator<char>(self)), {});
    return fmt::format("{:08x}", hash64(bytes) >> 32);
  }();
  return id;
}

}  // namespace perdure::sim::cli
