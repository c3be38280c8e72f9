// The real loopback ports of a simulated cluster. Their requests wait here until the simulation
// receives them. The test ends by closing this process's standard input, after writing the text of
// its failure if it has one.
//
// The service has ports of its own. Its requests enter while handlers work, and those of the test
// wait until they have finished.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/loop/fd.h"
#include "sim/tools/service_test/network_thread.h"
#include "sim/tools/service_test/test_link.h"

namespace perdure::sim::service_test {

class Gateway final : public TestLink {
 public:
  // `timeout` is for TestWait::before_timeout.
  explicit Gateway(std::chrono::milliseconds timeout);
  ~Gateway() override;

  Result<void> listen();  // Error: failed.
  struct Urls {
    std::string ingress, admin;
  };
  const Urls& for_test() const { return for_test_; }
  const Urls& for_service() const { return for_service_; }
  std::uint64_t service_requests() const { return service_requests_; }  // Any thread may call it.

  struct Skipping {
    // Lets real time pass, and returns how much of it counts.
    std::function<std::chrono::milliseconds(std::chrono::milliseconds)> let_service_run;
    std::chrono::milliseconds outside_wait{0};  // for which each such wait holds back skips
    std::set<std::string> unanswered;           // the waits that hold back none any more
  };
  Skipping& skipping() { return skipping_; }

  TestInput receive(TestWait wait) override;
  TestInput receive_before(const Skip& skip) override;
  void respond(std::uint64_t number, TestResponse response) override;
  // Refuses the open requests and all later ones with this text, until the test ends.
  void refuse_until_end(const std::string& reason);

  std::vector<std::string>& recorded() { return recorded_; }  // each TestInput, encoded

 private:
  struct OpenRequest {
    io::FiberId fiber;
    std::optional<TestResponse> response;
  };
  void serve(io::Exchange& exchange, TestRequest request);
  void notify();
  TestInput take_service_requests();
  TestInput take_input(int timeout_ms);
  TestInput record(TestInput input);
  bool await_news(int timeout_ms);

  const std::chrono::milliseconds timeout_;
  Urls for_test_, for_service_;
  std::vector<std::string> recorded_;
  Skipping skipping_;
  std::map<std::string, std::chrono::milliseconds> waited_;  // for each outside wait
  std::string failure_;
  bool has_ended_ = false;
  const net::Fd news_;  // an eventfd
  std::atomic<std::uint64_t> service_requests_ = 0;

  // Only the network thread uses these.
  std::vector<std::unique_ptr<io::HttpServer>> servers_;
  std::uint64_t requests_ = 0;
  TestInput input_;
  std::map<std::uint64_t, OpenRequest> open_;
  std::optional<TestResponse> refusal_;
  NetworkThread network_;
};

}  // namespace perdure::sim::service_test
