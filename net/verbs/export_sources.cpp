#include "net/verbs/export_sources.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>

#include "engine/backup/restore.h"
#include "engine/base/number.h"
#include "engine/migration/item_json.h"
#include "engine/migration/migration.h"
#include "engine/s3/round_trip.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/values.h"
#include "net/config/environment.h"
#include "net/migration/restate_export.h"
#include "net/verbs/pause_file.h"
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

struct SourceServer {
  migration::ServerClient admin;
  nlohmann::json about;
  bool is_perdure = false;
};

Result<SourceServer> find_server(io::World& world, const ExportSource& source) {
  TRY(endpoint, server_endpoint(source.from.front(), "--from"));
  migration::ServerClient admin{world, endpoint, environment_value("RESTATE_AUTH_TOKEN")};
  admin.retries = admin.ask("GET", "/health", [](const auto&) { return true; }).has_value();
  Result<nlohmann::json> about = admin.get_json("/version");
  if (!about)
    return fail(about.error().code,
                about.error().detail + "; --from takes the admin API, usually on port 9070");
  // Only Perdure has this route.
  const Result<std::string> session = admin.get("/console/session");
  if (!session && session.error().code == Code::failed) return std::unexpected(session.error());
  return SourceServer{.admin = admin,
                      .about = *std::move(about),
                      .is_perdure = session && session->starts_with(R"({"tokens":)")};
}

// An earlier export may have paused some already.
Result<migration::OwnPauses> own_pauses(const std::string& path) {
  if (path.empty()) return migration::OwnPauses();
  Result<std::set<std::string>> earlier = read_pause_file(path);
  if (!earlier && earlier.error().code != Code::not_found) return std::unexpected(earlier.error());
  TRY_VOID(append_to_pause_file(path, {}));
  return migration::OwnPauses{.ids = std::move(earlier).value_or(std::set<std::string>()),
                              .record = std::bind_front(append_to_pause_file, path)};
}

Result<void> read_server(io::World& world, const ExportSource& source, const LineSink& lines,
                         const migration::Sink& items) {
  TRY(server, find_server(world, source));
  const migration::ServerClient& admin = server.admin;
  if (server.is_perdure) {
    if (!source.ingress.empty())
      return fail(Code::invalid, "--ingress applies only to Restate, and this is a Perdure server");
    if (!source.pause_file.empty())
      return fail(Code::invalid,
                  "--pause applies only to Restate; to pause Perdure, restart one of its nodes "
                  "with --start-paused");
    return read_perdure_server(admin, lines);
  }

  TRY(pauses, own_pauses(source.pause_file));
  migration::RestateSource restate{
      .admin = admin, .is_dry_run = source.is_dry_run, .pauses = &pauses};
  if (source.is_dry_run) {
    restate.warn = [](const std::string& risk) { std::printf("at risk: %s\n", risk.c_str()); };
  }
  const std::string url = source.ingress.empty()
                              ? serverless::text_member(server.about, "ingress_endpoint")
                              : source.ingress;
  if (url.contains("http") || (!source.ingress.empty() && wire::keyword_of(url) != "none")) {
    TRY(ingress, server_endpoint(url, "--ingress"));
    const bool is_trusted = !source.ingress.empty() || (ingress.host() == admin.endpoint.host() &&
                                                        ingress.scheme == admin.endpoint.scheme);
    restate.ingress.emplace(
        migration::ServerClient{world, ingress, is_trusted ? admin.token : "", /*retries=*/true});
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
  const bool pauses = !source.pause_file.empty(), undoes = !source.undone_pause_file.empty();
  if ((pauses || undoes) && !is_server(first))
    return fail(Code::invalid, "--pause and --undo-pause need a server's admin URL in --from");
  if (pauses && (source.is_dry_run || undoes))
    return fail(Code::invalid, "--pause changes the source; leave out --dry-run and --undo-pause");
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
  std::cerr << "note: if the cluster of this backup still runs, import with --start-paused; "
               "otherwise both run its unfinished invocations\n";
  return migration::export_restored(world, items);
}

Result<std::string> undo_pause(Process& process, const ExportSource& source) {
  const std::string& path = source.undone_pause_file;
  TRY(ids, read_pause_file(path));
  TRY(server, find_server(process.worlds().front(), source));
  if (server.is_perdure)
    return "nothing to undo: an import has none of these pauses; run 'perdure cluster resume' to "
           "start its work";
  TRY_VOID(migration::resume_restate(server.admin, ids));
  std::error_code failed;
  std::filesystem::remove(path, failed);
  return "resumed " + std::to_string(ids.size()) + " queues and invocations" +
         (failed ? "; delete '" + path + "' before the next export" : "");
}

}  // namespace perdure::net
