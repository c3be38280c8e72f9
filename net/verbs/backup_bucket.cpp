// perdure backup list | verify, which need only the bucket.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "engine/backup/histories.h"
#include "engine/backup/verify.h"
#include "engine/backup/window.h"
#include "engine/wire/time_text.h"
#include "net/config/environment.h"
#include "net/objects/open.h"
#include "net/verbs/backup.h"
#include "net/verbs/help.h"
#include "net/verbs/table.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using BucketJson = nlohmann::ordered_json;
using Histories = std::vector<backup::History>;

constexpr Duration bucket_command_timeout = std::chrono::seconds(10);
constexpr Duration verify_progress_every = std::chrono::seconds(2);

struct BucketArguments {
  std::string url, point;
  bool json = false;
};

// Of the snapshots that a restore of `point` downloads.
std::uint64_t snapshot_bytes_of(const backup::Catalog& catalog, const backup::Point& point) {
  std::uint64_t bytes = 0;
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const auto usable = backup::snapshots_for(catalog, point, PartitionId(p));
    if (!usable.empty()) bytes += usable.front().bytes;
  }
  return bytes;
}

void print_json(const BucketJson& value) {
  std::puts(value.dump(-1, ' ', false, BucketJson::error_handler_t::replace).c_str());
}

Result<int> list_points(const BucketArguments& arguments, backup::Repository& repository,
                        const Histories& histories) {
  Table table({"POINT", "KIND", "TIME", "CLUSTER", "PARTITIONS", "SNAPSHOTS"});
  BucketJson points = BucketJson::array(), windows = BucketJson::array();
  int code = 0;
  for (const backup::History& history : histories) {
    if (history.damage) code = complain(history.damage->detail, refused);
    if (!history.catalog) continue;
    const backup::Catalog& catalog = *history.catalog;
    TRY(start,
        history.damage ? std::optional<WallTime>() : backup::window_start(repository, catalog));
    if (start)
      windows.push_back({{"fingerprint", backup::hex_id(catalog.cluster)},
                         {"from", wire::instant_text(*start, 3, "Z")}});
    for (const backup::Point& point : backup::points_of(catalog)) {
      const std::string name = backup::point_name(catalog.cluster, point.number);
      const std::string kind(backup::name_of(point.kind));
      const std::string time = wire::instant_text(point.at, 3, "Z");
      const std::uint64_t bytes = snapshot_bytes_of(catalog, point);
      table.add({name, kind, time, catalog.cluster_name, std::to_string(catalog.partitions()),
                 size_text(bytes)});
      points.push_back({{"point", name},
                        {"kind", kind},
                        {"time", time},
                        {"cluster", catalog.cluster_name},
                        {"partitions", catalog.partitions()},
                        {"snapshot_bytes", bytes}});
    }
  }
  if (arguments.json) {
    print_json({{"points", std::move(points)}, {"windows", std::move(windows)}});
  } else {
    std::fputs(table.text().c_str(), stdout);
    std::fflush(stdout);
    for (const BucketJson& window : windows) {
      std::fprintf(stderr, "%s can also be restored to any time from %s on\n",
                   window.value("fingerprint", "").c_str(), window.value("from", "").c_str());
    }
  }
  return code;
}

struct VerifyReport {
  BucketJson points = BucketJson::array();
  std::vector<std::string> problems;
  std::uint64_t bytes = 0;
};

Result<void> verify_into(VerifyReport& report, backup::Repository& repository,
                         const backup::Catalog& catalog, const std::vector<backup::Point>& points) {
  Instant next_report = repository.fibers().now() + verify_progress_every;
  const auto progress = [&](std::size_t done, std::uint64_t bytes) {
    if (repository.fibers().now() < next_report) return;
    next_report = repository.fibers().now() + verify_progress_every;
    std::fprintf(stderr, "verified %zu of %zu partitions, %s\n", done, catalog.partitions(),
                 size_text(bytes).c_str());
  };
  TRY(found, backup::verify(repository, catalog, points, progress));
  for (std::size_t i = 0; i < points.size(); ++i) {
    report.points.push_back({{"point", backup::point_name(catalog.cluster, points[i].number)},
                             {"restorable", static_cast<bool>(found.restorable[i])}});
  }
  report.problems.insert(report.problems.end(), found.problems.begin(), found.problems.end());
  report.bytes += found.bytes;
  return {};
}

