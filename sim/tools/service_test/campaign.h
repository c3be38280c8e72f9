// sim/tools/service_test/campaign.h
//
// The work of `perdure-sim test`:
//
//     two runs without faults ─► seeds ─► a failure: confirm, shrink, record, print
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "sim/tools/service_test/endpoint.h"
#include "sim/tools/service_test/recording.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

// Under `lenient`, a restart of the service can only reveal journal mismatches and deadlocks.
enum class Restarts { off, lenient, strict };

struct CampaignOptions {
  std::uint64_t first_seed = 1, seeds = 100;
  std::uint32_t jobs = 1;
  std::optional<std::chrono::milliseconds> time_budget;
  bool shrink = true, keep_going = false;
  std::string directory;    // of recordings; empty: the current one
  std::string junit, json;  // files; empty: none
  Restarts restarts = Restarts::lenient;
  bool sweeps_first = false;  // The seeds up to last_sweep_seed replace the first ones.
};

// Prints its results, and returns the exit code.
int run_campaign(const EndpointOptions& endpoint, const Workload& workload,
                 const CampaignOptions& options);

// What broke and what led there, in about 20 lines.
std::string failure_text(const Recording& failure);

// Prints the error, and returns its exit code.
int report_error(const Error& error);

}  // namespace perdure::sim::service_test
