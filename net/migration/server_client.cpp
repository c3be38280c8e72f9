#include "net/migration/server_client.h"

#include <nlohmann/json.hpp>

#include "engine/io/http.h"
#include "engine/migration/parts.h"
#include "engine/s3/round_trip.h"
#include "engine/wire/json.h"

namespace perdure::migration {
namespace {

constexpr Duration connect_timeout = std::chrono::seconds(10);
constexpr Duration silence_max =
    std::chrono::minutes(10);  // A query may scan long for its first row.

Result<void> stream(const ServerClient& server, const char* method, const std::string& path,
                    const std::string& body, const ServerClient::Receive& receive) {
  const auto within = [&server](Duration time) { return server.world.fibers.now() + time; };
  const auto error = [&](Code code, const std::string& what) {
    return fail(code, server.endpoint.text() + path + ": " + s3::printable(what, {server.token}));
  };
  io::Request request{.method = method,
                      .target = server.endpoint.path + path,
                      .authority = server.endpoint.authority,
                      .headers = {{"accept", "application/json"}},
                      .body_size = body.size()};
  if (!body.empty()) request.headers.push_back({"content-type", "application/json"});
  if (!server.token.empty()) request.headers.push_back({"authorization", "Bearer " + server.token});
  const auto call = server.world.http.call(
      {server.endpoint.scheme, server.endpoint.authority, io::HttpVersion::http1},
      std::move(request), within(connect_timeout));
  if (!call) return error(Code::failed, call.error().detail);
  if (!body.empty())
    (void)(*call)->write(body, within(connect_timeout));  // The response shows a failure.
  (*call)->finish();
  const Result<io::Response> head = (*call)->response(within(silence_max));
  if (!head) return error(Code::failed, head.error().detail);
  if (head->status != 200) {
    const bool needs_token = head->status == 401 || head->status == 403;
    return error(head->status == 404 ? Code::not_found : Code::invalid,
                 "status " + std::to_string(head->status) +
                     (needs_token ? " (set RESTATE_AUTH_TOKEN): " : ": ") +
                     (*call)->read(within(connect_timeout)).value_or(""));
  }
  while (true) {
    const Result<std::string> piece = (*call)->read(within(silence_max));
    if (!piece) return error(Code::failed, piece.error().detail);
    if (piece->empty()) return {};
    TRY_VOID(receive(*piece));
  }
}

Result<void> check_size(const std::string& held) {
  if (held.size() > part_bytes_max)
    return fail(Code::invalid, "the server has sent a value of more than 1 GiB");
  return {};
}

// Cuts {"rows":[ROW,ROW]} into its rows.
class RowSplitter {
 public:
  Result<void> add(std::string_view piece, const ServerClient::VisitRow& visit) {
    constexpr int row_depth = 3;
    for (const char c : piece) {
      const int before = depth_;
      follow(c);
      if (std::max(before, depth_) >= row_depth) {
        row_ += c;
      } else if (is_in_string_ || (c != ',' && c > ' ')) {
        frame_ += c;
      }
      if (before != row_depth || depth_ >= row_depth) continue;
      TRY(row, wire::json_from_text<nlohmann::json>(row_));
      row_.clear();
      TRY_VOID(visit(row));
    }
    return check_size(row_.empty() ? frame_ : row_);
  }

  // Restate reports a late error after the rows.
  Result<void> finish() const {
    if (frame_ == R"({"rows":[]})") return {};
    return fail(Code::failed, "the result of a query is incomplete: " + s3::printable(frame_));
  }

 private:
  void follow(char c) {
    if (std::exchange(is_escaped_, false)) return;
    is_escaped_ = c == '\\';
    if (c == '"') is_in_string_ = !is_in_string_;
    if (is_in_string_) return;
    if (c == '{' || c == '[') ++depth_;
    if (c == '}' || c == ']') --depth_;
  }

  std::string row_, frame_;
  int depth_ = 0;
  bool is_in_string_ = false, is_escaped_ = false;
};

}  // namespace

Result<std::string> ServerClient::get(const std::string& path) const {
  std::string body;
  TRY_VOID(stream(*this, "GET", path, "",
                  [&body](std::string_view piece) { return check_size(body += piece); }));
  return body;
}

Result<nlohmann::json> ServerClient::get_json(const std::string& path) const {
  TRY(body, get(path));
  Result<nlohmann::json> parsed = wire::json_from_text<nlohmann::json>(body);
  if (!parsed) parsed.error().detail.insert(0, endpoint.text() + path + " is not JSON: ");
  return parsed;
}

Result<void> ServerClient::each_line(const std::string& path, const Receive& visit) const {
  std::string line;
  return stream(*this, "POST", path, "", [&](std::string_view piece) -> Result<void> {
    for (std::size_t end = 0; (end = piece.find('\n')) != std::string_view::npos; line.clear()) {
      TRY_VOID(visit(line += piece.substr(0, end + 1)));
      piece.remove_prefix(end + 1);
    }
    return check_size(line += piece);
  });
}

Result<void> ServerClient::each_row(const std::string& sql, const VisitRow& visit) const {
  RowSplitter splitter;
  TRY_VOID(stream(*this, "POST", "/query", nlohmann::json{{"query", sql}}.dump(),
                  [&](std::string_view piece) { return splitter.add(piece, visit); }));
  return splitter.finish();
}

}  // namespace perdure::migration
