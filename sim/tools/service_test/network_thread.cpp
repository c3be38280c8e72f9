#include "sim/tools/service_test/network_thread.h"

#include <future>
#include <utility>

#include "engine/http/http_over_streams.h"
#include "net/loop/loop.h"
#include "net/loop/offload.h"
#include "net/sockets/names.h"
#include "net/tls/trust.h"
#include "net/verbs/no_trace.h"

namespace perdure::sim::service_test {

struct NetworkThread::Stack {
  net::Pool pool{"names", 1};
  net::Loop loop;
  net::Offload offload{loop, pool};
  net::SystemNames names{offload};
  net::Ports ports;
  net::SecureStreams streams{loop, names, ports};
  net::NoTrace trace;
  http::HttpOverStreams http{streams, loop.scheduler, loop.clock, trace};
};

NetworkThread::NetworkThread() {
  std::promise<Stack*> made;
  std::future<Stack*> ready = made.get_future();
  thread_ = std::thread([made = std::move(made)]() mutable {
    Stack stack;
    made.set_value(&stack);
    stack.loop.run();
    stack.pool.stop();
    stack.loop.scheduler.kill_all();
  });
  stack_ = ready.get();
}

NetworkThread::~NetworkThread() {
  stack_->loop.post([stack = stack_] {
    stack->loop.scheduler.spawn_root("stop", [stack] {
      stack->http.stop();
      stack->loop.stop();
    });
  });
  thread_.join();
}

void NetworkThread::run(const std::function<void()>& body) {
  std::promise<void> promise;
  std::future<void> done = promise.get_future();
  auto fiber = [&body, promise = std::move(promise)]() mutable {
    body();
    promise.set_value();
  };
  stack_->loop.post([stack = stack_, fiber = std::move(fiber)]() mutable {
    stack->loop.scheduler.spawn_root("request", std::move(fiber));
  });
  done.get();
}

io::Http& NetworkThread::http() { return stack_->http; }
io::Fibers& NetworkThread::fibers() { return stack_->loop.scheduler; }

WallTime real_now() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

}  // namespace perdure::sim::service_test
