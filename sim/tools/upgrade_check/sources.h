// Reads journals a few at a time, from a server or from saved files.
#pragma once

#include <cstdint>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "engine/base/result.h"
#include "sim/tools/service_test/endpoint.h"

namespace perdure::sim::upgrade_check {

// Takes one document (stored_journal.h) of about `total`. `origin` is a path or an invocation's id.
using JournalSink = std::function<Result<void>(const nlohmann::json& document,
                                               const std::string& origin, std::size_t total)>;

struct ServerSource {
  service_test::EndpointAddress admin;
  std::string token;  // empty: none
  std::string condition = "true";
  std::uint32_t completed_max = 10'000;
};

// Sends only SELECT statements. Errors: invalid for a wrong condition, failed, and those of `sink`.
Result<void> read_from_server(const ServerSource& source, const JournalSink& sink);

// `path` is one file, or a folder whose *.json files are read.
Result<void> read_from_files(const std::string& path, const JournalSink& sink);

}  // namespace perdure::sim::upgrade_check
