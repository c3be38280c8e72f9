// perdure backup create | status, which ask a running cluster, and the subcommand `backup` itself.
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <string>

#include "engine/wire/json.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"
#include "net/verbs/backup.h"
#include "net/verbs/cluster.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using BackupJson = nlohmann::json;

struct CreateArguments {
  bool snapshot = false, full = false;
  std::string timeout = "30s";
};

std::expected<BackupJson, int> ask_backup_route(const ToldOfCluster& told, const char* method,
                                                std::string body) {
  const auto answer = ask({.node = told.node,
                           .tls = told.tls,
                           .request = {.method = method, .target = "/cluster/backup"},
                           .body = std::move(body),
                           .secret_file = told.secret_file,
                           .within = std::chrono::seconds(30)});
  if (!answer) return std::unexpected(answer.error());
  Result<BackupJson> status = wire::json_from_text<BackupJson>(answer->body);
  if (status && status->is_object()) return *std::move(status);
  return std::unexpected(complain(told.node + ": " + reason(*answer), refused));
}

std::string member_text(const BackupJson& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::string progress_of(const BackupJson& status) {
  if (const std::string error = member_text(status, "error"); !error.empty()) return error;
  if (const auto left = status.value("snapshots_left", std::uint64_t{0}); left > 0) {
    return std::to_string(left) + " snapshots to upload, with " +
           size_text(status.value("snapshot_bytes_left", std::uint64_t{0})) +
           " left of those in progress";
  }
  return member_text(status, "waiting_for");
}

int create_point(const ToldOfCluster& told, const CreateArguments& arguments) {
  const auto timeout = wire::duration_value(arguments.timeout);
  if (!timeout) return complain("--timeout: " + timeout.error().detail, 64);
  std::random_device random;
  const BackupJson request = {{"request", std::uint64_t{random()} << 32 | random() | 1},
                              {"snapshot", arguments.snapshot},
                              {"full", arguments.full}};
  auto last_progress = std::chrono::steady_clock::now();
  for (std::string shown;;) {
    const auto status = ask_backup_route(told, "POST", request.dump());
    if (!status) return status.error();
    if (const std::string name = member_text(*status, "created"); !name.empty()) {
      std::puts((told.json ? BackupJson{{"point", name}}.dump() : "created restore point " + name)
                    .c_str());
      return 0;
    }
    const std::string progress = progress_of(*status);
    if (!progress.empty() && progress != shown)
      std::fprintf(stderr, "waiting: %s\n", progress.c_str());
    shown = progress;
    const auto now = std::chrono::steady_clock::now();
    const bool is_uploading = member_text(*status, "error").empty() &&
                              status->value("snapshot_bytes_left", std::uint64_t{0}) > 0;
    if (is_uploading) last_progress = now;
    if (now - last_progress >= *timeout) {
      return complain("no restore point after " + wire::duration_text(*timeout) +
                          " without progress" + (progress.empty() ? "" : ": " + progress),
                      refused);
    }
  }
}

int show_backup_status(const ToldOfCluster& told) {
  const auto status = ask_backup_route(told, "GET", "");
  if (!status) return status.error();
  std::fputs((told.json ? status->dump() + "\n" : backup_status_text(*status)).c_str(), stdout);
  return member_text(*status, "error").empty() && member_text(*status, "damage").empty() ? 0
                                                                                         : refused;
}

}  // namespace

std::string backup_status_text(const BackupJson& status) {
  const std::string latest = member_text(status, "latest");
  std::string text = latest.empty() ? "backup: no restore point is known\n"
                                    : "backup: restore point " + latest +
                                          " has everything acknowledged before " +
                                          member_text(status, "covered_until") + "\n";
  for (const auto& [member, label] : {std::pair("verified_at", "backup was read back intact at "),
                                      {"damage", "backup is damaged, and is being repaired: "},
                                      {"warning", "backup warning: "},
                                      {"error", "backup error: "},
                                      {"waiting_for", "backup is waiting: "}}) {
    const std::string value = member_text(status, member);
    if (!value.empty()) text += label + value + "\n";
  }
  return text;
}

void add_backup(CLI::App& app, const Chosen& chosen) {
  CLI::App* const backup = app.add_subcommand("backup", "Create, list and verify restore points.");
  set_help(
      backup,
      "A cluster whose nodes have --snapshot-destination backs itself up continuously. To "
      "restore it, start a node with 'perdure serve --restore-from URL'.",
      {"perdure backup create --node 10.0.0.1:5122", "perdure backup list s3://backups/orders"});
  backup->require_subcommand(1);
  const auto told = std::make_shared<ToldOfCluster>();

  const auto arguments = std::make_shared<CreateArguments>();
  CLI::App* const create =
      cluster_verb(backup, "create", "Make a restore point without stopping the cluster.", told);
  set_help(create,
           "The command returns when everything that was acknowledged before it started is in the "
           "bucket, and prints the name of the point.",
           {"perdure backup create --node 10.0.0.1:5122", "perdure backup create --snapshot"});
  create->add_flag("--snapshot", arguments->snapshot,
                   "Also upload a snapshot of every partition, so that a restore replays little.");
  create->add_flag(
      "--full", arguments->full,
      "Like --snapshot, but upload every file again. Use it after damage in the bucket.");
  create
      ->add_option("--timeout", arguments->timeout,
                   "Give up after this long without progress. Default: 30s.")
      ->type_name("DURATION");
  create->callback([=] { chosen([=] { return create_point(*told, *arguments); }); });

  CLI::App* const status =
      cluster_verb(backup, "status", "Show how recent the backup is, and any error.", told);
  set_help(status, "The exit code is 1 if backups are failing, or the newest point is damaged.",
           {"perdure backup status"});
  status->callback([=] { chosen([=] { return show_backup_status(*told); }); });

  add_bucket_commands(*backup, chosen);
}

}  // namespace perdure::net
