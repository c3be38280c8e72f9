#include "engine/s3/bucket.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/percent.h"
#include "engine/s3/xml.h"

namespace perdure::s3 {
namespace {

// Limits of S3.
constexpr std::size_t key_bytes_max = 1024;
constexpr std::uint64_t parts_max = 10'000;
constexpr std::uint64_t object_bytes_max = std::uint64_t{5} << 40;

constexpr const char* write_id_header = "x-amz-meta-perdure-write";

io::Header binary_content() { return {"content-type", "application/octet-stream"}; }

std::string unquoted_etag(const Reply& reply) {
  std::string etag = reply.header("etag");
  std::erase(etag, '"');
  return etag;
}

bool has_etag(const Reply& reply) { return reply.succeeded() && !unquoted_etag(reply).empty(); }

std::function<bool(const Reply&)> is_document(std::string_view root) {
  return [root](const Reply& reply) { return reply.succeeded() && Xml(reply.body).root() == root; };
}

// Whether a 206 reply holds all bytes from `at` to `last`, or to the end of the object.
bool holds_range(const Reply& reply, std::uint64_t at, std::uint64_t last) {
  const std::string range = reply.header("content-range");  // "bytes 10-19/100"
  const auto total = number_in(std::string_view(range).substr(range.find('/') + 1));
  return total && at < *total && range.starts_with("bytes " + std::to_string(at) + "-") &&
         reply.body.size() == std::min(last + 1, *total) - at;
}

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

}  // namespace

Bucket::Bucket(const Context& context, Location location, CredentialCache::Fetch fetch,
               Options options)
    : context_(context),
      options_(options),
      client_(context, std::move(location), std::move(fetch), options.retry) {}

Result<void> Bucket::check_key(std::string_view key) const {
  if (!key.empty() && client_.location().prefix.size() + key.size() <= key_bytes_max) return {};
  return fail(Code::invalid, "'" + printable(std::string(key)) +
                                 "' is not a valid object key: it must not be empty, and may have "
                                 "at most 1024 bytes with the prefix");
}

std::string Bucket::new_write_id() {
  const std::string first = std::to_string(context_.random.draw("s3.write_id"));
  return first + "-" + std::to_string(context_.random.draw("s3.write_id"));
}

Result<std::optional<Bucket::Version>> Bucket::current_version(std::string_view key,
                                                               Instant deadline) {
  const auto accepts = [](const Reply& reply) { return has_etag(reply) || reply.status == 404; };
  TRY(reply, client_.send({.method = "HEAD", .key = key, .accepts = accepts}, deadline));
  if (reply.status == 404) return std::nullopt;
  return Version{.etag = unquoted_etag(reply), .write_id = reply.header(write_id_header)};
}

Result<std::string> Bucket::put(std::string_view key, std::string_view bytes, io::PutIf condition,
                                Instant deadline) {
  TRY_VOID(check_key(key));
  Operation operation = {.method = "PUT",
                         .key = key,
                         .headers = {binary_content()},
                         .body = bytes,
                         .accepts = has_etag};
  if (condition.kind != io::PutIf::Kind::always) {
    return put_conditionally(std::move(operation), condition, deadline);
  }
  TRY(reply, client_.send(operation, deadline));
  return unquoted_etag(reply);
}

Result<std::string> Bucket::put_conditionally(Operation operation, const io::PutIf& condition,
                                              Instant deadline) {
  const bool on_etag = condition.kind == io::PutIf::Kind::etag;
  const std::string what = "PUT " + client_.url_of(operation.key) + ": ";
  const auto conflict = [&] {
    return fail(Code::conflict, what + (on_etag ? "the object has changed" : "the object exists"));
  };
  // A service would ignore an empty If-Match, and take "*" to match any version.
  if (on_etag && (condition.etag.empty() || condition.etag == "*")) return conflict();
  const std::string write_id = new_write_id();
  operation.headers.push_back({write_id_header, write_id});
  operation.headers.push_back({on_etag ? "if-match" : "if-none-match", "*"});

  bool in_doubt = false;
  for (bool quoted = quote_etags_;; quoted = false) {
    if (on_etag) {
      operation.headers.back().value = quoted ? '"' + condition.etag + '"' : condition.etag;
    }
    const Result<Reply> reply = client_.send(operation, deadline, &in_doubt);
    if (reply) {
      if (on_etag && !quoted) quote_etags_ = false;
      return unquoted_etag(*reply);
    }
    // If-Match on a missing key returns 404.
    const Code code = reply.error().code;
    if (code != Code::conflict && code != Code::not_found) return std::unexpected(reply.error());
    const bool may_be_the_quotes = on_etag && quoted;
    if (!in_doubt && !may_be_the_quotes) return conflict();

    TRY(current, current_version(operation.key, deadline));
    if (current && current->write_id == write_id) return current->etag;
    if (may_be_the_quotes && current && current->etag == condition.etag) continue;
    if (!in_doubt) return conflict();
    return fail(Code::failed, what +
                                  "a reply was lost and another writer has changed the object, "
                                  "so it is unknown whether this write came first");
  }
}

Result<io::Object> Bucket::get(std::string_view key, Instant deadline) {
  TRY_VOID(check_key(key));
  TRY(reply, client_.send({.method = "GET",
                           .key = key,
                           .reply_bytes_max = options_.read_bytes_max,
                           .accepts = has_etag},
                          deadline));
  std::string etag = unquoted_etag(reply);
  return io::Object{.bytes = std::move(reply.body), .etag = std::move(etag)};
}

Result<std::string> Bucket::get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                      Instant deadline) {
  TRY_VOID(check_key(key));
  // HTTP has no empty range, and no object extends beyond object_bytes_max.
  at = std::min(at, object_bytes_max);
  const std::uint64_t last = at + std::clamp<std::uint64_t>(size, 1, object_bytes_max) - 1;
  const auto accepts = [&](const Reply& reply) {
    return reply.status == 206 ? holds_range(reply, at, last)
                               : reply.status == 416 || has_etag(reply);
  };
  TRY(reply,
      client_.send(
          {.method = "GET",
           .key = key,
           .headers = {{"range", "bytes=" + std::to_string(at) + "-" + std::to_string(last)}},
           .reply_bytes_max = options_.read_bytes_max,
           .accepts = accepts},
          deadline));
  if (reply.status == 416) return std::string();
  if (reply.status != 206) reply.body.erase(0, at);  // the service sent the whole object
  if (reply.body.size() > size) reply.body.resize(size);
  return std::move(reply.body);
}

