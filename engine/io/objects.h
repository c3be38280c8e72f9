// engine/io/objects.h
//
// A bucket: S3, or a folder that plays one.
//
// Promised   After put() returned ok every later get() sees it.  A conditional put
//            happens entirely or not at all, whoever else is putting.
// Allowed    Any call may fail *after* its effect: `failed` and `timed_out` mean that
//            nobody knows.  list() may lag by seconds.
// Not here   renames, appends, folders: a key is one flat string with '/' in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/fibers.h"

namespace perdure::io {

struct Object {
  std::string bytes;
  std::string etag;  // names this version of the object
};

struct PutIf {
  enum class Kind { always, absent, etag } kind = Kind::always;
  std::string etag;  // for Kind::etag
};

class Objects {
 public:
  virtual ~Objects() = default;
  // The new etag.  Error: conflict when the condition does not hold.
  virtual Result<std::string> put(std::string_view key, std::string_view bytes, PutIf,
                                  Instant deadline) = 0;
  virtual Result<Object> get(std::string_view key, Instant deadline) = 0;  // not_found
  virtual Result<std::vector<std::string>> list(std::string_view prefix,
                                                Instant deadline) = 0;      // sorted
  virtual Result<void> remove(std::string_view key, Instant deadline) = 0;  // fine when absent

  // `size` bytes from offset `at`, fewer only at the end of the object. Error: not_found.
  virtual Result<std::string> get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                        Instant deadline);

  struct Page {
    std::vector<std::string> keys;  // sorted; on most stores, after those of the pages before
    std::string next;               // the `token` of the next page; empty on the last
  };
  // A part of list(), which may leave out the keys up to `after`. The first `token` is empty.
  virtual Result<Page> list_page(std::string_view prefix, std::string_view after,
                                 std::string_view token, Instant deadline);

  // Returns the next bytes of an upload: at least one, and at most `size_max`.
  using Source = std::function<Result<std::string>(std::size_t size_max)>;
  // Stores an object of `size` bytes, which it reads from `source` once and in order. The object
  // appears whole or not at all. An error of `source` ends the upload and is returned.
  virtual Result<void> put_stream(std::string_view key, std::uint64_t size, const Source& source,
                                  Instant deadline);
};

}  // namespace perdure::io
