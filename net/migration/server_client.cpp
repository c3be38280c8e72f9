#include "net/migration/server_client.h"

#include <fmt/format.h>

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

constexpr int tries_max = 6;
constexpr Duration first_retry_pause = std::chrono::milliseconds(250);  // doubles
constexpr int page_bits_max = 16;
constexpr Duration page_pause = std::chrono::milliseconds(60);  // for each division so far
constexpr std::size_t refusal_bytes_max = 64 << 10;

std::unexpected<Error> request_error(const ServerClient& server, const std::string& path, Code code,
                                     const std::string& what) {
  return fail(code, server.endpoint.text() + path + ": " + s3::printable(what, {server.token}));
}

std::unexpected<Error> refusal_error(const ServerClient& server, const std::string& path,
                                     const ServerClient::Response& response) {
  const int status = response.status;
  const bool needs_token = status == 401 || status == 403;
  // Restate answers 500 to a wrong query too.
  const bool may_pass = (status == 429 || (status >= 500 && status != 501)) &&
                        !response.body.contains("Error during planning");
  return request_error(server, path,
                       status == 404 ? Code::not_found
                       : may_pass    ? Code::retry_later
                                     : Code::invalid,
                       "status " + std::to_string(status) +
                           (needs_token ? " (set RESTATE_AUTH_TOKEN): " : ": ") + response.body);
}

bool may_pass(const Error& error) {
  return error.code == Code::failed || error.code == Code::retry_later;
}

template <class Try>
auto with_retries(const ServerClient& server, Try once) -> decltype(once()) {
  Duration pause = first_retry_pause;
  for (int tries = 1;; ++tries, pause *= 2) {
    auto result = once();
    if (result || !server.retries || !may_pass(result.error()) || tries == tries_max) return result;
    TRY_VOID(server.world.fibers.sleep_until(server.world.fibers.now() + pause));
  }
}

// If `status` is null, any status but 200 is an error.
Result<void> stream(const ServerClient& server, const char* method, const std::string& path,
                    const std::string& body, const ServerClient::Receive& receive,
                    int* status = nullptr) {
  const auto within = [&server](Duration time) { return server.world.fibers.now() + time; };
  const auto error = [&](Code code, const std::string& what) {
    return request_error(server, path, code, what);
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
  if (status != nullptr) {
    *status = head->status;
  } else if (head->status != 200) {
    const std::string why = (*call)->read(within(connect_timeout)).value_or("");
    return refusal_error(server, path, {head->status, why.substr(0, refusal_bytes_max)});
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
      } else if (is_in_string_ || (c != ',' && static_cast<unsigned char>(c) > ' ')) {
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

// The rows whose hash begins with these `bits` bits. Restate's nodes send each other up to 128 rows
// in one message of at most 32 MiB, and apply the condition before that.
std::string page_query(const TableScan& table, unsigned prefix, int bits) {
  std::string condition = table.condition;
  if (bits > 0) {
    const unsigned first = prefix << (page_bits_max - bits);
    const unsigned last = first + (1U << (page_bits_max - bits)) - 1;
    condition += fmt::format("{}md5(concat({})) BETWEEN '{:04x}' AND '{:04x}g'",
                             condition.empty() ? "" : " AND ", table.identity, first, last);
  }
  return condition.empty() ? table.select : table.select + " WHERE " + condition;
}

}  // namespace

Result<ServerClient::Response> ServerClient::ask(
    const char* method, const std::string& path,
    const std::function<bool(const Response&)>& is_final) const {
  return with_retries(*this, [&]() -> Result<Response> {
    Response response;
    const auto add = [&response](std::string_view piece) {
      return check_size(response.body += piece);
    };
    TRY_VOID(stream(*this, method, path, "", add, &response.status));
    if (is_final ? is_final(response) : response.status < 429) return response;
    return refusal_error(*this, path, response);
  });
}

Result<std::string> ServerClient::get(const std::string& path) const {
  TRY(response, ask("GET", path, [](const Response& each) { return each.status == 200; }));
  return std::move(response.body);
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

Result<std::vector<nlohmann::json>> ServerClient::all_rows(const std::string& sql) const {
  return with_retries(*this, [&]() -> Result<std::vector<nlohmann::json>> {
    std::vector<nlohmann::json> rows;
    TRY_VOID(each_row(sql, [&rows](const nlohmann::json& row) {
      rows.push_back(row);
      return Result<void>();
    }));
    return rows;
  });
}

// A failure does not say whether the rows were too large or a node was away, so both are assumed.
Result<void> ServerClient::scan(const TableScan& table, const VisitRow& visit,
                                const std::function<void(bool)>& page_ended) const {
  std::vector<std::pair<unsigned, int>> pages = {{0, 0}};
  while (!pages.empty()) {
    const auto [prefix, bits] = pages.back();
    pages.pop_back();
    Result<void> read = each_row(page_query(table, prefix, bits), visit);
    if (page_ended) page_ended(read.has_value());
    if (read) continue;
    if (!retries || !may_pass(read.error()) || bits == page_bits_max) return read;
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + bits * page_pause));
    pages.insert(pages.end(), {{2 * prefix + 1, bits + 1}, {2 * prefix, bits + 1}});
  }
  return {};
}

}  // namespace perdure::migration