Result<io::Objects::Page> Bucket::list_page(std::string_view prefix, std::string_view after,
                                            std::string_view token, Instant deadline) {
  const std::string& base = client_.location().prefix;
  const std::string wanted = base + std::string(prefix);
  // XML cannot carry every byte of a key, so the service is asked to escape them.
  Operation operation = {
      .method = "GET",
      .query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", wanted}},
      .accepts = is_document("ListBucketResult")};
  if (!token.empty()) {
    operation.query["continuation-token"] = token;
  } else if (!after.empty()) {
    operation.query["start-after"] = base + std::string(after);
  }
  Result<Reply> reply = client_.send(operation, deadline);
  if (!reply && reply.error().code == Code::not_found) {
    return fail(Code::invalid, "cannot list " + client_.url_of(prefix) +
                                   ": the service took the bucket's name for a key; remove the "
                                   "bucket's name from the endpoint");
  }
  if (!reply) return std::unexpected(reply.error());
  const Xml page(reply->body);
  const bool escaped = page.text("EncodingType") == "url";
  std::vector<std::string> keys;
  for (std::string& key : page.texts("Contents", "Key")) {
    if (escaped) key = form_decode(key);
    // A web console may have created an empty object with the name of the prefix.
    if (key.starts_with(wanted) && key != base) keys.push_back(key.substr(base.size()));
  }
  if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
  if (page.text("IsTruncated") != "true") return Page{.keys = std::move(keys), .next = {}};
  std::string next = page.text("NextContinuationToken");
  if (next.empty() || next == token) {
    return fail(Code::failed, "cannot list " + client_.url_of(prefix) +
                                  ": the service truncated the list and gave no way to continue");
  }
  return Page{.keys = std::move(keys), .next = std::move(next)};
}

Result<std::vector<std::string>> Bucket::list(std::string_view prefix, Instant deadline) {
  std::vector<std::string> keys;
  std::string token;
  do {
    TRY(page, list_page(prefix, {}, token, deadline));
    std::ranges::move(page.keys, std::back_inserter(keys));
    if (keys.size() > options_.listed_keys_max) {
      return fail(Code::invalid, "cannot list " + client_.url_of(prefix) + ": it has more than " +
                                     std::to_string(options_.listed_keys_max) + " objects");
    }
    token = std::move(page.next);
  } while (!token.empty());
  if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
  return keys;
}

