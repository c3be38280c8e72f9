#include "engine/wal/segments.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/base/hex.h"
#include "engine/base/probe.h"

namespace perdure::wal {
namespace {

constexpr std::size_t number_digits = 8;

std::string digits_of(std::uint32_t number) {
  return padded_hexadecimal(number).substr(16 - number_digits);
}

// "0000002a.segment" is 42 when the ending is ".segment"; 0 when it is no such name.
std::uint32_t number_in(std::string_view name, std::string_view ending) {
  if (name.size() != number_digits + ending.size() || !name.ends_with(ending)) return 0;
  std::uint32_t number = 0;
  const char* const end = name.data() + number_digits;
  const auto [stopped, error] = std::from_chars(name.data(), end, number, 16);
  return error == std::errc() && stopped == end ? number : 0;
}

Result<SegmentHead> read_head(io::File& file, std::uint64_t at) {
  std::string bytes(segment_head_bytes, '\0');
  TRY(size, file.read(at, std::as_writable_bytes(std::span(bytes))));
  bytes.resize(size);
  return decode_head(bytes);
}

// Error: corrupt, if there is none, as in the segments of releases before 0.3.0.
Result<SegmentHead> read_copy_of_head(io::File& file, std::uint32_t number) {
  TRY(size, file.size());
  TRY(head, read_head(file, size - std::min<std::uint64_t>(size, segment_head_bytes)));
  if (head.number != number || head.capacity != size) return fail(Code::corrupt, "a stale copy");
  return head;
}

}  // namespace

Segments::Segments(io::Disk& disk, SegmentsOptions options)
    : disk_(disk), options_(std::move(options)) {}

Result<void> Segments::load() {
  TRY_VOID(make_folders());
  TRY(names, disk_.list(options_.folder));
  for (const std::string& name : names) {
    if (const std::uint32_t number = number_in(name, ".segment"); number != 0) {
      if (unreadable_last_) return std::unexpected(*unreadable_last_);
      if (Result<void> loaded = load_segment(name, number); !loaded) {
        if (loaded.error().code != Code::corrupt || segments_.empty()) return loaded;
        unreadable_last_ = loaded.error();
        litter_.push_back(path_of(number));
      }
      next_number_ = std::max(next_number_, number + 1);
    } else if (const std::uint32_t spare = number_in(name, ".spare"); spare != 0) {
      TRY(file, disk_.open(options_.folder + "/" + name, io::Open::existing));
      TRY(size, file->size());
      const auto capacity = static_cast<std::uint32_t>(size);
      if (capacity >= segment_bytes_min && capacity % sector_bytes == 0) {
        spares_.push_back({.number = spare, .capacity = capacity, .written = capacity});
      } else {
        litter_.push_back(options_.folder + "/" + name);  // It was cut short.
      }
      next_number_ = std::max(next_number_, spare + 1);
    } else if (const std::uint32_t half = number_in(name, ".new"); half != 0) {
      PROBE("wal.unfinished_segment_found");
      TRY_VOID(disk_.remove(options_.folder + "/" + name));
      next_number_ = std::max(next_number_, half + 1);
    }
  }
  // Recovery takes a stream that begins later, and has no frame, for one that has lost a segment.
  if (segments_.empty() && spares_.empty()) next_number_ = 1;
  // The process before us may have died between a rename and its sync; from here on
  // the names that we saw are the names that stay.
  return disk_.sync_folder(options_.folder);
}

// A folder's name is durable when its parent is synced, and nobody knows whether the
// process that made it lived to do that.
Result<void> Segments::make_folders() {
  const std::string_view all = options_.folder;
  std::size_t end = 0;
  while (end != std::string_view::npos) {
    const std::string_view parent = end == 0 ? "" : all.substr(0, end);
    end = all.find('/', end == 0 ? 0 : end + 1);
    TRY_VOID(disk_.make_folder(all.substr(0, end)));
    TRY_VOID(disk_.sync_folder(parent));
  }
  return {};
}

Result<void> Segments::load_segment(const std::string& name, std::uint32_t number) {
  const std::string where = options_.folder + "/" + name;
  TRY(file, disk_.open(where, io::Open::existing));
  Result<SegmentHead> head = read_head(*file, 0);
  std::optional<Error> damage;
  if (!head) {
    damage = Error{head.error().code, where + ": " + head.error().detail};
    if (damage->code != Code::corrupt) return std::unexpected(*damage);
    head = read_copy_of_head(*file, number);
    if (!head) return std::unexpected(head.error().code == Code::corrupt ? *damage : head.error());
  }
  if (head->number != number) {
    return fail(Code::corrupt,
                where + ": its header has the segment number " + std::to_string(head->number));
  }
  if (head->stream_id != options_.stream_id) {
    return fail(Code::corrupt, where + ": belongs to another data directory");
  }
  segments_.push_back(std::make_unique<Segment>(Segment{.number = number,
                                                        .capacity = head->capacity,
                                                        .file = std::move(file),
                                                        .damaged_head = damage}));
  return {};
}

void Segments::use_first(std::size_t count) {
  CHECK(count <= segments_.size());
  in_use_ = count;
}

Segment& Segments::current() {
  CHECK(in_use_ > 0);
  return *segments_[in_use_ - 1];
}

Segment* Segments::find(std::uint32_t number) {
  const auto found = std::ranges::lower_bound(
      segments_, number, {}, [](const std::unique_ptr<Segment>& s) { return s->number; });
  return found != segments_.end() && (*found)->number == number ? found->get() : nullptr;
}

std::uint64_t Segments::bytes() const {
  std::uint64_t total = 0;
  for (const Spare& spare : spares_) total += spare.capacity;
  for (const auto& segment : segments_) total += segment->capacity;
  return total;
}

const Segment& Segments::next_ready() const {
  CHECK(has_ready());
  return *segments_[in_use_];
}

Segment& Segments::take_ready() {
  CHECK(has_ready());
  return *segments_[in_use_++];
}

// A spare of another size is better than none on a full disk, and else is not used.
Result<void> Segments::prepare(std::uint32_t capacity) {
  std::erase_if(spares_, [this](const Spare& spare) {
    if (spare.number <= condemned_through_) litter_.push_back(path(spare.number, ".spare"));
    return spare.number <= condemned_through_;
  });
  TRY_VOID(sweep());
  // The newest that fits is moved to the end and recycled, so that a surplus grows old and expires.
  const auto fitting =
      std::ranges::find(spares_.rbegin(), spares_.rend(), capacity, &Spare::capacity);
  const bool fits = fitting != spares_.rend();
  if (fits) std::rotate(std::prev(fitting.base()), fitting.base(), spares_.end());
  auto made = fits ? recycle() : make_new(capacity, reserve_bytes());
  if (!made && made.error().code == Code::full && !spares_.empty()) {
    TRY_VOID(sweep());
    made = recycle();
  }
  return made;
}

Result<void> Segments::prepare_from_reserve(std::uint32_t capacity) {
  TRY_VOID(sweep());
  return make_new(capacity, reserve_bytes() / 2);
}

Result<void> Segments::prepare_in_exchange_for_oldest(std::uint32_t capacity) {
  TRY_VOID(sweep());
  const std::uint64_t reserve = reserve_bytes() / 2;
  TRY_VOID(check_disk(capacity, reserve - std::min<std::uint64_t>(reserve, at(0).capacity)));
  TRY_VOID(allocate(capacity));
  exchanged_ = at(0).number;
  return {};
}

// What is left to others lets the tables be checkpointed, which is what frees the log.
std::uint64_t Segments::reserve_bytes() const {
  return std::max(options_.left_to_others_bytes, left_free_);
}

Result<void> Segments::check_space(std::uint64_t capacity) {
  return check_space(capacity, reserve_bytes());
}

Result<void> Segments::check_space(std::uint64_t capacity, std::uint64_t reserve) {
  if (bytes() + capacity > options_.bytes_max) {
    PROBE("wal.size_limit_reached");
    return fail(Code::full, options_.folder + " holds " + std::to_string(bytes()) +
                                " bytes; another segment would exceed its limit of " +
                                std::to_string(options_.bytes_max));
  }
  return check_disk(capacity, reserve);
}

Result<void> Segments::check_disk(std::uint64_t capacity, std::uint64_t reserve) {
  if (const auto free = disk_.bytes_free(); free && *free < capacity + reserve) {
    return fail(Code::full, "the disk has " + std::to_string(*free) +
                                " bytes free, too few for a new segment of " +
                                std::to_string(capacity) + " bytes plus a reserve of " +
                                std::to_string(reserve));
  }
  return {};
}

Result<void> Segments::make_new(std::uint32_t capacity, std::uint64_t reserve) {
  TRY_VOID(check_space(capacity, reserve));
  return allocate(capacity);
}

Result<void> Segments::allocate(std::uint32_t capacity) {
  const std::uint32_t number = next_number_++;
  const std::string raw = path(number, ".new");
  const auto create = [&]() -> Result<void> {
    TRY(file, disk_.open(raw, io::Open::create));
    TRY_VOID(file->truncate(capacity));
    return finish(std::move(file), raw, number, capacity, 0);
  };
  return or_litter(create(), raw, number);
}

Result<void> Segments::recycle() {
  const Spare spare = spares_.back();
  spares_.pop_back();
  const std::uint32_t number = next_number_++;
  const std::string raw = path(spare.number, ".spare");
  const auto write_head = [&]() -> Result<void> {
    TRY(file, disk_.open(raw, io::Open::existing));
    return finish(std::move(file), raw, number, spare.capacity, spare.written);
  };
  return or_litter(write_head(), raw, number);
}

// What failed may not be found by a later recovery: a ready segment may not stand where a
// later one was used.  Nothing more is prepared before both names are surely gone.
Result<void> Segments::or_litter(Result<void> made, const std::string& raw, std::uint32_t number) {
  if (made) return made;
  litter_ = {raw, path(number, ".segment")};
  if (auto swept = sweep(); !swept) made.error().detail += "; " + swept.error().detail;
  return made;
}

Result<void> Segments::sweep() {
  if (litter_.empty()) return {};
  for (const std::string& name : litter_) {
    auto removed = disk_.remove(name);
    if (!removed && removed.error().code != Code::not_found) return removed;
  }
  TRY_VOID(disk_.sync_folder(options_.folder));
  litter_.clear();
  return {};
}

// The head is durable before the file has the name of a segment, and the name is durable
// before anything is appended.
Result<void> Segments::finish(std::unique_ptr<io::File> file, const std::string& raw,
                              std::uint32_t number, std::uint32_t capacity, std::uint32_t written) {
  // Recovery reads the segments in the order of their numbers.
  IMPLIES(!segments_.empty(), segments_.back()->number < number);
  CHECK(written <= capacity);
  const SegmentHead head{.number = number, .capacity = capacity, .stream_id = options_.stream_id};
  TRY_VOID(file->write(capacity - segment_head_bytes, as_bytes(encode_head(head))));
  TRY_VOID(file->write_and_sync(0, as_bytes(encode_head(head))));
  TRY_VOID(disk_.rename(raw, path(number, ".segment")));
  TRY_VOID(disk_.sync_folder(options_.folder));
  segments_.push_back(std::make_unique<Segment>(Segment{
      .number = number, .capacity = capacity, .file = std::move(file), .written = written}));
  return {};
}

// Oldest first, and durably: were the name of a later one to go before it, recovery would
// miss that one.
Result<void> Segments::retire_oldest(std::optional<Instant> surplus_until) {
  CHECK(in_use_ > 1);
  const Segment& oldest = *segments_.front();
  CHECK(oldest.readers == 0);
  const std::uint32_t number = oldest.number;
  const std::string name = path(number, ".segment");
  const Spare spare{.number = number,
                    .capacity = oldest.capacity,
                    .written = oldest.written,
                    .expires = surplus_until.value_or(Instant())};
  // One of each size: the first segments are smaller, and fit nobody who wants a whole one.
  const bool worth_keeping =
      number > condemned_through_ && number != exchanged_ &&
      (surplus_until ||
       std::ranges::find(spares_, spare.capacity, &Spare::capacity) == spares_.end());
  auto gone = worth_keeping ? disk_.rename(name, path(number, ".spare")) : disk_.remove(name);
  // Not there: a call before this one failed after it had its effect.
  if (!gone && gone.error().code != Code::not_found) return gone;
  TRY_VOID(disk_.sync_folder(options_.folder));
  CHECK(segments_.front()->number == number);
  CHECK(in_use_ > 1);
  segments_.pop_front();
  --in_use_;
  if (gone && worth_keeping) spares_.push_back(spare);
  return {};
}

bool Segments::has_condemned_spares() const {
  return !litter_.empty() || std::ranges::any_of(spares_, [this](const Spare& spare) {
    return spare.number <= condemned_through_;
  });
}

auto Segments::first_to_expire(std::uint32_t kept_capacity) const
    -> std::vector<Spare>::const_iterator {
  for (auto spare = spares_.begin(); spare != spares_.end(); ++spare) {
    if (spare->capacity > kept_capacity || spare->number <= condemned_through_) return spare;
    const auto later =
        std::ranges::find(std::next(spare), spares_.end(), spare->capacity, &Spare::capacity);
    if (later != spares_.end()) return spare;
  }
  return spares_.end();
}

std::optional<Instant> Segments::next_expiry(std::uint32_t kept_capacity) const {
  const auto spare = first_to_expire(kept_capacity);
  return spare == spares_.end() ? std::nullopt : std::optional(spare->expires);
}

// The removal need not be durable: a spare that returns after a crash is a spare again.
Result<void> Segments::remove_expired(std::uint32_t kept_capacity) {
  const auto spare = first_to_expire(kept_capacity);
  CHECK(spare != spares_.end());
  const std::string name = path(spare->number, ".spare");
  // A removal that fails may have had its effect, so the file is not offered for recycling again.
  spares_.erase(spare);
  auto removed = disk_.remove(name);
  if (removed || removed.error().code == Code::not_found) return {};
  litter_.push_back(name);
  return removed;
}

std::string Segments::path(std::uint32_t number, std::string_view ending) const {
  return options_.folder + "/" + digits_of(number) + std::string(ending);
}

}  // namespace perdure::wal
