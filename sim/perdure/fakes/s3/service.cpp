#include "sim/perdure/fakes/s3/service.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/number.h"
#include "engine/base/percent.h"
#include "engine/io/random.h"
#include "engine/s3/signature.h"
#include "engine/s3/xml.h"

namespace perdure::sim {
namespace {

constexpr const char* write_id_header = "x-amz-meta-perdure-write";
constexpr Duration transfer_timeout = std::chrono::seconds(5);
constexpr std::uint64_t request_delay_ms_max = 4000;

enum class S3Fault {
  throttled,
  error_before,
  reset_before,
  delayed,
  error_after,
  reset_after,
  cut_in_body,
  none
};

std::string in_quotes(const std::string& etag) { return '"' + etag + '"'; }

}  // namespace

std::string S3Service::Request::header(std::string_view name) const {
  const std::string* const value = io::find_header(headers, name);
  return value != nullptr ? *value : "";
}

std::string S3Service::Request::parameter(const std::string& name) const {
  const auto found = query.find(name);
  return found != query.end() ? found->second : "";
}

void S3Service::configure(Universe& universe, Options options, Watcher watcher) {
  universe_ = &universe;
  options_ = options;
  watcher_ = std::move(watcher);
}

// A token is the time at which it expires.
std::string S3Service::issue_token() const {
  return std::to_string(universe_->loop.now() + nanos(token_lifetime));
}

std::string S3Service::etag_of(std::string_view bytes) {
  return fmt::format("{:016x}", hash64(bytes));
}

S3Service::Reply S3Service::error(int status, std::string_view code) {
  return {.status = status, .body = fmt::format("<Error><Code>{}</Code></Error>", code)};
}

Result<S3Service::Request> S3Service::receive(io::World& world, io::Exchange& exchange) {
  const io::Request& head = exchange.request();
  Request request = {.method = head.method, .headers = head.headers};
  const std::string_view target = head.target;
  const std::size_t query_at = std::min(target.find('?'), target.size());
  const std::string_view path = target.substr(0, query_at);
  request.key = percent_decode(path.substr(std::min(bucket.size() + 2, path.size())));
  const std::string_view query = target.substr(std::min(query_at + 1, target.size()));
  for (const auto range : std::views::split(query, '&')) {
    const std::string_view pair(range.begin(), range.end());
    const std::size_t equals = pair.find('=');
    request.query[percent_decode(pair.substr(0, equals))] = percent_decode(pair.substr(equals + 1));
  }
  while (true) {
    TRY(piece, exchange.read(world.fibers.now() + transfer_timeout));
    if (piece.empty()) return request;
    request.body += piece;
  }
}

void S3Service::serve(io::World& world, io::Exchange& exchange) {
  const Result<Request> request = receive(world, exchange);
  if (!request) return;
  const auto respond = [&](Reply reply) {
    exchange.respond({reply.status, std::move(reply.headers)}, std::move(reply.body));
  };
  const auto expires = number_in<Nanos>(request->header("x-amz-security-token"));
  if (!expires || *expires <= universe_->loop.now()) {
    universe_->recorder.count("check.s3.token_expired", 1);
    return respond(error(400, "ExpiredToken"));
  }

  const auto fault =
      world.random.below("s3.faulty", 100) < options_.fault_percent
          ? static_cast<S3Fault>(world.random.below("s3.fault", std::to_underlying(S3Fault::none)))
          : S3Fault::none;
  if (fault == S3Fault::throttled) return respond(error(503, "SlowDown"));
  if (fault == S3Fault::error_before) {
    // CompleteMultipartUpload sends its status before it knows the outcome.
    const bool completes = request->method == "POST" && request->query.contains("uploadId");
    return respond(error(completes ? 200 : 500, "InternalError"));
  }
  if (fault == S3Fault::reset_before) return exchange.reset();
  if (fault == S3Fault::delayed) {
    // The request has its effect even if this fiber is cancelled because its client has left.
    const std::chrono::milliseconds delay(world.random.below("s3.delay", request_delay_ms_max));
    std::ignore = world.fibers.sleep_until(world.fibers.now() + delay);
  }

  Reply reply = execute(*request);
  if (fault == S3Fault::error_after) return respond(error(500, "InternalError"));
  if (fault == S3Fault::reset_after) return exchange.reset();
  if (fault != S3Fault::cut_in_body) return respond(std::move(reply));
  exchange.start({reply.status, reply.headers});
  const std::string_view half = std::string_view(reply.body).substr(0, reply.body.size() / 2);
  std::ignore = exchange.write(half, world.fibers.now() + transfer_timeout);
  std::ignore = world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(50));
  exchange.reset();
}

