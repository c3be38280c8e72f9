#include "engine/wire/cloud_access.h"

#include <algorithm>
#include <ranges>
#include <vector>

namespace perdure::wire {
namespace {

constexpr std::size_t arn_bytes_max = 2048;
constexpr std::size_t region_bytes_max = 63;  // It becomes a label of a host name.

Result<std::vector<std::string_view>> split_arn(std::string_view arn) {
  if (arn.size() > arn_bytes_max) {
    return fail(Code::invalid, "an ARN has at most " + std::to_string(arn_bytes_max) + " bytes");
  }
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(arn, ':')) parts.emplace_back(part.begin(), part.end());
  return parts;
}

bool is_arn_word(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           punctuation.contains(c);
  });
}

}  // namespace

Result<std::string> region_of_function(std::string_view arn) {
  TRY(parts, split_arn(arn));
  if (parts.size() < 7 || parts.size() > 8 || parts[0] != "arn" || parts[2] != "lambda" ||
      parts[5] != "function") {
    return fail(Code::invalid, "expected arn:aws:lambda:REGION:ACCOUNT:function:NAME:VERSION");
  }
  if (parts.size() == 7 || parts[7].empty()) {
    return fail(Code::invalid, "the ARN must end in a version or an alias, such as ':1'");
  }
  if (!is_arn_word(parts[3], "-") || parts[3].size() > region_bytes_max) {
    return fail(Code::invalid, "the ARN has no valid region, such as eu-west-1");
  }
  if (!is_arn_word(parts[1], "-") || !is_arn_word(parts[4], "") || !is_arn_word(parts[6], "-_.") ||
      !is_arn_word(parts[7], "-_.$")) {
    return fail(Code::invalid,
                "the ARN's partition, account, name or version is empty or has an invalid "
                "character");
  }
  return std::string(parts[3]);
}

Result<void> check_role_arn(std::string_view arn) {
  TRY(parts, split_arn(arn));
  const auto visible = [](char c) { return c > ' ' && c <= '~'; };
  if (parts.size() < 6 || parts[0] != "arn" || parts[2] != "iam" ||
      !parts[5].starts_with("role/") || arn.ends_with('/') || !std::ranges::all_of(arn, visible)) {
    return fail(Code::invalid, "expected arn:aws:iam::ACCOUNT:role/NAME");
  }
  return {};
}

}  // namespace perdure::wire
