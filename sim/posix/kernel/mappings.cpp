#include "sim/posix/kernel/mappings.h"

#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>
#include <span>

#include "sim/posix/kernel/errors.h"

namespace perdure::posix {
namespace {

Mapping part_of(const Mapping& whole, Address begin, Address end) {
  Mapping part = whole;
  part.address = begin;
  part.bytes = end - begin;
  part.offset += begin - whole.address;
  part.copied =
      whole.copied.substr(std::min(begin - whole.address, whole.copied.size()), part.bytes);
  return part;
}

}  // namespace

bool Mapping::is_writable() const { return (protection & PROT_WRITE) != 0; }

void Mappings::add(Mapping mapping, bool is_shared) {
  const auto would_diverge = [&](const Mapping& other) {
    return other.file == mapping.file && other.offset < mapping.offset + mapping.bytes &&
           mapping.offset < other.offset + other.bytes &&
           (other.is_writable() || mapping.is_writable());
  };
  if (is_shared && std::ranges::any_of(mappings_, would_diverge))
    throw CallUnsupported{"a second shared mapping of the same bytes, if either is writable"};
  copy_to_file(mapping.file);
  fill(mapping, 0, store_.size(mapping.file).value());
  if (is_shared) mappings_.push_back(std::move(mapping));
}

void Mappings::remove(const GuestHandle& guest, Address address, std::size_t bytes) {
  const Address end = address + bytes;
  for (auto at = mappings_.begin(); at != mappings_.end();) {
    const Address its_end = at->address + at->bytes;
    if (at->guest != &guest || its_end <= address || at->address >= end) {
      ++at;
      continue;
    }
    write_changes(*at);
    if (at->address < address) mappings_.insert(at, part_of(*at, at->address, address));
    if (its_end > end) mappings_.insert(at, part_of(*at, end, its_end));
    at = mappings_.erase(at);
  }
}

void Mappings::forget(const GuestHandle& guest) {
  std::erase_if(mappings_, [&](const Mapping& each) { return each.guest == &guest; });
}

const Mapping* Mappings::find(const GuestHandle& guest, Address address) const {
  const auto found = std::ranges::find_if(mappings_, [&](const Mapping& each) {
    return each.guest == &guest && address - each.address < each.bytes;
  });
  return found == mappings_.end() ? nullptr : &*found;
}

void Mappings::copy_to_file(Inode file) {
  for (Mapping& mapping : mappings_) {
    if (mapping.file == file) write_changes(mapping);
  }
}

void Mappings::copy_from_file(Inode file, std::uint64_t begin, std::uint64_t end) {
  for (Mapping& mapping : mappings_) {
    if (mapping.file == file) fill(mapping, begin, end);
  }
}

// Bytes beyond the end of the file become zeros.
void Mappings::fill(Mapping& mapping, std::uint64_t begin, std::uint64_t end) {
  begin = std::max(begin, mapping.offset);
  end = std::min(end, mapping.offset + mapping.bytes);
  if (begin >= end) return;
  std::string bytes(end - begin, '\0');
  (void)store_.read(mapping.file, begin, std::as_writable_bytes(std::span(bytes)));
  const std::size_t within = begin - mapping.offset;
  if (mapping.is_writable()) {
    mapping.copied.resize(std::max(mapping.copied.size(), within + bytes.size()));
    mapping.copied.replace(within, bytes.size(), bytes);
    return mapping.guest->write_bytes(mapping.address + within, bytes);
  }
  const auto protect = [&](int protection) {
    const std::size_t first = within / page_bytes * page_bytes;
    mapping.guest->execute({SYS_mprotect,
                            {static_cast<long>(mapping.address + first),
                             static_cast<long>(within + bytes.size() - first), protection}});
  };
  protect(PROT_READ | PROT_WRITE);
  mapping.guest->write_bytes(mapping.address + within, bytes);
  protect(mapping.protection);
}

void Mappings::write_changes(Mapping& mapping) {
  constexpr std::size_t piece_bytes = std::size_t{64} << 10;  // so that it stays in the cache
  const std::uint64_t size = store_.size(mapping.file).value();
  if (!mapping.is_writable() || size <= mapping.offset) return;
  mapping.copied.resize(std::min(mapping.bytes, size - mapping.offset));
  for (std::size_t at = 0; at < mapping.copied.size(); at += piece_bytes) {
    const std::string piece = mapping.guest->read_bytes(
        mapping.address + at, std::min(piece_bytes, mapping.copied.size() - at));
    for (std::size_t page = 0; page < piece.size(); page += page_bytes)
      write_page(mapping, at + page, std::string_view(piece).substr(page, page_bytes));
  }
}

// Only the bytes that have changed, because a write() to others may be under way.
void Mappings::write_page(Mapping& mapping, std::size_t at, std::string_view page) {
  const std::string_view known = std::string_view(mapping.copied).substr(at, page.size());
  if (page == known) return;
  std::size_t begin = 0;
  std::size_t end = page.size();
  while (page[begin] == known[begin]) ++begin;
  while (page[end - 1] == known[end - 1]) --end;
  // The file does not grow, so this cannot fail.
  CHECK(store_.write(mapping.file, mapping.offset + at + begin, page.substr(begin, end - begin))
            .has_value());
  mapping.copied.replace(at, page.size(), page);
}

}  // namespace perdure::posix
