#include "sim/tools/service_test/gateway.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

#include "sim/tools/service_test/simulated_cluster.h"

namespace perdure::sim::service_test {

using std::chrono::milliseconds;

Gateway::Gateway(std::chrono::milliseconds timeout)
    : timeout_(timeout), news_(::eventfd(0, EFD_CLOEXEC)) {
  CHECK(news_.open());
}

Gateway::~Gateway() {
  network_.run([this] {
    for (const auto& server : servers_) server->stop(network_.fibers().now());
    servers_.clear();
  });
}

Result<void> Gateway::listen() {
  const auto open_port = [this](const TestRequest& kind, std::string& url) -> Result<void> {
    TRY(server, network_.http().serve("127.0.0.1:0", {},
                                      [this, kind](io::Exchange& each) { serve(each, kind); }));
    url = "http://" + server->address();
    servers_.push_back(std::move(server));
    return {};
  };
  Result<void> opened;
  network_.run([&] {
    opened = open_port({}, for_test_.ingress);
    if (opened) opened = open_port({.to_admin = true}, for_test_.admin);
    if (opened) opened = open_port({.from_service = true}, for_service_.ingress);
    if (opened) opened = open_port({.to_admin = true, .from_service = true}, for_service_.admin);
  });
  return opened ? opened : fail(Code::failed, "cannot open a port: " + opened.error().detail);
}

void Gateway::serve(io::Exchange& exchange, TestRequest request) {
  const io::Request& head = exchange.request();
  request.method = head.method;
  request.target = head.target;
  for (const auto& [name, value] : head.headers) request.headers.push_back({name, value});
  while (true) {
    const Result<std::string> piece = exchange.read(io::never);
    if (!piece) return;
    if (piece->empty()) break;
    request.body += *piece;
    if (request.body.size() > external_bytes_max) {
      return exchange.respond({.status = 413}, "a simulated cluster takes requests of up to 2 MiB");
    }
  }
  if (refusal_) return exchange.respond(refusal_->head, refusal_->body);
  const std::uint64_t number = request.number = ++requests_;
  if (request.from_service) ++service_requests_;
  input_.requests.push_back(std::move(request));
  OpenRequest& open = open_[number] = {.fiber = network_.fibers().self()};
  notify();
  while (!open.response && network_.fibers().park(io::never) != io::Woken::by_cancel) continue;
  if (open.response) {
    exchange.respond(std::move(open.response->head), std::move(open.response->body));
  } else {
    input_.abandoned.push_back(number);
    notify();
  }
  open_.erase(number);
}

void Gateway::notify() { ::eventfd_write(news_.get(), 1); }

// False: neither a request nor any of the standard input arrived in time.
bool Gateway::await_news(int timeout_ms) {
  std::array<pollfd, 2> sources = {{{.fd = news_.get(), .events = POLLIN},
                                    {.fd = has_ended_ ? -1 : STDIN_FILENO, .events = POLLIN}}};
  if (::poll(sources.data(), sources.size(), timeout_ms) == 0) return false;
  eventfd_t ignored = 0;
  if (sources[0].revents != 0) ::eventfd_read(news_.get(), &ignored);
  if (sources[1].revents == 0) return true;
  std::array<char, 4096> piece = {};
  const ssize_t count = ::read(STDIN_FILENO, piece.data(), piece.size());
  has_ended_ = count <= 0;
  if (!has_ended_ && failure_.size() < piece.size())
    failure_.append(piece.data(), static_cast<std::size_t>(count));
  return true;
}

TestInput Gateway::take_service_requests() {
  TestInput taken;
  network_.run([&] {
    for (TestRequest& request : std::exchange(input_.requests, {})) {
      (request.from_service ? taken : input_).requests.push_back(std::move(request));
    }
  });
  return taken;
}

TestInput Gateway::take_input(int timeout_ms) {
  constexpr int gather_ms = 2, gathers_max = 20;  // so that concurrent requests enter together
  TestInput input;
  while (input.empty() && await_news(timeout_ms)) {
    for (int gathers = 0; gathers < gathers_max && await_news(gather_ms); ++gathers) continue;
    network_.run([&] { input = std::exchange(input_, {}); });
    input.has_ended = has_ended_;
  }
  if (has_ended_) input.failure = failure_;
  return input;
}

TestInput Gateway::record(TestInput input) {
  recorded_.push_back(wire::encode(input));
  return input;
}

TestInput Gateway::receive(TestWait wait) {
  if (wait == TestWait::only_service) return record(take_service_requests());
  const auto timeout_ms = static_cast<int>(std::min<std::int64_t>(timeout_.count(), INT_MAX));
  return record(take_input(wait == TestWait::none              ? 0
                           : wait == TestWait::before_deadlock ? 1000
                           : wait == TestWait::unlimited       ? -1
                                                               : timeout_ms));
}

// As on a real server, something outside has until the next timer to end a wait, up to a limit.
TestInput Gateway::receive_before(const Skip& skip) {
  constexpr milliseconds next_request_max{50};
  milliseconds span{0}, passed{0};
  for (const std::string& key : skip.outside_waits) {
    if (skipping_.unanswered.contains(key)) continue;
    span = std::max(span, std::min(skipping_.outside_wait - waited_[key], skip.length));
  }
  if (skip.is_first) span = std::max(span, next_request_max);
  const auto deadline = std::chrono::steady_clock::now() + span + timeout_;
  TestInput input = take_input(0);
  while (input.empty() && passed < span && std::chrono::steady_clock::now() < deadline) {
    passed += skipping_.let_service_run(slow_poll);
    input = take_input(0);
  }
  for (const std::string& key : skip.outside_waits) {
    if ((waited_[key] += passed) >= skipping_.outside_wait) skipping_.unanswered.insert(key);
  }
  return record(std::move(input));
}

void Gateway::respond(std::uint64_t number, TestResponse response) {
  network_.run([&] {
    const auto open = open_.find(number);
    if (open == open_.end()) return;
    open->second.response = std::move(response);
    network_.fibers().wake(open->second.fiber);
  });
}

// Clients retry a status of 500 or more.
void Gateway::refuse_until_end(const std::string& reason) {
  network_.run([&] {
    refusal_ = TestResponse{.head = {.status = 410}, .body = reason};
    for (auto& [number, open] : open_) {
      if (!open.response) open.response = refusal_;
      network_.fibers().wake(open.fiber);
    }
  });
  while (!has_ended_) await_news(-1);
}

}  // namespace perdure::sim::service_test
