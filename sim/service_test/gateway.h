// The real loopback ports of a simulated cluster. Their requests wait here until the simulation
// receives them. The test ends by closing this process's standard input, after writing the text of
// its failure if it has one.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/loop/fd.h"
#include "sim/service_test/network_thread.h"
#include "sim/service_test/test_link.h"

namespace perdure::sim::service_test {

class Gateway final : public TestLink {
 public:
  // `timeout` is for TestWait::before_timeout.
  explicit Gateway(std::chrono::milliseconds timeout);
  ~Gateway() override;

  Result<void> listen();  // Error: failed.
  const std::string& ingress_url() const { return ingress_url_; }
  const std::string& admin_url() const { return admin_url_; }
  std::uint64_t requests() const { return requests_; }  // so far; any thread may call it

  TestInput receive(TestWait wait) override;
  void respond(std::uint64_t number, TestResponse response) override;
  // Refuses the open requests and all later ones with this text, until the test ends.
  void refuse_until_end(const std::string& reason);

  std::vector<std::string>& recorded() { return recorded_; }  // each TestInput, encoded

 private:
  struct OpenRequest {
    io::FiberId fiber;
    std::optional<TestResponse> response;
  };
  void serve(io::Exchange& exchange, bool to_admin);
  void notify();
  bool await_news(int timeout_ms);

  const std::chrono::milliseconds timeout_;
  std::string ingress_url_, admin_url_;
  std::vector<std::string> recorded_;
  std::string failure_;
  bool has_ended_ = false;
  const net::Fd news_;  // an eventfd
  std::atomic<std::uint64_t> requests_ = 0;

  // Only the network thread uses these.
  std::vector<std::unique_ptr<io::HttpServer>> servers_;
  TestInput input_;
  std::map<std::uint64_t, OpenRequest> open_;
  std::optional<TestResponse> refusal_;
  NetworkThread network_;
};

}  // namespace perdure::sim::service_test
