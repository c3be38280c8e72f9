// The metrics that are labelled by service and handler.
//
// A shard labels at most `handlers_max` handlers, for as long as the process lives. It counts any
// further ones under the labels "(other)". Labels are assigned in the order of the schema, so the
// shards of a node choose the same handlers.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "engine/io/trace.h"
#include "engine/wire/schema.h"

namespace perdure::telemetry {

// The metrics of one handler. It holds their full names, so that counting allocates nothing.
class HandlerSeries {
 public:
  HandlerSeries(io::Trace& trace, std::string_view service, std::string_view handler);

  void ingress_call(int status) const;
  void completed(bool failed, Duration duration) const;
  void attempt_failed() const { trace_.count(attempt_failures_); }
  void paused() const { trace_.count(pauses_); }
  void declare() const;  // makes the series exist, at zero

 private:
  io::Trace& trace_;
  std::array<std::string, 5> calls_;  // by status class, from 1xx
  std::string successes_, failures_, attempt_failures_, duration_, pauses_;
};

class HandlerMetrics {
 public:
  static constexpr std::size_t handlers_max = 500;
  using CurrentSchema = std::function<const wire::Schema&()>;

  HandlerMetrics(io::Trace& trace, CurrentSchema schema);

  // The result lives as long as this object.
  const HandlerSeries& of(std::string_view service, std::string_view handler);
  // Makes the series of all registered handlers exist.
  void declare_all();

 private:
  const HandlerSeries* find(std::string_view service, std::string_view handler) const;
  const HandlerSeries& add(std::string_view service, std::string_view handler);
  void add_registered();

  io::Trace& trace_;
  const CurrentSchema schema_;
  std::map<std::string, std::map<std::string, HandlerSeries, std::less<>>, std::less<>> services_;
  std::size_t handlers_ = 0;
  const HandlerSeries other_;
};

}  // namespace perdure::telemetry
