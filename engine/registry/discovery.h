// engine/registry/discovery.h
//
// Asks a deployment what it serves: GET {uri}discover.  Tries again while that may help
// (no connection; 408, 429, 500, 502, 503, 504), up to `tries`, and for longer while a gateway
// reports that the service is starting.  With https, HTTP/1.1 is used if the TLS handshake shows
// that the server does not offer HTTP/2.
//
// In    uri as normalised_uri() makes it, and how to speak to it
// Out   registry::Declared, or why not (META0003 no answer, META0012, META0013, META0015)
#pragma once

#include <string>
#include <vector>

#include "engine/io/http.h"
#include "engine/registry/schema_error.h"
#include "engine/registry/schema_rules.h"

namespace perdure::registry {

struct DiscoveryOptions {
  std::string cluster_name = "localcluster";  // told to the deployment
  int tries = 4;
  Duration pause = std::chrono::milliseconds(100);   // doubles
  Duration answer_within = std::chrono::minutes(2);  // for all tries together
  std::size_t manifest_bytes_max = 8 << 20;
  Duration pause_max = std::chrono::seconds(2);
  Duration gateway_wait = std::chrono::seconds(20);  // how long 502, 503 and 504 are retried
};

struct Address {
  std::string uri;  // or the ARN of a Lambda function
  wire::UsedHttp http = wire::UsedHttp::http2;
  std::vector<wire::KeyValue> additional_headers;
  wire::CloudAccess cloud = {};
};

class Discovery {
 public:
  Discovery(io::Http& http, io::Fibers& fibers, DiscoveryOptions options)
      : http_(http), fibers_(fibers), options_(std::move(options)) {}

  // Parks.
  OrSchemaError<Declared> discover(Address);

 private:
  struct Answer {
    io::Response head;
    std::string body;
  };
  Result<Answer> ask(const Address&, Instant deadline);
  // In the older HTTP when it does not offer the newer one; the address says which.
  Result<Answer> ask_either(Address&, Instant deadline);
  bool worth_another_try(const Result<Answer>&, int tried, Duration elapsed) const;
  std::string why_unreachable(const Address&, const Error&) const;
  OrSchemaError<Declared> understand(const Address&, const Answer&) const;

  io::Http& http_;
  io::Fibers& fibers_;
  const DiscoveryOptions options_;
};

}  // namespace perdure::registry
