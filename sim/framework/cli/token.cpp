#include "sim/framework/cli/token.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "engine/base/bytes.h"
#include "engine/base/number.h"
#include "sim/framework/system.h"

namespace perdure::sim::cli {
namespace {

constexpr std::size_t commit_digits = 12, digest_digits = 8, libraries_digits = 4;
constexpr std::string_view modified_suffix = ".modified";
constexpr std::string_view unknown_source = "unknown", no_digest = "none";

bool is_hex(std::string_view text, std::size_t digits) {
  return text.size() == digits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

std::string_view commit_in(std::string_view source) {
  if (source.ends_with(modified_suffix)) source.remove_suffix(modified_suffix.size());
  return source;
}

std::string with_libraries(std::string source, std::string_view libraries) {
  return libraries.empty() ? source : source.append(".").append(libraries);
}

std::string_view take_libraries(std::string_view& source) {
  const std::size_t dot = source.rfind('.');
  if (dot == source.npos || !is_hex(source.substr(dot + 1), libraries_digits)) return {};
  const std::string_view libraries = source.substr(dot + 1);
  source = source.substr(0, dot);
  return libraries;
}

std::string_view take_part(std::string_view& rest) {
  const std::string_view part = rest.substr(0, rest.find('-'));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

}  // namespace

Token Token::of_run(std::string scenario, std::uint64_t seed, std::string_view digest) {
  return {.build = {},
          .scenario = std::move(scenario),
          .seed = seed,
          .source = source_id(),
          .digest = std::string(digest.substr(0, digest_digits)),
          .libraries = libraries_id()};
}

bool Token::looks_like_one(std::string_view text) {
  return text.starts_with("S1-") || text.starts_with("S2-");
}

std::string Token::text() const {
  if (source.empty()) return fmt::format("S1-{}-{}-{}", build, scenario, seed);
  return fmt::format("S2-{}-{}-{}-{}", with_libraries(source, libraries),
                     digest.empty() ? no_digest : digest, scenario, seed);
}

Result<Token> Token::from_text(std::string_view text) {
  const auto bad = [&] {
    return fail(Code::invalid, fmt::format("invalid replay token '{}'; expected "
                                           "S2-COMMIT-DIGEST-SCENARIO-SEED, as `run` prints it",
                                           text));
  };
  if (!looks_like_one(text)) return bad();
  Token token;
  std::string_view rest = text;
  if (take_part(rest) == "S1") {
    token.build = take_part(rest);
  } else {
    std::string_view source = take_part(rest);
    token.libraries = take_libraries(source);
    token.source = source;
    const std::string_view digest = take_part(rest);
    if (token.source != unknown_source && !is_exact(commit_in(token.source))) return bad();
    if (digest != no_digest && !is_hex(digest, digest_digits)) return bad();
    if (digest != no_digest) token.digest = digest;
  }
  const std::size_t seed_at = rest.rfind('-');
  if (seed_at == rest.npos) return bad();
  const auto seed = number_in(rest.substr(seed_at + 1));
  if (!seed) return bad();
  token.scenario = rest.substr(0, seed_at);
  token.seed = *seed;
  return token;
}

const std::string& build_id() {
  static const std::string id = [] {
    std::ifstream self("/proc/self/exe", std::ios::binary);
    const std::string bytes((std::istreambuf_iterator<char>(self)), {});
    return fmt::format("{:08x}", hash64(bytes) >> 32);
  }();
  return id;
}

std::string source_id() {
  const SystemUnderTest& info = system_under_test();
  if (info.commit.empty()) return std::string(unknown_source);
  return std::string(info.commit.substr(0, commit_digits))
      .append(info.is_modified ? modified_suffix : "");
}

std::string libraries_id() {
  const std::string& libraries = system_under_test().libraries;
  return libraries.empty() ? "" : fmt::format("{:04x}", hash64(libraries) >> 48);
}

std::string source_and_libraries_id() { return with_libraries(source_id(), libraries_id()); }

bool is_exact(std::string_view source) { return is_hex(source, commit_digits); }

// Without a commit on either side, only the digest can tell whether the run is the same.
Result<void> check_source(const Token& token, std::string_view source) {
  if (token.source.empty()) {
    if (token.build == build_id()) return {};
    return fail(Code::invalid,
                fmt::format("the token is from an earlier release and names only its executable, "
                            "build {}; use that program, or pass --force (the run may differ)",
                            token.build));
  }
  const std::string_view commit = commit_in(token.source);
  if (token.source == unknown_source || source == unknown_source || commit == commit_in(source)) {
    return {};
  }
  return fail(Code::invalid,
              fmt::format("the token is from commit {0}{1}, but this program is from commit {2}; "
                          "run `git checkout {0}` and build again, or pass --force (the run may "
                          "differ)",
                          commit, is_exact(token.source) ? "" : " with uncommitted changes",
                          commit_in(source)));
}

}  // namespace perdure::sim::cli
