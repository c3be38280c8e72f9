#include "net/objects/open.h"

#include <filesystem>

#include "engine/http/http_over_streams.h"
#include "net/loop/loop.h"
#include "net/loop/offload.h"
#include "net/objects/cloud_buckets.h"
#include "net/objects/configured_s3.h"
#include "net/objects/folder.h"
#include "net/objects/url.h"
#include "net/random/random.h"
#include "net/sockets/names.h"
#include "net/tls/trust.h"
#include "net/verbs/no_trace.h"

namespace perdure::net {

Result<std::unique_ptr<io::Objects>> open_bucket(std::string_view url, const BucketParts& parts) {
  TRY(parsed, parse_bucket_url(url));
  if (const auto* folder = std::get_if<FolderUrl>(&parsed)) {
    return std::make_unique<FolderObjects>(folder->path, parts.offload, parts.random,
                                           FolderObjects::Layout::nested);
  }
  if (const auto* cloud = std::get_if<CloudUrl>(&parsed)) {
    return open_cloud_bucket(*cloud, cloud_bucket_variables(), parts);
  }
  return open_s3(std::get<s3::Location>(parsed), aws_variables(), parts);
}

Result<std::string> canonical_bucket_url(std::string_view url) {
  TRY(parsed, parse_bucket_url(url));
  return bucket_url_text(parsed);
}

Result<std::unique_ptr<io::Objects>> open_export(std::string_view url, const BucketParts& parts) {
  TRY(parsed, parse_bucket_url(url));
  const auto* const folder = std::get_if<FolderUrl>(&parsed);
  if (folder == nullptr) return open_bucket(url, parts);
  return std::make_unique<FolderObjects>(folder->path, parts.offload, parts.random);
}

Result<std::string> canonical_export_url(std::string_view url) {
  if (url.empty() || url.contains(":/") || url.starts_with('~')) return canonical_bucket_url(url);
  std::error_code ignored;  // An empty path is refused below.
  return canonical_bucket_url(std::filesystem::absolute(url, ignored).string());
}

void with_own_loop(const std::function<void(const BucketParts& parts)>& body) {
  Pool pool("work", 4);
  Loop loop;
  Offload offload(loop, pool);
  SystemNames names(offload);
  Ports ports;
  SecureStreams streams(loop, names, ports);
  KernelRandom random;
  NoTrace trace;
  http::HttpOverStreams http(streams, loop.scheduler, loop.clock, trace);
  const BucketParts parts = {loop.clock, loop.scheduler, http, random, trace, streams, offload};
  loop.scheduler.spawn_root("bucket", [&] {
    body(parts);
    http.stop();
    loop.stop();
  });
  loop.run();
  pool.stop();  // its jobs write into the stacks of fibers
  loop.scheduler.kill_all();
}

Result<void> with_bucket(std::string_view url, const BucketUser& body) {
  Result<void> result;
  with_own_loop([&](const BucketParts& parts) {
    const auto bucket = open_bucket(url, parts);
    result = bucket ? body(**bucket, parts) : std::unexpected(bucket.error());
  });
  return result;
}

}  // namespace perdure::net
