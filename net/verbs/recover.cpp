// perdure cluster recover
#include "net/verbs/recover.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "engine/backup/seed.h"
#include "net/disk/scratch.h"
#include "net/objects/open.h"
#include "net/parts.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"
#include "net/verbs/verbs.h"
#include "net/world.h"

namespace perdure::net {
namespace {

// A surviving data directory, locked and opened without writing to it.
struct SurvivingDirectory {
  FolderLock lock;
  std::unique_ptr<ScratchDisk> disk;
  std::unique_ptr<tools::LogDirectory> logs;
};

Result<SurvivingDirectory> open_survivor(const std::string& path, io::World& world) {
  TRY(lock, FolderLock::look(path));
  auto disk = std::make_unique<ScratchDisk>(path);
  TRY(logs, tools::LogDirectory::open(*disk, world.fibers, world.trace));
  return SurvivingDirectory{
      .lock = std::move(lock), .disk = std::move(disk), .logs = std::move(logs)};
}

Result<tools::Recovered> recover_into(Process& process, io::World& world,
                                      const RecoverArguments& arguments,
                                      std::vector<SurvivingDirectory>& directories) {
  tools::RecoverOptions options{.best_effort = arguments.best_effort};
  options.progress = [](std::size_t done, std::size_t all) {
    std::fprintf(stderr, "replayed %zu of %zu partitions\n", done, all);
  };
  for (const std::string& path : arguments.from) {
    Result<SurvivingDirectory> opened = open_survivor(path, world);
    if (!opened) return fail(opened.error().code, path + ": " + opened.error().detail);
    directories.push_back(std::move(*opened));
    options.survivors.push_back(
        {.disk = *directories.back().disk, .logs = *directories.back().logs});
  }
  if (arguments.backup.empty()) return tools::recover(world, options);
  TRY(bucket, open_bucket(arguments.backup, process.bucket_parts(0)));
  options.bucket = bucket.get();
  return tools::recover(world, options);
}

int run_recover(const RecoverArguments& arguments) {
  std::error_code absent;
  if (std::filesystem::exists(std::filesystem::path(arguments.data_dir) / wal::marker_path,
                              absent)) {
    return complain(
        "--data-dir '" + arguments.data_dir + "' already belongs to a node; name a new directory",
        data_trouble);
  }
  Parts parts;
  auto process = Process::make(
      {.shards = 1, .data_dir = arguments.data_dir, .log = {.level = io::Level::warn}},
      parts.factories());
  if (!process) return complain(process.error().detail, data_trouble);
  Result<tools::Recovered> recovered;
  (*process)->on_shard(0,
                       [&](io::World&) { recovered = recover_directories(**process, arguments); });
  (*process)->stop();
  if (!recovered) return complain(recovered.error().detail, data_trouble);
  std::fputs(tools::report_of(*recovered, arguments.data_dir).c_str(), stdout);
  return 0;
}

}  // namespace

Result<tools::Recovered> recover_directories(Process& process, const RecoverArguments& arguments) {
  io::World& world = process.worlds().front();
  TRY_VOID(backup::discard_restore(world));
  std::vector<SurvivingDirectory> directories;
  Result<tools::Recovered> recovered = recover_into(process, world, arguments, directories);
  for (const SurvivingDirectory& directory : directories) directory.logs->close();
  return recovered;
}

void add_recover(CLI::App& cluster, const Chosen& chosen) {
  CLI::App* const command = cluster.add_subcommand(
      "recover",
      "Build a new cluster from the surviving disks after the metadata majority is lost.");
  set_help(
      command,
      "Stop the surviving nodes, and make their data directories available on one machine. The "
      "command only reads them. It writes the data directory of a new cluster's first node, and "
      "prints what was lost.",
      {"perdure cluster recover --from /mnt/n3 --data-dir /var/lib/perdure-new",
       "perdure cluster recover --from /mnt/n3 --backup s3://backups/orders --data-dir new"});
  const auto arguments = std::make_shared<RecoverArguments>();
  command->add_option("--from", arguments->from, "A surviving data directory. Repeat it for each.")
      ->type_name("DIR")
      ->required();
  command->add_option("--data-dir", arguments->data_dir, "The new data directory.")
      ->type_name("DIR")
      ->required();
  command
      ->add_option("--backup", arguments->backup,
                   "The cluster's --snapshot-destination, which supplies what the survivors lack.")
      ->type_name("URL");
  command->add_flag("--best-effort", arguments->best_effort,
                    "Go on even if nothing is left of some partitions, or if they cannot be made "
                    "consistent. Calls between them may then be lost or repeated.");
  command->callback([=] { chosen([=] { return run_recover(*arguments); }); });
}

}  // namespace perdure::net