Result<int> verify_points(const BucketArguments& arguments, backup::Repository& repository,
                          const Histories& histories) {
  VerifyReport report;
  if (!arguments.point.empty()) {
    TRY(choice, backup::choose_point_or_time(repository, histories, arguments.point,
                                             std::chrono::time_point_cast<WallTime::duration>(
                                                 std::chrono::system_clock::now())));
    TRY_VOID(verify_into(report, repository, choice.catalog, {choice.point}));
  }
  for (const backup::History& history : arguments.point.empty() ? histories : Histories()) {
    if (history.damage) report.problems.push_back(history.damage->detail);
    if (!history.catalog) continue;
    TRY_VOID(
        verify_into(report, repository, *history.catalog, backup::points_of(*history.catalog)));
  }
  if (report.points.empty()) report.problems.emplace_back("there is no restore point");
  const int code = report.problems.empty() ? 0 : refused;
  if (arguments.json) {
    print_json({{"points", report.points}, {"problems", report.problems}, {"bytes", report.bytes}});
    return code;
  }
  for (const std::string& problem : report.problems) std::printf("damaged: %s\n", problem.c_str());
  for (const BucketJson& point : report.points) {
    std::printf("%s %s\n", point.at("point").get<std::string>().c_str(),
                point.at("restorable") == true ? "can be restored" : "CANNOT be restored");
  }
  std::printf("read %s; problems: %zu\n", size_text(report.bytes).c_str(), report.problems.size());
  return code;
}

int run_on_bucket(BucketArguments arguments, bool verifies) {
  if (arguments.url.empty()) arguments.url = environment_value("PERDURE_SNAPSHOT_DESTINATION");
  if (arguments.url.empty()) {
    return complain("name the bucket, such as s3://backups/orders or file:///var/backups", 64);
  }
  const Result<std::string> url = canonical_bucket_url(arguments.url);
  if (!url) return complain(url.error().detail, 64);
  int code = 0;
  const Result<void> done =
      with_bucket(*url, [&](io::Objects& bucket, const BucketParts& parts) -> Result<void> {
        backup::Repository repository(bucket, parts.fibers, bucket_command_timeout);
        TRY(histories, backup::load_histories(repository));
        TRY(outcome, verifies ? verify_points(arguments, repository, histories)
                              : list_points(arguments, repository, histories));
        code = outcome;
        return {};
      });
  if (done) return code;
  const bool is_unreachable =
      done.error().code == Code::failed || done.error().code == Code::timed_out;
  return complain(*url + ": " + done.error().detail, is_unreachable ? unreachable : refused);
}

}  // namespace

std::string size_text(std::uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + " B";
  auto size = static_cast<double>(bytes) / 1024;
  std::string_view units = "KMGTPE";
  while (size >= 1024) {
    size /= 1024;
    units.remove_prefix(1);
  }
  return fmt::format("{:.1f} {}iB", size, units.front());
}

void add_bucket_commands(CLI::App& backup, const Chosen& chosen) {
  const auto arguments = std::make_shared<BucketArguments>();
  CLI::App* const list = backup.add_subcommand("list", "List the restore points in a bucket.");
  set_help(
      list,
      "A point has everything that was acknowledged before its TIME. The 'continuous' point is "
      "replaced every few seconds. SNAPSHOTS is the size of what a restore downloads before it "
      "replays the log.",
      {"perdure backup list s3://backups/orders"});
  CLI::App* const verify =
      backup.add_subcommand("verify", "Read a backup and check every checksum.");
  set_help(verify, "The exit code is 1 if any object is damaged or missing.",
           {"perdure backup verify s3://backups/orders",
            "perdure backup verify file:///var/backups/orders --point latest"});
  verify
      ->add_option("--point", arguments->point,
                   "Verify only this restore point, or 'latest'. Default: all of them.")
      ->type_name("POINT");
  for (CLI::App* const command : {list, verify}) {
    command
        ->add_option("URL,--snapshot-destination", arguments->url,
                     "The cluster's --snapshot-destination. Default: PERDURE_SNAPSHOT_DESTINATION.")
        ->type_name("URL");
    command->add_flag("--json", arguments->json, "Print JSON instead of text.");
    const bool verifies = command == verify;
    command->callback([=] { chosen([=] { return run_on_bucket(*arguments, verifies); }); });
  }
}

}  // namespace perdure::net
