// What bench-driver was asked to do.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace bench {

struct Target {
  std::string host;
  std::uint16_t port = 0;
  std::string authority() const { return host + ":" + std::to_string(port); }
};

enum class Scenario { echo, add, steps, chain, sleep, send, raw, readback, probe, fill, schedule };

// `http1_close` opens a connection for each request.
enum class Protocol { http2, http1, http1_close };

// `text` compresses about as prose does, `random` not at all, and `repeat` to almost nothing.
enum class PayloadKind { text, random, repeat };

struct Options {
  std::vector<Target> targets;
  Scenario scenario = Scenario::echo;
  std::string scenario_name = "echo";
  int concurrency = 1;
  int connections = 0;  // 0: one for each 16 in flight, 16 at most
  std::uint64_t paths = UINT64_MAX;
  int keys = 10000, payload = 64, steps = 3;
  long long sleep_ms = 1;
  int entries = 1;
  Protocol protocol = Protocol::http2;
  std::string path;  // Empty: that of the scenario.
  std::string input = "1";
  PayloadKind payload_kind = PayloadKind::text;
  double seconds = 10, warmup = 2, drain = 15;
  std::uint64_t requests = 0;  // 0: as many as fit into the seconds
  double rate = 0;             // requests a second, at most; 0: no limit
  int timeline_ms = 0;         // 0: none
  bool idempotency = false, retry = false, verify = false, quickack = false;
  std::string authorization;
  std::string run_id = "r", dump_expected, expected;

  bool is_for_a_while() const {
    return requests == 0 && scenario != Scenario::readback && scenario != Scenario::probe;
  }
};

// Ends the process when the command line says nothing that can be done.
Options parse(int argc, char** argv);

}  // namespace bench
