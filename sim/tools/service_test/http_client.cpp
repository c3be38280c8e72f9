#include "sim/tools/service_test/http_client.h"

#include <utility>

#include "sim/tools/service_test/network_thread.h"

namespace perdure::sim::service_test {
namespace {

Result<HttpResponse> round_trip(io::Http& http, const io::HttpTarget& target, io::Request request,
                                const std::string& body, Instant deadline) {
  HttpResponse response{.sent = real_now()};
  if (!body.empty()) request.body_size = body.size();
  TRY(call, http.call(target, std::move(request), deadline));
  // An endpoint may respond with an error before it has read the body. That response counts.
  if (!body.empty()) (void)call->write(body, deadline);
  call->finish();
  TRY(head, call->response(deadline));
  response.head = std::move(head);
  while (true) {
    TRY(piece, call->read(deadline));
    if (piece.empty()) return response;
    response.body += piece;
    response.arrivals.push_back({.bytes = response.body.size(), .at = real_now()});
    if (response.body.size() > HttpClient::response_bytes_max) {
      return fail(Code::full, "the response is larger than 128 MiB");
    }
  }
}

}  // namespace

HttpClient::HttpClient() : network_(std::make_unique<NetworkThread>()) {}
HttpClient::~HttpClient() = default;

Result<HttpResponse> HttpClient::request(const io::HttpTarget& target, io::Request request,
                                         const std::string& body,
                                         std::chrono::milliseconds timeout) {
  Result<HttpResponse> response;
  network_->run([&] {
    response = round_trip(network_->http(), target, std::move(request), body,
                          network_->fibers().now() + timeout);
  });
  return response;
}

}  // namespace perdure::sim::service_test
