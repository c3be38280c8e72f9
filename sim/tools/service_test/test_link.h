// What passes between a simulation and a test in the author's own test runner. Like the endpoint's
// responses, the test's requests are inputs that a recording keeps.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/http.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

struct TestRequest {
  std::uint64_t number = 0;
  bool to_admin = false, from_service = false;
  std::string method, target, body;
  std::vector<wire::KeyValue> headers;
  static constexpr auto fields = wire::list(
      wire::field(1, "number", &TestRequest::number),
      wire::field(2, "to_admin", &TestRequest::to_admin),
      wire::field(3, "method", &TestRequest::method),
      wire::field(4, "target", &TestRequest::target), wire::field(5, "body", &TestRequest::body),
      wire::field(6, "headers", &TestRequest::headers),
      wire::field(7, "from_service", &TestRequest::from_service));
};

struct TestInput {
  std::vector<TestRequest> requests;
  std::vector<std::uint64_t> abandoned;  // requests whose client has gone
  bool has_ended = false;
  std::string failure;  // of the test, if it has ended with one
  static constexpr auto fields = wire::list(wire::field(1, "requests", &TestInput::requests),
                                            wire::field(2, "abandoned", &TestInput::abandoned),
                                            wire::field(3, "has_ended", &TestInput::has_ended),
                                            wire::field(4, "failure", &TestInput::failure));

  bool empty() const { return requests.empty() && abandoned.empty() && !has_ended; }
};

struct TestResponse {
  io::Response head;
  std::string body;
};

// How much real time the test gets to send something. only_service takes nothing of the test.
enum class TestWait { only_service, none, before_deadlock, before_timeout, unlimited };

// Time is about to skip, unless the test sends something first.
struct Skip {
  std::chrono::milliseconds length{0};
  bool is_first = false;                   // since the last contact with the test
  std::vector<std::string> outside_waits;  // the keys of Waits::outside_waits()
};

// The real time for which such a wait holds back skips.
inline constexpr std::chrono::milliseconds outside_wait_max{1500};

class TestLink {
 public:
  virtual ~TestLink() = default;
  virtual TestInput receive(TestWait wait) = 0;  // blocks, while simulated time stands still
  virtual TestInput receive_before(const Skip& /*skip*/) { return receive(TestWait::none); }
  virtual void respond(std::uint64_t number, TestResponse response) = 0;
};

}  // namespace perdure::sim::service_test
