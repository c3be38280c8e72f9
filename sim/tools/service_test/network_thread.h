// The server's own HTTP stack on real sockets, on a thread beside the simulation.
#pragma once

#include <functional>
#include <thread>

#include "engine/base/time.h"
#include "engine/io/fibers.h"
#include "engine/io/http.h"

namespace perdure::sim::service_test {

class NetworkThread {
 public:
  NetworkThread();
  ~NetworkThread();
  NetworkThread(const NetworkThread&) = delete;
  NetworkThread& operator=(const NetworkThread&) = delete;

  // Runs `body` in a fiber of the thread, and blocks the calling thread until it returns.
  void run(const std::function<void()>& body);

  // Only the thread's fibers may use these, and the objects that they return.
  io::Http& http();
  io::Fibers& fibers();

 private:
  struct Stack;
  Stack* stack_ = nullptr;  // owned by the thread
  std::thread thread_;
};

WallTime real_now();

}  // namespace perdure::sim::service_test
