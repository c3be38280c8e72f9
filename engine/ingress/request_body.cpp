// Reads a request's body within the limits on memory.
#include <algorithm>
#include <utility>

#include "engine/base/growth.h"
#include "engine/base/knob.h"
#include "engine/ingress/request.h"
#include "engine/ingress/request_common.h"
#include "engine/io/admission.h"
#include "engine/io/media_type.h"
#include "engine/io/memory.h"
#include "engine/io/trace.h"

namespace perdure::ingress {
namespace {

constexpr std::size_t small_body_bytes = 64 << 10;
// A large body is copied so many times on its way to the handler and back.
constexpr std::uint64_t body_copies = 8;
constexpr std::size_t unreserved_body_bytes = 2 << 10;  // The limit on requests covers these.

// A body that has just begun is refused at half the limit, and one that is complete at all of it.
// With one limit for all, many large bodies would displace each other and none would be finished.
std::size_t bodies_limit(const Options& options, std::size_t arrived, std::size_t announced) {
  if (arrived >= announced) return options.bodies_bytes_max;
  const std::size_t half = options.bodies_bytes_max / 2;
  return half + half * arrived / announced;
}

}  // namespace

std::variant<Request::Body, std::optional<Reply>> Request::read_body(std::size_t bytes_max) {
  Body body;
  for (;;) {
    Result<std::string> piece = exchange_.read(now() + options_.body_silence_max);
    if (!piece && piece.error().code == Code::timed_out) {
      return MaybeReply(
          refused({.status = 500, .message = "cannot read body: " + piece.error().detail}));
    }
    if (!piece) return MaybeReply();
    if (piece->empty()) return body;
    if (body.bytes.empty() && io::has_encoded_body(request_))
      return MaybeReply(refused({.status = 415, .message = std::string(io::encoded_body_refusal)}));
    if (body.bytes.size() + piece->size() > bytes_max) {
      return MaybeReply(refused({.status = 413, .message = "length limit exceeded"}));
    }
    if (!hold_body(piece->size())) {
      return MaybeReply(shed("too many large requests are here, retry later"));
    }
    if (needs_.note_size) needs_.note_size(body_bytes_);
    if (body.bytes.empty()) {
      body.bytes = std::move(*piece);
    } else {
      append_piece(body.bytes, *piece, io::announced_bytes(request_));
    }
  }
}

// Only bytes that have arrived count, so a client cannot take memory by announcing a length.
bool Request::hold_body(std::size_t more_bytes) {
  body_bytes_ += more_bytes;
  bodies_bytes_ += more_bytes;
  const std::size_t announced = io::announced_bytes(request_);
  const bool is_large =
      std::max(body_bytes_, announced) > knob("ingress.small_body_bytes", small_body_bytes);
  if (is_large && bodies_bytes_ > bodies_limit(options_, body_bytes_, announced)) return false;
  const std::size_t unreserved = knob("ingress.unreserved_body_bytes", unreserved_body_bytes);
  if (body_bytes_ <= unreserved || needs_.memory == nullptr) return true;
  const std::uint64_t wanted = body_bytes_ * body_copies;
  if (!needs_.memory->reserve(wanted - reserved_bytes_)) return false;
  reserved_bytes_ = wanted;
  return true;
}

void Request::body_is_gone() {
  bodies_bytes_ -= std::exchange(body_bytes_, 0);
  if (reserved_bytes_ > 0) needs_.memory->release(std::exchange(reserved_bytes_, 0));
}

// While any memory is left, one request at a time gets through. Otherwise a server whose caches and
// fragments alone make memory short would serve nothing.
bool Request::is_memory_short() const {
  if (!needs_.memory || !needs_.memory->is_short()) return false;
  return bodies_bytes_ > 0 || !needs_.memory->reserve(0);
}

Reply Request::shed(std::string message) const {
  needs_.trace.count("ingress.requests.shed");
  return refused({.status = 429, .message = std::move(message)});
}

Reply Request::shed_for_memory() const {
  const std::string service = needs_.largest_backlog ? needs_.largest_backlog() : "";
  return shed(memory_is_short + (service.empty() ? "" : backlog_of(service)));
}

}  // namespace perdure::ingress
