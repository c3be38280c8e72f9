#include "sim/framework/disk/damage.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/system.h"

namespace perdure::sim {
namespace {

// Damage at the top, to the few bytes that say who a node is, ends it before it has read any other.
constexpr std::size_t files_a_folder_counts_as = 8;

struct Exposed {
  std::string path;
  std::uint64_t bytes = 0;  // from its beginning
};

// `path` itself, or a file below it.
std::optional<Exposed> draw_file(const DiskStore& disk, const std::string& path, Dice& dice) {
  const auto names = disk.list(path);
  if (!names) {
    const std::string* const file = disk.durable(path);
    if (file == nullptr) return std::nullopt;
    const auto corruptible = system_under_test().corruptible_bytes;
    const std::uint64_t bytes = corruptible != nullptr ? corruptible(path, *file) : file->size();
    return bytes > 0 ? std::optional(Exposed{.path = path, .bytes = bytes}) : std::nullopt;
  }
  std::vector<std::string> lots;
  for (const std::string& name : *names) {
    const std::string below = path.empty() ? name : path + "/" + name;
    lots.insert(lots.end(), disk.list(below) ? files_a_folder_counts_as : 1, below);
  }
  while (!lots.empty()) {
    const std::string drawn = lots[dice.below(lots.size())];
    if (auto file = draw_file(disk, drawn, dice)) return file;
    std::erase(lots, drawn);
  }
  return std::nullopt;
}

std::uint64_t draw_sector(const Exposed& file, Dice& dice) {
  return dice.below(file.bytes) / DiskStore::sector * DiskStore::sector;
}

}  // namespace

void flip_bits(DiskStore& disk, Dice dice, std::uint32_t bits) {
  for (std::uint32_t i = 0; i < bits; ++i) {
    const std::optional<Exposed> file = draw_file(disk, "", dice);
    if (!file) return;
    const std::uint64_t at = dice.below(file->bytes);
    const auto flipped = static_cast<char>((*disk.durable(file->path))[at] ^ (1 << dice.below(8)));
    disk.damage(file->path, at, std::string(1, flipped));
  }
}

void misdirect_a_sector(DiskStore& disk, Dice dice) {
  const std::optional<Exposed> source = draw_file(disk, "", dice);
  if (!source) return;
  const Exposed target = dice.chance(0.5) ? *source : *draw_file(disk, "", dice);
  const std::uint64_t from = draw_sector(*source, dice);
  const std::uint64_t to = draw_sector(target, dice);
  std::string sector = disk.durable(source->path)->substr(from, DiskStore::sector);
  sector.resize(DiskStore::sector);
  // A batch that goes on behind a torn one need not begin with a sector.
  disk.damage(target.path, to, std::string_view(sector).substr(0, target.bytes - to));
  disk.damage(source->path, from,
              std::string(std::min(DiskStore::sector, source->bytes - from), '\0'));
}

}  // namespace perdure::sim
