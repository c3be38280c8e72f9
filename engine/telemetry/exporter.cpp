#include "engine/telemetry/exporter.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/telemetry/otlp.h"
#include "engine/wire/response_text.h"

namespace perdure::telemetry {
namespace {

constexpr Duration backoff_min = std::chrono::milliseconds(500);
constexpr Duration backoff_max = std::chrono::seconds(8);
constexpr Duration warning_interval = std::chrono::minutes(1);
constexpr std::size_t reply_bytes_max = 64 << 10;
constexpr std::size_t logged_bytes_max = 300;

// OTLP forbids a retry after any other status.
bool is_retryable(int status) {
  return status == 429 || status == 502 || status == 503 || status == 504;
}

Duration retry_after_of(const io::Response& response) {
  const std::string* const header = io::find_header(response.headers, "retry-after");
  return std::chrono::seconds(header ? number_in<std::uint32_t>(*header).value_or(0) : 0);
}

}  // namespace

Exporter::Exporter(io::World& world, const TracingOptions& options)
    : world_(world), options_(options), changed_(world.fibers), fiber_(world.fibers) {
  CHECK(options.batch_spans_max > 0);
  CHECK(options.batch_spans_max <= options.queue_spans_max);
}

void Exporter::start() {
  fiber_.start("telemetry.export", [this] { run(); }, io::Stack::large);
}

void Exporter::submit(Span span) {
  if (queue_.size() >= options_.queue_spans_max) {
    return world_.trace.count("trace.spans.dropped{reason=\"queue_full\"}");
  }
  queue_.push_back(std::move(span));
  if (queue_.size() == 1 || queue_.size() == options_.batch_spans_max) changed_.notify_all();
}

void Exporter::stop() {
  stopping_ = true;
  changed_.notify_all();
  const Instant deadline = world_.fibers.now() + flush_timeout;
  while (!finished_ && changed_.wait(deadline)) {
  }
  fiber_.stop();
  if (queue_.empty()) return;
  world_.trace.count("trace.spans.dropped{reason=\"export_failed\"}", queue_.size());
  warn(queue_.size(), "the server stopped before the collector took them");
  queue_.clear();
}

void Exporter::run() {
  while (!fiber_.cancelled()) {
    while (queue_.empty() && !stopping_) {
      if (!changed_.wait()) return;
    }
    if (queue_.empty()) break;
    const Instant due = world_.fibers.now() + options_.batch_delay;
    while (queue_.size() < options_.batch_spans_max && !stopping_ && changed_.wait(due)) {
    }
    export_batch();
    world_.fibers.yield();  // An export that fails at once has not parked.
  }
  finished_ = true;
  changed_.notify_all();
}

void Exporter::export_batch() {
  const std::size_t count = std::min(queue_.size(), options_.batch_spans_max);
  const auto end = queue_.begin() + static_cast<std::ptrdiff_t>(count);
  const std::string body = export_request(
      options_, std::vector(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end)));
  queue_.erase(queue_.begin(), end);

  const Result<Reply> reply = post_with_retries(body);
  if (!reply || reply->status / 100 != 2) {
    world_.trace.count("trace.spans.dropped{reason=\"export_failed\"}", count);
    if (!reply) return warn(count, reply.error().detail);
    const std::string reason = wire::response_excerpt(reply->body);
    return warn(count, "HTTP status " + std::to_string(reply->status) +
                           (reason.empty() ? "" : ": " + reason));
  }
  const PartialSuccess partial = partial_success_of(options_.encoding, reply->body);
  const std::uint64_t rejected = std::min<std::uint64_t>(partial.rejected_spans, count);
  world_.trace.count("trace.spans.exported", count - rejected);
  if (rejected == 0) return;
  world_.trace.count("trace.spans.dropped{reason=\"rejected\"}", rejected);
  warn(rejected, "the collector rejected them: " + partial.message);
}

Result<Exporter::Reply> Exporter::post_with_retries(std::string_view body) {
  const Instant give_up = world_.fibers.now() + options_.export_timeout;
  for (Duration backoff = backoff_min;; backoff = std::min(2 * backoff, backoff_max)) {
    const bool is_last_try = stopping_;
    Result<Reply> reply =
        post(body, std::min(give_up, world_.fibers.now() + options_.request_timeout));
    if (is_last_try || fiber_.cancelled() || (reply && !is_retryable(reply->status))) return reply;
    const auto jitter = static_cast<Duration::rep>(
        world_.random.below("telemetry.backoff", static_cast<std::uint64_t>(backoff.count())));
    const Duration pause =
        std::max(backoff / 2 + Duration(jitter), reply ? reply->retry_after : Duration());
    const Instant again = world_.fibers.now() + pause;
    if (again >= give_up) return reply;
    world_.trace.count("trace.export.retries");
    while (!stopping_ && changed_.wait(again)) {
    }
  }
}

Result<Exporter::Reply> Exporter::post(std::string_view body, Instant deadline) {
  io::Request request{.method = "POST",
                      .target = options_.path,
                      .authority = options_.authority,
                      .headers = options_.headers,
                      .body_size = body.size()};
  request.headers.push_back({"content-type", std::string(content_type_of(options_.encoding))});
  const io::HttpTarget target{.scheme = options_.scheme,
                              .authority = options_.authority,
                              .version = io::HttpVersion::http1};
  TRY(call, world_.http.call(target, std::move(request), deadline));
  // A collector that refuses a request may respond before it has read the body.
  const Result<void> written = call->write(body, deadline);
  if (written) call->finish();
  TRY(head, call->response(deadline));
  if (!written && head.status / 100 == 2) return std::unexpected(written.error());

  // The status has decided. A body that is cut off only hides a partial rejection.
  Reply reply{.status = head.status, .retry_after = retry_after_of(head)};
  while (reply.body.size() < reply_bytes_max) {
    const Result<std::string> piece = call->read(deadline);
    if (!piece || piece->empty()) break;
    reply.body += *piece;
  }
  return reply;
}

void Exporter::warn(std::uint64_t spans, std::string_view why) {
  const Instant now = world_.fibers.now();
  if (warned_at_ && now - *warned_at_ < warning_interval) return;
  warned_at_ = now;
  world_.trace.event(io::Level::warn, "trace.export.failed",
                     {{"collector", options_.authority},
                      {"dropped_spans", spans},
                      {"why", why.substr(0, logged_bytes_max)}});
}

}  // namespace perdure::telemetry
