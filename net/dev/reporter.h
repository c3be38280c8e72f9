// The lines that `perdure dev` prints on standard output. Any thread may call it, and it never
// waits for their reader.
//
//     12:00:01 succeeded   Greeter/greet inv_1... in 3s 12ms
#pragma once

#include <initializer_list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "engine/io/trace.h"
#include "net/trace/line_writer.h"

namespace perdure::net::dev {

class Reporter {
 public:
  explicit Reporter(int fd) : writer_(fd) {}

  void report(std::string_view what, const std::string& details);
  // `why` may be empty, or have many lines.
  void report_invocation(std::string_view what, std::string_view target, std::string_view id,
                         std::string_view why);

  // Takes an event of the server's log. Returns whether it is about an invocation.
  bool take_event(std::string_view event, std::initializer_list<io::Field> fields);
  // An invocation's failure is printed only if it differs from its previous one, or follows this.
  void forget_failures();
  // While services start or stop, it is no news that they cannot be reached.
  void begin_outage();
  void end_outage();

 private:
  struct Unfinished {
    std::string target, last_failure;
  };

  void report_failed_attempt(const std::string& id, std::string_view code, std::string_view why);

  LineWriter writer_;
  std::recursive_mutex mutex_;
  std::map<std::string, Unfinished> unfinished_;  // by id
  int outages_ = 0;
  std::size_t dropped_lines_ = 0;
};

}  // namespace perdure::net::dev
