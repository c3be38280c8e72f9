// Opens the bucket that a URL names.
//
//     s3://bucket/prefix?endpoint=http://localhost:9000&region=eu-west-1&path-style=true
//     gs://bucket/prefix
//     az://container/prefix?account=name
//     file:///var/backups/perdure
//     /var/backups/perdure
//
// Keys are relative to the prefix. docs/user/object-storage.md lists the options and the
// environment variables.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/http.h"
#include "engine/io/objects.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"

namespace perdure::net {

class Offload;
class SecureStreams;

// The parts of one event loop, which must outlive the bucket. A server gets them from
// Process::bucket_parts().
struct BucketParts {
  io::Clock& clock;
  io::Fibers& fibers;
  io::Http& http;
  io::Random& random;
  io::Trace& trace;
  SecureStreams& streams;  // the streams below `http`
  Offload& offload;
};

// Does no I/O and does not park: credentials are read on first use. Only fibers of the loop of
// `parts` may call the result. Error: invalid.
Result<std::unique_ptr<io::Objects>> open_bucket(std::string_view url, const BucketParts& parts);

// The same text for all spellings of a URL. It contains no secret and does not depend on the
// environment. Error: invalid.
Result<std::string> canonical_bucket_url(std::string_view url);

// The same two for an export. Its folder may be relative, and has files with the plain keys as
// names.
Result<std::unique_ptr<io::Objects>> open_export(std::string_view url, const BucketParts& parts);
Result<std::string> canonical_export_url(std::string_view url);

// Starts an event loop on this thread, and runs `body` in a fiber with a large stack. Blocks until
// `body` returns.
void with_own_loop(const std::function<void(const BucketParts& parts)>& body);

// The same with a bucket, for subcommands. Errors: those of open_bucket() and of `body`.
using BucketUser = std::function<Result<void>(io::Objects& bucket, const BucketParts& parts)>;
Result<void> with_bucket(std::string_view url, const BucketUser& body);

}  // namespace perdure::net
