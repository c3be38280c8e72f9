// net/trace/trace.h
//
// io::Trace for a server: lines to standard error, metrics for Prometheus (metrics.h).
//
//     2026-03-01T12:00:00.123Z INFO  [0] log.seal.started loglet=7
//     {"time":"2026-03-01T12:00:00.123Z","level":"info","shard":0,"event":"log.seal.started",...}
//
// Lines are written by the thread that tells them, one write each: an event that is told
// often belongs to Level::debug, or in a counter.  If standard error is not read, lines are
// dropped and counted (line_writer.h). The lines of the audit log are written at every level, and
// may wait in a larger backlog.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string_view>

#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "net/trace/metrics.h"

namespace spdlog {
class logger;
namespace sinks {
class sink;
}
}  // namespace spdlog

namespace perdure::net {

class LineWriter;

enum class LineFormat { pretty, json };

// Where the lines of all shards go.
class Log {
 public:
  struct Options {
    io::Level level = io::Level::info;  // and what is graver
    LineFormat format = LineFormat::pretty;
    // Receives the events of all levels, on their threads. One that it accepts is not written.
    std::function<bool(std::string_view event, std::initializer_list<io::Field>)> intercept = {};
  };
  explicit Log(Options options);  // to standard error
  Log(Options options, std::shared_ptr<spdlog::sinks::sink> sink);
  ~Log();

  bool wants(io::Level level) const { return level >= options_.level || options_.intercept; }
  void set_starting(bool is_starting) { is_starting_ = is_starting; }  // see start_up.h
  void write(io::Level level, WallTime at, std::uint32_t shard, std::string_view event,
             std::initializer_list<io::Field> fields);
  std::uint64_t dropped() const { return dropped_; }  // lines
  std::uint64_t audit_dropped() const { return audit_dropped_; }
  void flush();  // before an exit without destructors

 private:
  // Returns false if the line was dropped.
  bool write_line(io::Level level, WallTime at, std::uint32_t shard, std::string_view event,
                  std::initializer_list<io::Field> fields);

  const Options options_;
  const std::unique_ptr<LineWriter> standard_error_;  // one of these two is null
  const std::unique_ptr<spdlog::logger> logger_;
  std::atomic<std::uint64_t> dropped_ = 0, unreported_ = 0, audit_dropped_ = 0;
  std::atomic<bool> is_starting_ = false;
};

class ShardTrace : public io::Trace {
 public:
  ShardTrace(Log& log, const io::Clock& clock, std::uint32_t shard)
      : log_(log), clock_(clock), shard_(shard) {}
  bool wants(io::Level level) const override { return log_.wants(level); }
  void event(io::Level level, std::string_view name,
             std::initializer_list<io::Field> fields = {}) override;
  void count(std::string_view name, std::uint64_t by = 1) override { metrics_.count(name, by); }
  void took(std::string_view name, Duration span) override { metrics_.took(name, span); }

  const Metrics& metrics() const { return metrics_; }

 private:
  Log& log_;
  const io::Clock& clock_;
  const std::uint32_t shard_;
  Metrics metrics_;
};

}  // namespace perdure::net
