#include "engine/s3/object_steps.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"

namespace perdure::s3 {
namespace {

constexpr std::size_t key_bytes_max = 1024;

// Whether a 206 reply holds all bytes from `at` to `last`, or to the end of the object. Azurite
// answers a range that starts at the end with an empty 206.
bool holds_range(const Reply& reply, std::uint64_t at, std::uint64_t last) {
  const std::string range = reply.header("content-range");  // "bytes 10-19/100"
  const auto total = number_in(std::string_view(range).substr(range.find('/') + 1));
  return total && at <= *total && range.starts_with("bytes " + std::to_string(at) + "-") &&
         reply.body.size() == std::min(last + 1, *total) - at;
}

}  // namespace

Result<void> check_key(std::string_view prefix, std::string_view key) {
  if (!key.empty() && prefix.size() + key.size() <= key_bytes_max) return {};
  return fail(Code::invalid, "'" + printable(std::string(key)) +
                                 "' is not a valid object key: it must not be empty, and may have "
                                 "at most 1024 bytes with the prefix");
}

std::string new_write_id(io::Random& random) {
  const std::string first = std::to_string(random.draw("s3.write_id"));
  return first + "-" + std::to_string(random.draw("s3.write_id"));
}

std::string unquoted_etag(const Reply& reply) {
  std::string etag = reply.header("etag");
  std::erase(etag, '"');
  return etag;
}

bool has_etag(const Reply& reply) { return reply.succeeded() && !unquoted_etag(reply).empty(); }

Result<void> fill_part(std::string& part, std::size_t size, const io::Objects::Source& source) {
  part.clear();
  part.reserve(size);
  while (part.size() < size) {
    TRY(piece, source(size - part.size()));
    CHECK(!piece.empty());
    CHECK(piece.size() <= size - part.size());
    part += piece;
  }
  return {};
}

Result<std::string> read_range(Operation get, std::uint64_t at, std::size_t size,
                               const std::function<bool(const Reply&)>& is_whole,
                               const std::function<Result<Reply>(const Operation&)>& send) {
  // HTTP has no empty range, and no object extends beyond object_bytes_max.
  at = std::min(at, object_bytes_max);
  const std::uint64_t last = at + std::clamp<std::uint64_t>(size, 1, object_bytes_max) - 1;
  get.headers.push_back({"range", "bytes=" + std::to_string(at) + "-" + std::to_string(last)});
  get.accepts = [&](const Reply& reply) {
    return reply.status == 206 ? holds_range(reply, at, last)
                               : reply.status == 416 || is_whole(reply);
  };
  TRY(reply, send(get));
  if (reply.status == 416) return std::string();
  if (reply.status != 206) reply.body.erase(0, at);  // the service sent the whole object
  if (reply.body.size() > size) reply.body.resize(size);
  return std::move(reply.body);
}

Result<std::vector<std::string>> list_all_pages(io::Objects& objects, std::string_view prefix,
                                                const std::string& url, std::size_t keys_max,
                                                Instant deadline) {
  std::vector<std::string> keys;
  std::string token;
  do {
    TRY(page, objects.list_page(prefix, {}, token, deadline));
    std::ranges::move(page.keys, std::back_inserter(keys));
    if (keys.size() > keys_max) {
      return fail(Code::invalid, "cannot list " + url + ": it has more than " +
                                     std::to_string(keys_max) + " objects");
    }
    token = std::move(page.next);
  } while (!token.empty());
  if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
  return keys;
}

}  // namespace perdure::s3
