// Reads from an HTTP port of the server that is exported. All calls park.
//
// Errors: failed and timed_out, if there is no whole response; not_found for status 404, and
// invalid for any other refusal.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "engine/io/world.h"
#include "engine/s3/endpoint.h"

namespace perdure::migration {

struct ServerClient {
  using Receive = std::function<Result<void>(std::string_view)>;
  using VisitRow = std::function<Result<void>(const nlohmann::json&)>;

  io::World& world;
  s3::Endpoint endpoint;
  std::string token;  // empty: none

  Result<std::string> get(const std::string& path) const;
  Result<nlohmann::json> get_json(const std::string& path) const;
  // These two hold one line or row at a time, however long the response is.
  Result<void> each_line(const std::string& path, const Receive& visit) const;  // of a POST
  Result<void> each_row(const std::string& sql, const VisitRow& visit) const;
};

}  // namespace perdure::migration
