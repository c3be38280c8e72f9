#include "sim/perdure/check/trace_collector.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/io/random.h"
#include "engine/wire/codec.h"

namespace perdure::sim {
namespace {

// The parts of OTLP's messages that the checks need.
struct OtlpStatus {
  std::uint32_t code = 0;
  static constexpr auto fields = wire::list(wire::field(3, "code", &OtlpStatus::code));
};
struct OtlpSpan {
  std::string trace, id, parent, name;
  OtlpStatus status;
  static constexpr auto fields = wire::list(
      wire::field(1, "trace", &OtlpSpan::trace), wire::field(2, "id", &OtlpSpan::id),
      wire::field(4, "parent", &OtlpSpan::parent), wire::field(5, "name", &OtlpSpan::name),
      wire::field(15, "status", &OtlpSpan::status));
};
struct OtlpScope {
  std::vector<OtlpSpan> spans;
  static constexpr auto fields = wire::list(wire::field(2, "spans", &OtlpScope::spans));
};
struct OtlpResource {
  OtlpScope scope;
  static constexpr auto fields = wire::list(wire::field(2, "scope", &OtlpResource::scope));
};
struct OtlpRequest {
  OtlpResource resource;
  static constexpr auto fields = wire::list(wire::field(1, "resource", &OtlpRequest::resource));
};
struct OtlpRejection {
  std::uint64_t spans = 0;
  static constexpr auto fields = wire::list(wire::field(1, "spans", &OtlpRejection::spans));
};
struct OtlpResponse {
  OtlpRejection rejection;
  static constexpr auto fields = wire::list(wire::field(1, "rejection", &OtlpResponse::rejection));
};

std::string id_in_hex(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return text;
}

std::optional<std::string> body_of_export(io::Exchange& exchange) {
  std::string body;
  while (const Result<std::string> piece = exchange.read(io::never)) {
    if (piece->empty()) return body;
    body += *piece;
  }
  return std::nullopt;
}

}  // namespace

void TraceCollector::run(io::World& world) {
  const auto server = world.http.serve(
      "0.0.0.0:4318", {}, [this, &world](io::Exchange& exchange) { serve(world, exchange); });
  CHECK(server.has_value());
  (void)world.fibers.sleep_until(io::never);
  (*server)->stop(world.fibers.now());
}

void TraceCollector::serve(io::World& world, io::Exchange& exchange) {
  const std::optional<std::string> body = body_of_export(exchange);
  if (!body) return;
  const Result<OtlpRequest> request = wire::decode<OtlpRequest>(*body);
  if (!request) {
    ++undecodable;
    return exchange.respond({.status = 400}, "");
  }
  const std::vector<OtlpSpan>& spans = request->resource.scope.spans;
  largest_batch = std::max<std::uint64_t>(largest_batch, spans.size());

  // Half of the draws are none of the faulty modes.
  const Mode now = mode == Mode::flaky ? Mode(world.random.below("collector.mode", 10)) : mode;
  if (now == Mode::unavailable) {
    return exchange.respond({.status = 503, .headers = {{"retry-after", "1"}}}, "");
  }
  if (now == Mode::refusing) return exchange.respond({.status = 400}, "");
  if (now == Mode::rejecting) {
    return exchange.respond({}, wire::encode(OtlpResponse{.rejection = {spans.size()}}));
  }
  if (now == Mode::hanging) {
    (void)world.fibers.sleep_until(world.fibers.now() + std::chrono::hours(1));
    return;
  }
  for (const OtlpSpan& span : spans) {
    Span& kept = traces[id_in_hex(span.trace)][id_in_hex(span.id)];
    kept = {.parent = id_in_hex(span.parent),
            .name = span.name,
            .failed = span.status.code == 2,
            .copies = kept.copies + 1};
  }
  if (now == Mode::forgetful) return exchange.reset();
  exchange.respond({}, "");
}

}  // namespace perdure::sim
