#include "net/verbs/export_sources.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "engine/backup/restore.h"
#include "engine/base/number.h"
#include "engine/migration/item_json.h"
#include "engine/migration/migration.h"
#include "engine/s3/round_trip.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/values.h"
#include "net/migration/restate_export.h"
#include "net/verbs/recover.h"

namespace perdure::net {
namespace {

bool is_data_directory(const std::string& path) {
  std::error_code absent;
  return std::filesystem::exists(std::filesystem::path(path) / wal::marker_path, absent);
}

// A URL, or HOST:PORT.
bool is_server(const std::string& from) {
  const std::string text = wire::keyword_of(from);
  if (text.starts_with("http://") || text.starts_with("https://")) return true;
  const std::string host = text.substr(0, text.find('/'));
  return host.contains(':') && number_in(host.substr(host.rfind(':') + 1)).has_value();
}

Result<s3::Endpoint> server_endpoint(const std::string& url, std::string_view flag) {
  return s3::parse_endpoint(
      (url.contains("://") ? "" : "http://") + std::string(wire::bare_value(url)), flag);
}

Result<void> read_perdure_server(const migration::ServerClient& admin, const LineSink& sink) {
  std::string kind;
  Result<void> read = admin.each_line("/export", [&](std::string_view line) -> Result<void> {
    kind = migration::kind_of_line(line);
    if (kind != "not_at_rest" && kind != "error") return sink(line);
    const std::string why =
        s3::printable(serverless::text_member(serverless::parse_object(line), kind.c_str()));
    return fail(kind == "error" ? Code::failed : Code::conflict, why);
  });
  if (!read && read.error().code == Code::not_found && kind.empty())
    return fail(Code::invalid,
                "this server's release cannot export; upgrade it, or export its backup or its data "
                "directory");
  return !read || kind == "end" ? read : fail(Code::failed, "the server's response is truncated");
}

Result<void> read_server(io::World& world, const ExportSource& source, const LineSink& lines,
                         const migration::Sink& items) {
  TRY(endpoint, server_endpoint(source.from.front(), "--from"));
  const char* const token = std::getenv("RESTATE_AUTH_TOKEN");
  const migration::ServerClient admin{world, endpoint,
                                      std::string(wire::bare_value(token != nullptr ? token : ""))};
  const Result<nlohmann::json> about = admin.get_json("/version");
  if (!about)
    return fail(about.error().code,
                about.error().detail + "; --from takes the admin API, usually on port 9070");
  // Only Perdure has this route.
  const Result<std::string> session = admin.get("/console/session");
  if (!session && session.error().code == Code::failed) return std::unexpected(session.error());
  if (session && session->starts_with(R"({"tokens":)")) {
    if (!source.ingress.empty())
      return fail(Code::invalid, "--ingress applies only to Restate, and this is a Perdure server");
    return read_perdure_server(admin, lines);
  }

  migration::RestateSource restate{.admin = admin, .is_dry_run = source.is_dry_run};
  const std::string url =
      source.ingress.empty() ? serverless::text_member(*about, "ingress_endpoint") : source.ingress;
  if (url.contains("http") || (!source.ingress.empty() && wire::keyword_of(url) != "none")) {
    TRY(ingress, server_endpoint(url, "--ingress"));
    const bool is_trusted = !source.ingress.empty() || (ingress.host() == endpoint.host() &&
                                                        ingress.scheme == endpoint.scheme);
    restate.ingress.emplace(migration::ServerClient{world, ingress, is_trusted ? admin.token : ""});
  }
  return migration::export_restate(restate, items);
}

Result<tools::Recovered> restore_directories(Process& process, const ExportSource& source) {
  Result<tools::Recovered> recovered = recover_directories(process, {.from = source.from});
  // The advice after the semicolon names flags of `perdure cluster recover`.
  const std::string why =
      recovered ? "acknowledged records may be missing from these directories"
                : recovered.error().detail.substr(0, recovered.error().detail.find(';'));
  const auto is_complete = [](const tools::RecoveredPartition& each) {
    return each.outcome == tools::RecoveredPartition::Outcome::complete;
  };
  if (recovered && std::ranges::all_of(recovered->partitions, is_complete)) return recovered;
  return fail(Code::invalid, why + "; stop the cluster, and give --from once for each node");
}

Result<void> read_directories(Process& process, const ExportSource& source,
                              const migration::Sink& items) {
  TRY(recovered, restore_directories(process, source));
  return migration::export_restored(
      process.worlds().front(), [&](migration::Item item) -> Result<void> {
        if (std::holds_alternative<migration::End>(item)) {
          for (const auto& [id, why] : recovered.unfinished_jobs)
            TRY_VOID(items(migration::Omission{.id = id, .why = why}));
        }
        return items(std::move(item));
      });
}

Result<void> restore_backup(Process& process, const ExportSource& source) {
  TRY(url, canonical_export_url(source.from.front()));
  const backup::Options options{.restore_from = url,
                                .restore_to = source.point,
                                .open = [&process](const io::World&, std::string_view from) {
                                  return open_bucket(from, process.bucket_parts(0));
                                }};
  return backup::restore(process.worlds().front(), options, /*cluster_name=*/"",
                         wire::features_known);
}

}  // namespace

Result<void> check_export_source(const ExportSource& source) {
  const std::string& first = source.from.front();
  if (source.from.size() > 1 && !std::ranges::all_of(source.from, is_data_directory))
    return fail(Code::invalid,
                "--from can be repeated only with the data directories of one cluster");
  if (!source.point.empty() && (is_server(first) || is_data_directory(first)))
    return fail(Code::invalid, "--point needs a backup's URL in --from");
  if (!source.ingress.empty() && !is_server(first))
    return fail(Code::invalid, "--ingress needs a server's URL in --from");
  if (is_server(first)) TRY_VOID(server_endpoint(first, "--from"));
  return {};
}

Result<void> read_export_source(Process& process, const ExportSource& source,
                                const LineSink& sink) {
  io::World& world = process.worlds().front();
  std::string line;
  const migration::Sink items = [&](const migration::Item& item) {
    line.clear();
    migration::append_line(line, item);
    return sink(line);
  };
  if (is_server(source.from.front())) return read_server(world, source, sink, items);
  if (is_data_directory(source.from.front())) return read_directories(process, source, items);
  TRY_VOID(restore_backup(process, source));
  return migration::export_restored(world, items);
}

}  // namespace perdure::net
