#include "sim/tools/upgrade_check/sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <thread>
#include <utility>

#include "engine/base/text_file.h"
#include "engine/wire/json.h"
#include "sim/framework/trace/story_file.h"
#include "sim/tools/service_test/http_client.h"
#include "sim/tools/service_test/text.h"
#include "sim/tools/upgrade_check/stored_journal.h"

namespace perdure::sim::upgrade_check {
namespace {

using nlohmann::json;

class ServerReader {
 public:
  ServerReader(const ServerSource& source, const JournalSink& sink)
      : source_(source), sink_(sink) {}
  Result<void> read();  // throws if a row is malformed

 private:
  Result<service_test::HttpResponse> post_query(const std::string& sql);
  Result<json> select(const std::string& sql);
  Result<void> list_ids();
  Result<void> list_deployments();
  Result<std::map<std::string, std::string>> last_failures(const std::string& among);
  void add_deployment_services(json& invocation) const;
  Result<void> read_batch(std::span<const std::string> ids);

  const ServerSource& source_;
  const JournalSink& sink_;
  service_test::HttpClient client_;
  std::vector<std::string> ids_;
  std::map<std::string, json> services_;            // by deployment
  std::map<std::string, std::string> deployments_;  // the latest one of each service
};

// A server in production may be busy, or electing a leader.
Result<service_test::HttpResponse> ServerReader::post_query(const std::string& sql) {
  constexpr int tries = 5;
  io::HttpTarget target = source_.admin.target;
  target.version = io::HttpVersion::http1;
  io::Request request{
      .method = "POST",
      .target = source_.admin.path + "/query" + source_.admin.query,
      .authority = target.authority,
      .headers = {{"content-type", "application/json"}, {"accept", "application/json"}}};
  if (!source_.token.empty())
    request.headers.push_back({"authorization", "Bearer " + source_.token});
  const std::string body = json{{"query", wire::utf8_text(sql)}}.dump();
  for (int tried = 1;; ++tried) {
    auto response = client_.request(target, request, body, std::chrono::minutes(3));
    const bool is_transient = response
                                  ? response->head.status == 429 || response->head.status == 503
                                  : response.error().code != Code::full && !ids_.empty();
    if (!is_transient || tried == tries) return response;
    std::this_thread::sleep_for(std::chrono::milliseconds(250 << tried));
  }
}

// Error: full, if the result is too large.
Result<json> ServerReader::select(const std::string& sql) {
  const auto error = [this](Code code, const std::string& what) {
    return fail(code, fmt::format("cannot query {}: {}", source_.admin.url(),
                                  service_test::printable(what, 500)));
  };
  const auto response = post_query(sql);
  if (!response)
    return error(response.error().code == Code::full ? Code::full : Code::failed,
                 response.error().detail);
  const int status = response->head.status;
  json body = wire::json_from_text<json>(response->body).value_or(json());
  if (status == 200 && body.contains("rows") && body["rows"].is_array())
    return std::move(body["rows"]);
  const bool has_message = body.contains("message") && body["message"].is_string();
  const std::string said = fmt::format("status {}: {}", status,
                                       has_message ? body["message"].get<std::string>()
                                                   : service_test::printable(response->body, 200));
  if (status == 401 || status == 403) {
    return error(Code::failed, said + "; set RESTATE_AUTH_TOKEN to a token with the role 'admin'");
  }
  return error(status == 413 ? Code::full : Code::failed, said);
}

// The unfinished ones come first, so that one which completes meanwhile is not missed.
Result<void> ServerReader::list_ids() {
  constexpr std::size_t unfinished_max = 500'000;
  if (const auto reached = select("SELECT name FROM sys_service LIMIT 1"); !reached) {
    return fail(Code::failed, reached.error().detail +
                                  "\n--from takes the URL of the admin API, usually on port 9070");
  }
  const std::string ids_where =
      fmt::format("SELECT id FROM sys_invocation WHERE ({}\n) AND status", source_.condition);
  if (const auto valid = select(ids_where + " <> 'completed' LIMIT 0"); !valid) {
    return fail(Code::invalid, "--where: " + valid.error().detail);
  }
  TRY(unfinished, select(fmt::format("{} <> 'completed' LIMIT {}", ids_where, unfinished_max + 1)));
  if (unfinished.size() > unfinished_max) {
    return fail(Code::invalid,
                "more than 500,000 invocations are unfinished; choose some with --where");
  }
  TRY(completed, select(fmt::format("{} = 'completed' ORDER BY completed_at DESC LIMIT {}",
                                    ids_where, source_.completed_max)));
  std::set<wire::InvocationId> ids;
  for (const json* rows : {&unfinished, &completed}) {
    for (const json& row : *rows) {
      TRY(id, wire::InvocationId::from_text(row.at("id").get<std::string>()));
      ids.insert(id);
    }
  }
  for (const wire::InvocationId& id : ids) ids_.push_back(id.text());
  return {};
}

Result<void> ServerReader::list_deployments() {
  TRY(deployments, select("SELECT id, services FROM sys_deployment"));
  for (const json& row : deployments) services_[row.at("id")] = row.value("services", json());
  TRY(services, select("SELECT name, deployment_id FROM sys_service"));
  for (const json& row : services) deployments_[row.at("name")] = row.at("deployment_id");
  return {};
}

// An invocation that has not started goes to the latest deployment of its service.
void ServerReader::add_deployment_services(json& invocation) const {
  const auto latest = deployments_.find(invocation.at("target_service_name"));
  const json pinned = invocation.value("pinned_deployment_id", json());
  const auto services = services_.find(pinned.is_string()             ? pinned.get<std::string>()
                                       : latest != deployments_.end() ? latest->second
                                                                      : "");
  if (services != services_.end()) invocation["deployment_services"] = services->second;
}

// The message of the latest failed attempt, by invocation.
Result<std::map<std::string, std::string>> ServerReader::last_failures(const std::string& among) {
  TRY(events,
      select("SELECT id, event_json FROM sys_journal_events" + among + " ORDER BY appended_at"));
  std::map<std::string, std::string> messages;
  for (const json& row : events) {
    const json event = wire::json_from_text<json>(row.value("event_json", "")).value_or(json());
    const json& failure = event.contains("last_failure") ? event["last_failure"] : event;
    if (failure.contains("error_message")) messages[row.at("id")] = failure["error_message"];
  }
  return messages;
}

Result<void> ServerReader::read_batch(std::span<const std::string> ids) {
  const std::string among = fmt::format(" WHERE id IN ('{}')", fmt::join(ids, "', '"));
  Result<json> rows = select("SELECT id, index, entry_type, raw FROM sys_journal" + among);
  if (!rows && rows.error().code == Code::full) {
    if (ids.size() == 1) {
      return fail(Code::failed, "the journal of " + ids.front() +
                                    " is too large for a query; leave it out with --where");
    }
    TRY_VOID(read_batch(ids.first(ids.size() / 2)));
    return read_batch(ids.subspan(ids.size() / 2));
  }
  if (!rows) return std::unexpected(rows.error());
  std::map<std::string, std::map<std::size_t, json>> journals;
  for (json& row : *rows) {
    journals[row.at("id")][row.at("index")] = {{"entry_type", row.at("entry_type")},
                                               {"raw", row.value("raw", "")}};
  }
  // Servers and their releases differ in the columns that they have.
  TRY(invocations, select("SELECT * FROM sys_invocation_status" + among));
  TRY(failures, last_failures(among));
  for (json& invocation : invocations) {
    const std::string id = invocation.at("id");
    if (failures.contains(id)) invocation["last_failure"] = failures[id];
    add_deployment_services(invocation);
    json entries = json::array();
    for (auto& [index, entry] : journals[id]) {
      if (index == entries.size()) entries.push_back(std::move(entry));  // A purge may leave a gap.
    }
    TRY_VOID(sink_(journal_document(invocation, std::move(entries)), id, ids_.size()));
  }
  return {};
}

Result<void> ServerReader::read() {
  constexpr std::size_t batch = 100;
  TRY_VOID(list_ids());
  TRY_VOID(list_deployments());
  for (std::size_t at = 0; at < ids_.size(); at += batch) {
    TRY_VOID(read_batch(std::span(ids_).subspan(at, std::min(batch, ids_.size() - at))));
  }
  return {};
}

Result<json> read_document(const std::string& path) {
  constexpr std::uintmax_t bytes_max = 256u << 20;
  std::error_code error;
  if (std::filesystem::file_size(path, error) > bytes_max) {
    return fail(Code::invalid, error ? error.message() : "it is larger than 256 MiB");
  }
  TRY(bytes, trace::read_file(path));
  TRY(text, text_of_file(std::move(bytes)));
  return wire::json_from_text<json>(text);
}

}  // namespace

Result<void> read_from_server(const ServerSource& source, const JournalSink& sink) {
  try {
    return ServerReader(source, sink).read();
  } catch (const json::exception& error) {
    return fail(Code::failed,
                fmt::format("{} returned a malformed row: {}", source.admin.url(), error.what()));
  }
}

Result<void> read_from_files(const std::string& path, const JournalSink& sink) {
  std::set<std::string> files;
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    for (std::filesystem::recursive_directory_iterator each(path, error), end; each != end;
         each.increment(error)) {
      const bool is_hidden = each->path().filename().string().starts_with('.');
      if (each->path().extension() == ".json" && !is_hidden) files.insert(each->path());
    }
  } else {
    files.insert(path);
  }
  if (error) return fail(Code::invalid, fmt::format("cannot read {}: {}", path, error.message()));
  for (const std::string& file : files) {
    const Result<json> document = read_document(file);
    if (!document)
      return fail(Code::invalid, fmt::format("cannot read {}: {}", file, document.error().detail));
    TRY_VOID(sink(*document, file, files.size()));
  }
  return {};
}

}  // namespace perdure::sim::upgrade_check
