#include "engine/backup/repository.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/probe.h"

namespace perdure::backup {
namespace {

constexpr Duration retry_pause_min = std::chrono::milliseconds(50);
constexpr Duration retry_pause_max = std::chrono::seconds(1);
constexpr Duration hung_after_deadline = std::chrono::seconds(2);
constexpr std::uint64_t slow_link_bytes_per_second = 256u << 10;
constexpr std::size_t range_bytes = 4u << 20;    // of a table file, in one request
constexpr std::uint64_t first_look_back = 1024;  // records

Error missing_is_corrupt(Error why, std::string_view key) {
  if (why.code != Code::not_found) return why;
  return {Code::corrupt, "object " + std::string(key) + " is missing"};
}

Result<Catalog> decode_catalog(const std::string& key, std::string object, std::uint64_t cluster) {
  TRY(body, unseal(key, std::move(object)));
  TRY(catalog, wire::decode<Catalog>(body));
  TRY_VOID(check_catalog(catalog));
  if (catalog.cluster != cluster) return fail(Code::corrupt, key + " describes another cluster");
  return std::move(catalog);
}

std::vector<Segment> segments_in(const std::vector<std::string>& names) {
  std::vector<Segment> found;
  for (const std::string& name : names) {
    if (const auto segment = parse_segment(name)) found.push_back(*segment);
  }
  std::ranges::sort(found);
  return found;
}

// Precondition: the segments are sorted.
Lsn first_missing(const std::vector<Segment>& segments, Lsn from) {
  for (const Segment& segment : segments) {
    if (segment.first <= from) from = std::max(from, segment.last.next());
  }
  return from;
}

// The name becomes part of a path on this node's disk.
bool is_plain_name(std::string_view name) {
  return !name.empty() && !name.starts_with('.') && !name.contains('/') && !name.contains('\0');
}

}  // namespace

Instant Repository::deadline_for(std::uint64_t bytes) const {
  return fibers_.now() + timeout_ + std::chrono::seconds(bytes / slow_link_bytes_per_second);
}

template <class Request>
auto Repository::watched(Instant deadline, Request request) -> decltype(request(Instant())) {
  const auto entry = deadlines_.insert(deadline);
  auto response = request(deadline);
  deadlines_.erase(entry);
  return response;
}

std::string Repository::why_hung() const {
  if (deadlines_.empty() || fibers_.now() < *deadlines_.begin() + hung_after_deadline) return {};
  return "a request to the destination hangs beyond its timeout; check the file system or the "
         "service that stores it";
}

template <class Request>
auto Repository::with_retries(std::uint64_t bytes, Request request)
    -> decltype(request(Instant())) {
  const Instant deadline = deadline_for(bytes);
  for (Duration pause = retry_pause_min;; pause = std::min(pause * 2, retry_pause_max)) {
    auto answer = watched(deadline, request);
    if (answer) return answer;
    const Code code = answer.error().code;
    const bool may_pass = code == Code::failed || code == Code::retry_later;
    if (!may_pass || fibers_.now() + pause >= deadline) return answer;
    TRY_VOID(fibers_.sleep_until(fibers_.now() + pause));
  }
}

// --- catalogs ------------------------------------------------------------------------------------

Result<std::vector<std::uint64_t>> Repository::clusters() {
  TRY(names, list(std::string(catalogs_prefix)));
  std::vector<std::uint64_t> found;
  for (const std::string& name : names) {
    if (const auto id = parse_hex_id(name)) found.push_back(*id);
  }
  return found;
}

Result<std::vector<std::uint64_t>> Repository::clusters_with_objects() {
  std::set<std::uint64_t> found;
  for (const std::string_view prefix : {catalogs_prefix, points_prefix, claims_prefix}) {
    TRY(names, list(std::string(prefix)));
    for (const std::string& name : names) {
      if (const auto id = parse_hex_id(name.substr(0, name.find('/')))) found.insert(*id);
    }
  }
  return std::vector(found.begin(), found.end());
}

Result<std::vector<std::uint64_t>> Repository::copied_points(std::uint64_t cluster) {
  TRY(names, list(Keys(cluster).points()));
  std::vector<std::uint64_t> numbers;
  for (const std::string& name : names) {
    if (const auto number = number_in(name)) numbers.push_back(*number);
  }
  return numbers;
}

Result<bool> Repository::honours_conditions(const Keys& keys) {
  using If = io::PutIf::Kind;
  const std::string key = keys.probe(), wrong_etag(32, '0');
  TRY_VOID(put(key, {}));
  for (const If kind : {If::absent, If::etag}) {
    const auto written = with_retries(0, [&](Instant deadline) {
      return objects_.put(key, seal(key, {}), {.kind = kind, .etag = wrong_etag}, deadline);
    });
    if (written) return false;
    if (written.error().code != Code::conflict) return std::unexpected(written.error());
  }
  return true;
}

Result<StoredCatalog> Repository::catalog(std::uint64_t cluster, std::string* etag_out) {
  const std::string key = Keys(cluster).catalog();
  TRY(object, with_retries(0, [&](Instant deadline) { return objects_.get(key, deadline); }));
  if (etag_out != nullptr) *etag_out = object.etag;
  TRY(decoded, decode_catalog(key, std::move(object.bytes), cluster));
  return StoredCatalog{.catalog = std::move(decoded), .etag = std::move(object.etag)};
}

Result<Catalog> Repository::catalog_copy(std::uint64_t cluster) {
  const std::string prefix = Keys(cluster).points();
  TRY(names, list(prefix));
  for (const std::string& name : names | std::views::reverse) {
    const std::string key = prefix + name;
    auto object = with_retries(0, [&](Instant deadline) { return objects_.get(key, deadline); });
    Result<Catalog> copy = object ? decode_catalog(key, std::move(object->bytes), cluster)
                                  : std::unexpected(missing_is_corrupt(object.error(), key));
    if (copy || copy.error().code != Code::corrupt) return copy;
  }
  return fail(Code::not_found, "there is no intact copy of the catalog");
}

Result<std::string> Repository::put_catalog(const Catalog& catalog, const std::string& replaces) {
  using If = io::PutIf::Kind;
  const std::string key = Keys(catalog.cluster).catalog();
  const std::string object = seal(key, wire::encode(catalog));
  const io::PutIf condition{.kind = replaces.empty() ? If::absent : If::etag, .etag = replaces};
  return watched(deadline_for(object.size()),
                 [&](Instant deadline) { return objects_.put(key, object, condition, deadline); });
}

// --- objects that never change -------------------------------------------------------------------

Result<std::string> Repository::get(const std::string& key) {
  auto object =
      with_retries(range_bytes, [&](Instant deadline) { return objects_.get(key, deadline); });
  if (!object) return std::unexpected(missing_is_corrupt(object.error(), key));
  return unseal(key, std::move(object->bytes));
}

Result<void> Repository::put(const std::string& key, std::string_view body) {
  const std::string object = seal(key, body);
  TRY_VOID(with_retries(object.size(),
                        [&](Instant deadline) { return objects_.put(key, object, {}, deadline); }));
  return {};
}

Result<std::vector<std::string>> Repository::list(const std::string& prefix) {
  return list(prefix, {}, {});
}

Result<std::vector<std::string>> Repository::list(const std::string& prefix,
                                                  const std::string& after,
                                                  const std::string& until) {
  // A folder has all of its keys on one page.
  const std::uint64_t bytes = prefix.starts_with("data/") ? range_bytes * 4 : 0;
  std::vector<std::string> names;
  std::string token;
  do {
    TRY(page, with_retries(bytes, [&](Instant deadline) {
          return objects_.list_page(prefix, after, token, deadline);
        }));
    for (const std::string& key : page.keys) names.push_back(key.substr(prefix.size()));
    if (!until.empty() && !page.keys.empty() && page.keys.back() > until) break;
    token = std::move(page.next);
  } while (!token.empty());
  if (!std::ranges::is_sorted(names)) std::ranges::sort(names);
  return names;
}

Result<void> Repository::remove(const std::string& key) {
  return with_retries(0, [&](Instant deadline) { return objects_.remove(key, deadline); });
}

Result<StoredManifest> Repository::manifest(const Keys& keys, PartitionId partition,
                                            const SnapshotRef& snapshot) {
  const std::string key = keys.manifest(partition, snapshot);
  TRY(body, get(key));
  TRY(decoded, wire::decode<StoredManifest>(body));
  const bool has_plain_names = std::ranges::all_of(
      decoded.files, [](const StoredFile& stored) { return is_plain_name(stored.file.name); });
  if (hash64(body) != snapshot.checksum || decoded.lsn != snapshot.lsn || !has_plain_names) {
    return fail(Code::corrupt, "object " + key + " does not match the catalog");
  }
  return std::move(decoded);
}

Result<std::vector<Segment>> Repository::segments(const Keys& keys, PartitionId partition) {
  TRY(names, list(keys.segments(partition)));
  return segments_in(names);
}

// Keys sort by their first record, and it is unknown how far before `first` its segment begins.
Result<std::vector<Segment>> Repository::segments(const Keys& keys, PartitionId partition,
                                                  Lsn first, Lsn last) {
  if (first > last) return std::vector<Segment>();
  const auto key_before = [&](Lsn lsn) {
    return keys.segment(partition, {.first = lsn, .last = Lsn(0)});
  };
  for (std::uint64_t back = knob("backup.first_look_back", first_look_back);; back *= 32) {
    const Lsn start(first.raw() - std::min(first.raw(), back));
    const auto names = list(keys.segments(partition), key_before(start), key_before(last.next()));
    if (!names && names.error().code != Code::invalid) return std::unexpected(names.error());
    if (!names) break;
    std::vector<Segment> found = segments_in(*names);
    const Lsn missing = first_missing(found, first);
    if (missing > last) return found;
    if (missing > first || start == Lsn(0)) break;
  }
  // Some stores list in no order, or cannot start after a key. Only the whole list is complete.
  PROBE("backup.segments_listed_whole");
  return segments(keys, partition);
}

Result<std::vector<std::string>> Repository::records(const Keys& keys, PartitionId partition,
                                                     Segment segment) {
  const std::string key = keys.segment(partition, segment);
  TRY(body, get(key));
  TRY(decoded, wire::decode<SegmentBody>(body));
  if (decoded.records.size() != segment.last - segment.first + 1) {
    return fail(Code::corrupt, "object " + key + " has the wrong number of records");
  }
  return std::move(decoded.records);
}

// --- table files ---------------------------------------------------------------------------------

Result<void> Repository::read_file(const Keys& keys, PartitionId partition,
                                   const StoredFile& stored, const Sink& sink) {
  const std::string key = keys.file(partition, stored);
  FileChecksum checksum;
  for (std::uint64_t at = 0; at < stored.file.size;) {
    const std::size_t size = std::min<std::uint64_t>(
        knob("backup.range_bytes", range_bytes, 4 << 10), stored.file.size - at);
    const Result<std::string> piece = with_retries(
        size, [&](Instant deadline) { return objects_.get_range(key, at, size, deadline); });
    if (!piece) return std::unexpected(missing_is_corrupt(piece.error(), key));
    if (piece->empty()) break;
    checksum.add(*piece);
    TRY_VOID(sink(at, *piece));
    at += piece->size();
  }
  if (checksum.matches(stored.file)) return {};
  return fail(Code::corrupt, "object " + key + " does not match its checksum");
}

Result<void> Repository::put_file(const Keys& keys, PartitionId partition, const StoredFile& stored,
                                  const io::Objects::Source& source, Duration extra_time) {
  return watched(deadline_for(stored.file.size) + extra_time, [&](Instant deadline) {
    return objects_.put_stream(keys.file(partition, stored), stored.file.size, source, deadline);
  });
}

}  // namespace perdure::backup
