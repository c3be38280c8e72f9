// Shows how far a long subcommand has come.
#pragma once

#include <unistd.h>

#include <chrono>
#include <iostream>
#include <string>

namespace perdure::sim::service_test {

// One line on stderr: rewritten in place on a terminal, and printed every ten seconds elsewhere.
class ProgressLine {
 public:
  void show(const std::string& text) {
    if (terminal_) {
      std::cerr << "\r\033[K" << text << std::flush;
    } else if (RealClock::now() - shown_at_ >= std::chrono::seconds(10)) {
      std::cerr << text << "\n";
      shown_at_ = RealClock::now();
    }
  }
  void print(const std::string& lines) const {
    clear();
    std::cout << lines << "\n" << std::flush;
  }
  void clear() const {
    if (terminal_) std::cerr << "\r\033[K" << std::flush;
  }

 private:
  using RealClock = std::chrono::steady_clock;

  const bool terminal_ = ::isatty(STDERR_FILENO) != 0;
  RealClock::time_point shown_at_ = RealClock::now();
};

}  // namespace perdure::sim::service_test