Result<void> Bucket::remove(std::string_view key, Instant deadline) {
  TRY_VOID(check_key(key));
  const Result<Reply> reply = client_.send({.method = "DELETE", .key = key}, deadline);
  if (!reply && reply.error().code != Code::not_found) return std::unexpected(reply.error());
  if (reply && reply->header("x-amz-delete-marker") == "true" &&
      !std::exchange(is_versioned_, true)) {
    context_.trace.event(io::Level::warn, "s3.bucket.versioned",
                         {{"why",
                           "deleted objects stay in the bucket unless a lifecycle rule expires "
                           "noncurrent versions; see docs/user/object-storage.md"}});
  }
  return {};
}

Result<void> Bucket::put_stream(std::string_view key, std::uint64_t size, const Source& source,
                                Instant deadline) {
  TRY_VOID(check_key(key));
  if (size > object_bytes_max) {
    return fail(Code::invalid, "cannot upload " + client_.url_of(key) + ": it exceeds 5 TiB");
  }
  if (size <= options_.part_bytes) {
    std::string bytes;
    TRY_VOID(fill_part(bytes, size, source));
    TRY_VOID(put(key, bytes, {}, deadline));
    return {};
  }
  const std::string write_id = new_write_id();
  const auto has_upload_id = [](const Reply& reply) {
    return reply.succeeded() && !Xml(reply.body).text("UploadId").empty();
  };
  TRY(created, client_.send({.method = "POST",
                             .key = key,
                             .query = {{"uploads", ""}},
                             .headers = {binary_content(), {write_id_header, write_id}},
                             .accepts = has_upload_id},
                            deadline));
  const std::string upload_id = Xml(created.body).text("UploadId");
  Result<void> done = upload_parts(key, upload_id, write_id, size, source, deadline);
  if (!done) abort_upload(key, upload_id);
  return done;
}

Result<void> Bucket::upload_parts(std::string_view key, const std::string& upload_id,
                                  const std::string& write_id, std::uint64_t size,
                                  const Source& source, Instant deadline) {
  const std::uint64_t part_bytes =
      std::max<std::uint64_t>(options_.part_bytes, (size + parts_max - 1) / parts_max);
  std::vector<std::string> etags;
  std::string part;
  for (std::uint64_t at = 0; at < size; at += part.size()) {
    TRY_VOID(fill_part(part, std::min(part_bytes, size - at), source));
    const Query query = {{"partNumber", std::to_string(etags.size() + 1)}, {"uploadId", upload_id}};
    TRY(reply, client_.send({.method = "PUT",
                             .key = key,
                             .query = query,
                             .headers = {binary_content()},
                             .body = part,
                             .accepts = has_etag},
                            deadline));
    etags.push_back(reply.header("etag"));
  }

  const std::string document = completion_document(etags);
  bool in_doubt = false;
  const Result<Reply> completed =
      client_.send({.method = "POST",
                    .key = key,
                    .query = {{"uploadId", upload_id}},
                    .headers = {{"content-type", "application/xml"}},
                    .body = document,
                    .accepts = is_document("CompleteMultipartUploadResult")},
                   deadline, &in_doubt);
  if (completed) return {};
  if (in_doubt) {
    // If an earlier attempt completed the upload, the last one found none to complete.
    const auto current = current_version(key, deadline);
    if (current && *current && (*current)->write_id == write_id) return {};
  }
  return std::unexpected(completed.error());
}

void Bucket::abort_upload(std::string_view key, const std::string& upload_id) {
  // The calling fiber may have been cancelled, and could then not wait for a reply.
  io::Group group(context_.fibers);
  group.start("s3.abort", [&] {
    const auto accepts = [](const Reply& reply) {
      return reply.succeeded() || reply.status == 404;
    };
    const Result<Reply> aborted = client_.send(
        {.method = "DELETE", .key = key, .query = {{"uploadId", upload_id}}, .accepts = accepts},
        context_.fibers.now() + options_.abort_timeout);
    if (aborted) return;
    context_.trace.event(io::Level::warn, "s3.upload.not_aborted",
                         {{"why", aborted.error().detail}});
  });
  group.join();
}

}  // namespace perdure::s3
