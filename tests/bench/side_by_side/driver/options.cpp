#include "options.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>

namespace bench {
namespace {

const std::map<std::string, Scenario> scenarios = {
    {"echo", Scenario::echo},   {"add", Scenario::add},           {"steps", Scenario::steps},
    {"chain", Scenario::chain}, {"sleep", Scenario::sleep},       {"send", Scenario::send},
    {"raw", Scenario::raw},     {"readback", Scenario::readback}, {"probe", Scenario::probe},
    {"fill", Scenario::fill},   {"schedule", Scenario::schedule}};

const std::map<std::string, Protocol> protocols = {
    {"http2", Protocol::http2}, {"http1", Protocol::http1}, {"http1-close", Protocol::http1_close}};

const std::map<std::string, PayloadKind> payload_kinds = {
    {"text", PayloadKind::text}, {"random", PayloadKind::random}, {"repeat", PayloadKind::repeat}};

Target target_of(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  if (colon == text.npos) throw CLI::ValidationError("--targets", "'" + text + "' is no host:port");
  const int port = std::stoi(text.substr(colon + 1));
  return {.host = text.substr(0, colon), .port = static_cast<std::uint16_t>(port)};
}

}  // namespace

Options parse(int argc, char** argv) {
  Options told;
  std::vector<std::string> targets;
  std::string payload_kind = "text", protocol = "http2";
  CLI::App app("Sends load to a server and checks every response.");
  app.add_option("--targets", targets, "Comma-separated host:port pairs")
      ->required()
      ->delimiter(',');
  app.add_option("--scenario", told.scenario_name, "The workload")
      ->required()
      ->check(CLI::IsMember(scenarios));
  app.add_option("--concurrency", told.concurrency, "Requests in flight");
  app.add_option("--protocol", protocol, "http1-close opens a connection for each request")
      ->check(CLI::IsMember(protocols));
  app.add_option("--path", told.path, "Call this handler instead; {} stands for the key");
  app.add_option("--input", told.input, "add: the body of each request");
  app.add_option("--entries", told.entries, "fill: state entries to divide the payload into")
      ->check(CLI::PositiveNumber);
  app.add_option("--conns", told.connections, "Connections");
  app.add_option("--seconds", told.seconds, "Seconds to measure, after the warm-up");
  app.add_option("--warmup", told.warmup, "Seconds of warm-up");
  app.add_option("--drain", told.drain, "Seconds to wait for requests in flight at the end");
  app.add_option("--requests", told.requests,
                 "Stop after this many requests, instead of --seconds");
  app.add_option("--rate", told.rate, "Send at most this many requests a second")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--paths", told.paths, "Number of different values for {} in the path")
      ->check(CLI::PositiveNumber);
  app.add_option("--keys", told.keys, "add: number of objects");
  app.add_option("--payload", told.payload, "echo: size of the body in bytes")
      ->check(CLI::Range(0, 1 << 30));
  app.add_option("--payload-kind", payload_kind, "echo: how well the body compresses")
      ->check(CLI::IsMember(payload_kinds));
  app.add_option("--steps", told.steps, "steps: number of steps");
  app.add_option("--sleep-ms", told.sleep_ms, "sleep: duration in milliseconds");
  app.add_option("--timeline", told.timeline_ms,
                 "Count correct responses per interval of this many ms");
  app.add_option("--authorization", told.authorization, "The header of that name, in each call");
  app.add_option("--run-id", told.run_id, "Prefix of the keys, so that runs share none");
  app.add_option("--dump-expected", told.dump_expected,
                 "add: write the expected values to this file");
  app.add_option("--expected", told.expected, "readback: a file from --dump-expected");
  app.add_flag("--idempotency", told.idempotency, "Each request has an idempotency key");
  app.add_flag("--retry", told.retry, "Retry failed requests with the same idempotency key");
  app.add_flag("--verify", told.verify, "add: read all keys back at the end");
  app.add_flag("--quickack", told.quickack,
               "Set TCP_QUICKACK, to check whether Nagle's algorithm causes a 40 ms tail");
  try {
    app.parse(argc, argv);
    for (const std::string& text : targets) told.targets.push_back(target_of(text));
  } catch (const CLI::ParseError& error) {
    std::exit(app.exit(error));
  }
  told.scenario = scenarios.at(told.scenario_name);
  told.payload_kind = payload_kinds.at(payload_kind);
  told.protocol = protocols.at(protocol);
  if (told.scenario == Scenario::fill) told.requests = static_cast<std::uint64_t>(told.keys);
  told.idempotency |= told.retry;
  if (told.scenario == Scenario::probe) {
    told.concurrency = 1;
    told.warmup = 0;
  }
  if (told.protocol != Protocol::http2) told.connections = told.concurrency;
  if (told.connections == 0) told.connections = std::clamp(told.concurrency / 16, 1, 16);
  told.connections = std::min(told.connections, told.concurrency);
  return told;
}

}  // namespace bench
