// io::Objects on a service that speaks the S3 API.
//
//     Bucket ──► Client ──► io::Http
//     operations  signs, retries
//
// Errors
//     not_found          the key does not exist; never a missing bucket
//     conflict           the condition of a put does not hold, and the put had no effect
//     invalid            an operator must act: credentials, permissions, bucket, region, clock
//     full               a quota is exhausted
//     failed, timed_out  all attempts failed, and a write may have had its effect
//
// A retry can meet the write of an earlier attempt whose reply was lost. Conditional puts and
// multipart uploads therefore store a random id in the object's metadata, by which they recognize
// their own write.
//
// An abandoned attempt can still arrive after a later request. A caller that overwrites a key must
// use a condition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/objects.h"
#include "engine/s3/client.h"

namespace perdure::s3 {

struct Options {
  RetryPolicy retry;
  // put_stream() holds one part in memory. S3 requires at least 5 MiB. Parts are larger when an
  // object would otherwise have more than 10,000.
  std::size_t part_bytes = 8 << 20;
  std::size_t read_bytes_max = 1 << 30;     // of one get() or get_range()
  std::size_t listed_keys_max = 5'000'000;  // of one list()
  Duration abort_timeout = std::chrono::seconds(2);
};

class Bucket final : public io::Objects {
 public:
  Bucket(const Context& context, Location location, CredentialCache::Fetch fetch,
         Options options = {});

  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf condition,
                          Instant deadline) override;
  Result<io::Object> get(std::string_view key, Instant deadline) override;
  Result<std::vector<std::string>> list(std::string_view prefix, Instant deadline) override;
  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant deadline) override;
  Result<void> remove(std::string_view key, Instant deadline) override;
  Result<std::string> get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                Instant deadline) override;
  // After an error or a cancellation, spends up to `abort_timeout` on aborting the upload.
  Result<void> put_stream(std::string_view key, std::uint64_t size, const Source& source,
                          Instant deadline) override;

 private:
  struct Version {
    std::string etag;
    std::string write_id;
  };

  Result<std::optional<Version>> current_version(std::string_view key, Instant deadline);
  Result<std::string> put_conditionally(Operation operation, const io::PutIf& condition,
                                        Instant deadline);
  Result<void> upload_parts(std::string_view key, const std::string& upload_id,
                            const std::string& write_id, std::uint64_t size, const Source& source,
                            Instant deadline);
  void abort_upload(std::string_view key, const std::string& upload_id);

  const Context context_;
  const Options options_;
  Client client_;
  bool is_versioned_ = false;  // as far as a deletion has shown
  bool quote_etags_ = true;    // in If-Match; Ceph 16 matches only an ETag without quotes
};

}  // namespace perdure::s3
