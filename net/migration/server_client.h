// Reads from an HTTP port of the server that is exported. All calls park.
//
// Errors: failed and timed_out, if there is no whole response; not_found for status 404,
// retry_later for 429 and 5xx, and invalid for any other refusal.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/world.h"
#include "engine/s3/endpoint.h"

namespace perdure::migration {

// A query of one of Restate's tables whose rows may be many or large.
struct TableScan {
  std::string select;    // "SELECT … FROM table"
  std::string identity;  // columns that together differ between any two rows
  std::string condition = {};
};

struct ServerClient {
  using Receive = std::function<Result<void>(std::string_view)>;
  using VisitRow = std::function<Result<void>(const nlohmann::json&)>;

  io::World& world;
  s3::Endpoint endpoint;
  std::string token;     // empty: none
  bool retries = false;  // All calls but each_line() and each_row() repeat a failure that may pass.

  struct Response {
    int status = 0;
    std::string body;
  };
  // Any status that `is_final` accepts is a result. By default, that is each one below 429.
  Result<Response> ask(const char* method, const std::string& path,
                       const std::function<bool(const Response&)>& is_final = {}) const;

  Result<std::string> get(const std::string& path) const;
  Result<nlohmann::json> get_json(const std::string& path) const;
  // These two hold one line or row at a time, however long the response is.
  Result<void> each_line(const std::string& path, const Receive& visit) const;  // of a POST
  Result<void> each_row(const std::string& sql, const VisitRow& visit) const;

  Result<std::vector<nlohmann::json>> all_rows(const std::string& sql) const;
  // Reads a table in pages, and divides a page that fails. So `visit` may see a row again.
  // `page_ended` then learns whether the rows since its last call were a whole page.
  Result<void> scan(const TableScan& table, const VisitRow& visit,
                    const std::function<void(bool is_whole)>& page_ended = {}) const;
};

}  // namespace perdure::migration
