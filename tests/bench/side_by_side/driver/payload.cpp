#include "payload.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <vector>

namespace bench {
namespace {

constexpr std::size_t pool_bytes_min = 1 << 20, pool_bytes_max = 16 << 20;

// A table of word ranks in which rank r is about 1/r times as frequent as the first (Zipf's law).
std::vector<std::uint16_t> zipf_ranks(std::size_t words) {
  std::vector<std::uint16_t> ranks(1 << 16);
  for (std::size_t i = 0; i < ranks.size(); ++i) {
    const double share = static_cast<double>(i) / static_cast<double>(ranks.size());
    ranks[i] = static_cast<std::uint16_t>(std::pow(static_cast<double>(words), share) - 1);
  }
  return ranks;
}

// Invented words with English letter frequencies. Frequent words are short.
std::vector<std::string> vocabulary(std::size_t words) {
  constexpr std::string_view letters =
      "eeeeeeeeeeeetttttttttaaaaaaaaoooooooiiiiiiinnnnnnnsssssshhhhhhrrrrrrddddllllcccuuummwwffggyy"
      "ppbvk";
  // NOLINTNEXTLINE(bugprone-random-generator-seed): with the same words, all runs compress alike.
  std::mt19937_64 random(1);
  std::vector<std::string> all(words);
  for (std::size_t rank = 0; rank < words; ++rank) {
    const auto shortest = static_cast<std::size_t>(2 + std::log2(rank + 1) / 3);
    all[rank].resize(shortest + random() % 3);
    for (char& letter : all[rank]) letter = letters[random() % letters.size()];
    all[rank] += rank % 16 == 15 ? ", " : " ";
  }
  return all;
}

// As in prose, a word is often followed by one of a few others. No character needs JSON escaping.
std::string prose(std::size_t bytes, std::mt19937_64& random) {
  constexpr std::size_t words = 8000;
  const std::vector<std::string> all = vocabulary(words);
  const std::vector<std::uint16_t> ranks = zipf_ranks(words);
  std::string text;
  text.reserve(bytes + 16);
  for (std::size_t word = 0; text.size() < bytes;) {
    const std::uint64_t dice = random();
    const bool usual_successor = (dice >> 32) % 4 == 0;
    word = ranks[(usual_successor ? (word * 2 + dice % 2) * 40503 : dice) % ranks.size()];
    text += all[word];
  }
  return text;
}

std::string noise(std::size_t bytes, std::mt19937_64& random) {
  std::string all(bytes + sizeof(std::uint64_t), '\0');
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random();
    std::memcpy(&all[at], &word, sizeof word);
  }
  return all;
}

std::string alphabet(std::size_t bytes) {
  std::string all(bytes, '\0');
  for (std::size_t at = 0; at < bytes; ++at) all[at] = static_cast<char>('a' + at % 26);
  return all;
}

}  // namespace

PayloadPool::PayloadPool(PayloadKind kind, std::size_t slice_bytes_max)
    : random_(std::random_device()()) {
  const std::size_t bytes =
      slice_bytes_max + std::clamp(slice_bytes_max * 4096, pool_bytes_min, pool_bytes_max);
  switch (kind) {
    case PayloadKind::text: bytes_ = prose(bytes, random_); break;
    case PayloadKind::random: bytes_ = noise(bytes, random_); break;
    case PayloadKind::repeat: bytes_ = alphabet(bytes); break;
  }
}

std::string_view PayloadPool::slice(std::size_t bytes) {
  return std::string_view(bytes_).substr(random_() % (bytes_.size() - bytes + 1), bytes);
}

}  // namespace bench
