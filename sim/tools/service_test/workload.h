// sim/tools/service_test/workload.h
//
// What a test calls, and how those calls become requests to the ingress.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "sim/tools/service_test/services.h"

namespace perdure::sim::service_test {

// One line of a file of calls. "{client}" in the path and the body stands for the client's number.
struct Call {
  std::string path;  // "Cart/c{client}/add", "Mail/post/send?delay=1h"; empty: only a pause
  std::string body;
  std::chrono::milliseconds pause{0};
  std::string origin;  // "calls.txt:3"; empty in a recording
};

// A request to the admin API, which sets a limit or a schedule before the clients start.
struct AdminRequest {
  std::string method, target, body;
  // Reads `PUT /limits/services/Report {"concurrency": 2}`. Error: invalid.
  static Result<AdminRequest> from_text(std::string_view text);
};

struct Workload {
  std::string setup, client, check;  // handlers; each may be empty
  std::vector<Call> calls;           // in place of `client`; each client makes all, in order
  std::uint32_t clients = 3;
  std::vector<std::string> allow_unfinished;  // services, or "Service/handler"
  std::uint32_t steps_max = 1000;             // of one invocation
  std::uint32_t background_timers = 100;      // in a row, between the clients' end and the check
  bool real_clock = false;                    // The service's clock is not moved.
  bool streaming = true;            // false: only session objects get bidirectional attempts
  std::vector<std::string> cancel;  // patterns, as for matches()
  std::vector<AdminRequest> admin;
  bool external = false;     // A test outside sends the requests, in place of the clients.
  bool manual_time = false;  // Time passes only when that test asks for it.
  bool retries = true;       // as for Services::options_of()
  // An unknown field in `admin` ends the run. Recordings of earlier releases may have one.
  bool strict_admin = false;
};

// `pattern` is "Service", "Service/handler" or "Object/key/handler", with the shell's wildcards.
bool matches(const std::string& pattern, const wire::Target& target);

inline constexpr std::size_t calls_max = 10'000;
inline constexpr std::uint32_t clients_max = 100;

// Error: invalid, as "name:line: cause".
Result<std::vector<Call>> parse_calls(std::string_view name, std::string_view text);

// A call in the form that a client sends. It always goes to /send, and the client learns the result
// from the invocation table, so that no request is open while time skips ahead.
struct Request {
  std::string name;    // "Cart/c1/add"
  std::string target;  // "/Cart/c1/add/send"
  std::string content_type, body;
  bool awaited = true;
  bool starts_workflow = false;  // which takes no idempotency key
};

// Errors of these: invalid, with the names that exist.
Result<Request> request_for_call(const Services& services, const Call& call, std::uint32_t client);
Result<Request> request_for_client(const Services& services, const Workload& workload,
                                   std::uint32_t client);
// For the setup and check handlers.
Result<Request> request_for_handler(const Services& services, const Workload& workload,
                                    const std::string& path);
// Finds a wrong name or body before any seed runs.
Result<void> check_workload(const Services& services, const Workload& workload);

}  // namespace perdure::sim::service_test
