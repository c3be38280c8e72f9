#include "sim/tools/service_test/history.h"

#include <fmt/format.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "sim/framework/trace/story_file.h"

namespace perdure::sim::service_test {

using nlohmann::json;

Result<History> read_history(const std::string& path) {
  std::error_code missing;
  if (std::filesystem::file_size(path, missing) == 0 || missing) return History();
  TRY(text, trace::read_file(path));
  try {
    const json fields = json::parse(text);
    return History{.unanswered = fields.at("unanswered"),
                   .steps = fields.at("steps"),
                   .notes = fields.at("notes")};
  } catch (const json::exception& error) {
    return fail(Code::invalid, fmt::format("--history {} is not from `perdure-sim serve`: {}", path,
                                           error.what()));
  }
}

Result<void> write_history(const std::string& path, const History& history) {
  const json fields = {
      {"unanswered", history.unanswered}, {"steps", history.steps}, {"notes", history.notes}};
  return trace::write_file(path, fields.dump(-1, ' ', false, json::error_handler_t::replace));
}

}  // namespace perdure::sim::service_test
