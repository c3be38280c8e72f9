// What the buckets of Google Cloud Storage and Azure Blob Storage share.
//
//     Bucket ──► GoogleBucket, AzureBucket ──► s3::Retrier ──► io::Http
//     io::Objects   one service's requests      credentials, retries
//
// The errors, and the way in which a retry recognizes its own write, are those of s3::Bucket. An
// upload that fails is not aborted: both services discard its parts after a week.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/objects.h"
#include "engine/s3/bucket.h"
#include "engine/s3/retrier.h"

namespace perdure::clouds {

struct Location {
  s3::Endpoint endpoint;
  std::string bucket;   // Azure calls it a container.
  std::string prefix;   // empty, or ends with '/'
  std::string account;  // Azure's storage account
};

class Bucket : public io::Objects {
 public:
  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf condition,
                          Instant deadline) final;
  Result<io::Object> get(std::string_view key, Instant deadline) final;
  Result<std::vector<std::string>> list(std::string_view prefix, Instant deadline) final;
  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant deadline) final;
  Result<void> remove(std::string_view key, Instant deadline) final;
  Result<std::string> get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                Instant deadline) final;
  Result<void> put_stream(std::string_view key, std::uint64_t size, const Source& source,
                          Instant deadline) final;

 protected:
  // One write of an object, with all its attempts.
  struct Write {
    std::string_view key;
    std::string id;  // for the object's metadata
    Instant deadline;
    bool in_doubt = false;  // An attempt may have stored the object.
  };
  struct Version {
    std::string etag;
    std::string write_id;
  };

  // `scheme` is that of the bucket's URL.
  Bucket(const s3::Context& context, std::string_view scheme, Location location,
         s3::CredentialCache::Fetch fetch, s3::Options options);

  // Sends a request about the object `operation.key`. Only a missing object is not_found.
  virtual Result<s3::Reply> send_to_object(const s3::Operation& operation, Instant deadline) = 0;
  // The operation that reads a whole object, and the version in its reply, or "".
  virtual s3::Operation download(std::string_view key) const = 0;
  virtual std::string etag_of(const s3::Reply& download) const = 0;
  virtual Result<Version> current_version(std::string_view key, Instant deadline) = 0;
  // Returns the new etag.
  virtual Result<std::string> upload(Write& write, std::string_view bytes,
                                     const io::PutIf& condition) = 0;
  virtual Result<void> upload_parts(Write& write, std::uint64_t size, const Source& source) = 0;
  // Like list_page(), but all names start with the location's prefix.
  virtual Result<Page> list_names(const std::string& prefix, const std::string& after,
                                  std::string_view token, Instant deadline) = 0;

  // Sends `operation` as the attempts that `prepare` builds.
  Result<s3::Reply> retry(const s3::Operation& operation, const s3::Retrier::Prepare& prepare,
                          Instant deadline, bool* in_doubt);
  std::string url_of(std::string_view key) const;
  std::string name_of(std::string_view key) const { return location_.prefix + std::string(key); }
  std::string md5_of(std::string_view bytes) const;
  const Location& location() const { return location_; }
  const s3::Options& options() const { return options_; }

 private:
  // Returns the object's etag if it is the result of `write`.
  Result<std::optional<std::string>> find_own_write(const Write& write);

  const s3::Context context_;
  const Location location_;
  const s3::Options options_;
  const std::string url_;
  s3::Retrier retrier_;
};

// Builds the refusals of one reply. `said` is the service's own text, without secrets.
class Refusals {
 public:
  Refusals(const s3::Reply& reply, const std::string& said);

  s3::Refusal operator()(s3::Refusal::Next next, Code code, const std::string& cause,
                         const std::string& advice = "") const;
  // For a status that means the same at both services. `is_from_service` is false if the reply
  // does not have the form of the service's errors.
  s3::Refusal by_status(bool is_from_service) const;

 private:
  const int status_;
  const std::string response_;
};

}  // namespace perdure::clouds
