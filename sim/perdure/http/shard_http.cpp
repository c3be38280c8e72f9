#include "sim/perdure/http/shard_http.h"

#include <algorithm>

#include "engine/http/http_over_streams.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/http/http.h"

namespace perdure::sim {
namespace {

// Half of the hosts have small windows, few streams for a connection and few connections, so
// that bodies fill them and calls wait for each other; a server's are narrowed whatever it asked
// for.  Their connections also run out of stream ids early.
class FramedHttp final : public io::Http {
 public:
  FramedHttp(Shard& shard, io::Streams& streams, io::Fibers& fibers, io::Clock& clock,
             io::Trace& trace)
      : shard_(shard),
        dice_(shard.universe().dice("http.limits", shard.host().number())),
        narrow_(dice_.below(2) == 0 && !shard.universe().usual_http_limits),
        window_(std::size_t{512} << dice_.below(9)),
        streams_(1u << dice_.below(5)),
        connections_(2u << dice_.below(4)),
        stream_id_max_((8u << dice_.below(8)) - 1),
        connection_window_(shard.universe().narrow_connections
                               ? std::max<std::size_t>(4 * window_, 16 << 10)
                               : http::ClientLimits().connection_window_bytes),
        http_(streams, fibers, clock, trace, limits_of_client()) {}

  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view address, io::HttpLimits limits,
                                                Serve serve) override {
    if (narrow_) {
      limits.body_buffer_bytes = std::min(limits.body_buffer_bytes, window_);
      limits.streams_per_connection = std::min(limits.streams_per_connection, streams_);
    }
    return http_.serve(address, limits, with_response_delay(shard_, std::move(serve)));
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget& target, io::Request request,
                                             Instant deadline) override {
    return http_.call(target, std::move(request), deadline);
  }

 private:
  http::ClientLimits limits_of_client() const {
    if (!narrow_) return {};
    return {.body_buffer_bytes = window_,
            .stream_window_bytes = window_,
            .connection_window_bytes = connection_window_,
            .streams_per_connection = streams_,
            .connections_per_target = connections_,
            .stream_id_max = stream_id_max_};
  }

  Shard& shard_;
  Dice dice_;
  const bool narrow_;
  const std::size_t window_;
  const std::uint32_t streams_, connections_, stream_id_max_;
  const std::size_t connection_window_;
  http::HttpOverStreams http_;
};

}  // namespace

io::Http::Serve with_response_delay(Shard& shard, io::Http::Serve serve) {
  return [&shard, serve = std::move(serve)](io::Exchange& exchange) {
    if (const Nanos delay_max = shard.host().response_delay_max(); delay_max > 0) {
      const Duration delay(shard.dice("http.response_delay").below(delay_max));
      if (!shard.fibers().sleep_until(shard.fibers().now() + delay)) return;
    }
    serve(exchange);
  };
}

std::unique_ptr<io::Http> make_shard_http(Shard& shard, io::Streams& streams, io::Clock& clock,
                                          io::Trace& trace) {
  if (!shard.universe().http_over_streams()) return std::make_unique<SimHttp>(shard);
  return std::make_unique<FramedHttp>(shard, streams, shard.fibers(), clock, trace);
}

}  // namespace perdure::sim