S3Service::Reply S3Service::execute(const Request& request) {
  if (request.header("x-amz-content-sha256") != s3::sha256_hex(request.body)) {
    return error(400, "XAmzContentSHA256Mismatch");
  }
  if (request.key.empty()) return list(request);
  if (request.query.contains("uploadId")) return continue_upload(request);
  if (request.query.contains("uploads")) {
    const std::string id = fmt::format("upload/{}+", ++uploads_begun_);
    uploads_[id].write_id = request.header(write_id_header);
    return {.body = fmt::format("<InitiateMultipartUploadResult><UploadId>{}</UploadId>"
                                "</InitiateMultipartUploadResult>",
                                id)};
  }
  if (request.method == "PUT") return put(request);
  if (request.method != "DELETE") return get(request);
  if (const auto found = objects_.find(request.key); found != objects_.end()) {
    watcher_(request.key, &found->second, nullptr);
    objects_.erase(found);
  }
  return {.status = 204};
}

void S3Service::store(const std::string& key, Object object) {
  const auto found = objects_.find(key);
  watcher_(key, found != objects_.end() ? &found->second : nullptr, &object);
  objects_[key] = std::move(object);
}

S3Service::Reply S3Service::put(const Request& request) {
  const auto found = objects_.find(request.key);
  const bool exists = found != objects_.end();
  if (exists && request.header("if-none-match") == "*") return error(412, "PreconditionFailed");
  if (const std::string wanted = request.header("if-match"); !wanted.empty()) {
    if (!exists) return error(404, "NoSuchKey");
    const std::string etag = etag_of(found->second.bytes);
    if (wanted != (options_.unquoted_conditions ? etag : in_quotes(etag))) {
      return error(412, "PreconditionFailed");
    }
  }
  store(request.key, {request.body, request.header(write_id_header)});
  return {.headers = {{"etag", in_quotes(etag_of(request.body))}}};
}

S3Service::Reply S3Service::get(const Request& request) const {
  const auto found = objects_.find(request.key);
  if (found == objects_.end()) return error(404, "NoSuchKey");
  const std::string& bytes = found->second.bytes;
  Reply reply = {.headers = {{"etag", in_quotes(etag_of(bytes))}}, .body = bytes};
  if (!found->second.write_id.empty()) {
    reply.headers.push_back({write_id_header, found->second.write_id});
  }
  const std::string range = request.header("range");
  if (range.empty()) return reply;

  const std::string_view bounds = std::string_view(range).substr(range.find('=') + 1);
  const auto first = number_in(bounds.substr(0, bounds.find('-')));
  const auto last = number_in(bounds.substr(bounds.find('-') + 1));
  if (!first || !last || *last < *first) return reply;  // HTTP ignores a malformed range
  if (*first >= bytes.size()) return error(416, "InvalidRange");
  reply.status = 206;
  reply.body = bytes.substr(*first, *last - *first + 1);
  reply.headers.push_back(
      {"content-range",
       fmt::format("bytes {}-{}/{}", *first, *first + reply.body.size() - 1, bytes.size())});
  return reply;
}

// The continuation token is the escaped key at which the next page starts.
S3Service::Reply S3Service::list(const Request& request) const {
  const std::string prefix = request.parameter("prefix");
  const std::string from = percent_decode(request.parameter("continuation-token"));
  std::string page = "<ListBucketResult><EncodingType>url</EncodingType>";
  std::uint64_t count = 0;
  for (auto at = objects_.lower_bound(std::max(prefix, from));
       at != objects_.end() && at->first.starts_with(prefix); ++at) {
    const std::string key = s3::uri_encode(at->first);
    if (count++ == options_.page_keys) {
      page += fmt::format(
          "<IsTruncated>true</IsTruncated><NextContinuationToken>{}</NextContinuationToken>", key);
      break;
    }
    page += fmt::format("<Contents><Key>{}</Key></Contents>", key);
  }
  return {.body = page + "</ListBucketResult>"};
}

S3Service::Reply S3Service::continue_upload(const Request& request) {
  const auto found = uploads_.find(request.parameter("uploadId"));
  if (found == uploads_.end()) return error(404, "NoSuchUpload");
  Upload& upload = found->second;
  if (request.method == "PUT") {
    const auto number = number_in(request.parameter("partNumber"));
    if (!number || *number == 0) return error(400, "InvalidArgument");
    upload.parts[*number] = request.body;
    return {.headers = {{"etag", in_quotes(etag_of(request.body))}}};
  }
  if (request.method == "DELETE") {
    uploads_.erase(found);
    return {.status = 204};
  }
  Object object = {.write_id = upload.write_id};
  std::uint64_t number = 0;
  for (const std::string& etag : s3::Xml(request.body).texts("Part", "ETag")) {
    const auto part = upload.parts.find(++number);
    if (part == upload.parts.end() || etag != in_quotes(etag_of(part->second))) {
      return error(400, "InvalidPart");
    }
    object.bytes += part->second;
  }
  uploads_.erase(found);
  store(request.key, std::move(object));
  universe_->recorder.count("check.s3.multipart_completed", 1);
  return {.body = "<CompleteMultipartUploadResult/>"};
}

}  // namespace perdure::sim
