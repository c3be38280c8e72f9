// sim/tools/service_test/http_client.h
//
// A blocking HTTP client on real sockets, which keeps its connections open. It runs the server's
// own HTTP stack on a separate thread, so a simulated fiber may call it. Do not fork while one
// exists.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/http.h"

namespace perdure::sim::service_test {

class NetworkThread;

struct HttpResponse {
  io::Response head;
  std::string body;
  WallTime sent;  // the real time just before the request left
  struct Arrival {
    std::size_t bytes = 0;  // of the body, so far
    WallTime at;
  };
  std::vector<Arrival> arrivals;
};

class HttpClient {
 public:
  static constexpr std::size_t response_bytes_max = 128u << 20;

  HttpClient();
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Errors: timed_out, full (the response is too large), and those of io::Http::call.
  Result<HttpResponse> request(const io::HttpTarget& target, io::Request request,
                               const std::string& body, std::chrono::milliseconds timeout);

 private:
  std::unique_ptr<NetworkThread> network_;
};

}  // namespace perdure::sim::service_test
