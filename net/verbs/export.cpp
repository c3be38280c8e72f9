// perdure export
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>

#include "engine/kafka/properties.h"
#include "engine/migration/item_json.h"
#include "engine/migration/parts.h"
#include "engine/wire/json.h"
#include "net/disk/private_files.h"
#include "net/memory/plan.h"
#include "net/parts.h"
#include "net/verbs/backup.h"
#include "net/verbs/export_sources.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"
#include "net/verbs/verbs.h"

namespace perdure::net {
namespace {

constexpr Duration export_progress_every = std::chrono::seconds(5);
constexpr std::uint64_t export_memory_bytes = std::uint64_t{256} << 20;

struct ExportArguments {
  ExportSource source;
  std::string to;
};

// Counts the lines, and prints each omission.
class ExportReport {
 public:
  Result<void> add(std::string_view line) {
    const std::string kind(migration::kind_of_line(line));
    ++counts_[kind];
    bytes_ += line.size();
    if (kind == "cluster") return note_secrets(line);
    if (kind != "omission") return {};
    TRY(item, migration::item_of_line(line));
    const auto& [id, why] = std::get<migration::Omission>(item);
    std::string text = wire::utf8_text("not carried over: " + id + ": " + why);
    std::ranges::replace_if(text, [](unsigned char c) { return std::iscntrl(c) != 0; }, '?');
    std::puts(text.c_str());
    return {};
  }

  std::string summary() {
    return fmt::format(
        "invocations: {}, state entries: {}, promises: {}, schedules: {}, omissions: {}, size: {}",
        counts_["invocation"], counts_["state"], counts_["promise"], counts_["schedule"],
        counts_["omission"], size_text(bytes_));
  }

  // Names what may be a credential. Empty if there is nothing of that kind.
  std::string secrets() {
    if (counts_["invocation"] + counts_["schedule"] == 0) return secrets_;
    return secrets_ + (secrets_.empty() ? "" : ", and ") +
           "the headers of invocations and schedules";
  }

 private:
  Result<void> note_secrets(std::string_view line) {
    TRY(item, migration::item_of_line(line));
    const wire::Schema& schema = std::get<migration::Cluster>(item).schema;
    const auto has_secret = [](const std::vector<wire::KeyValue>& properties) {
      return std::ranges::any_of(
          properties, [](const auto& each) { return perdure::kafka::is_secret(each.key); });
    };
    if (std::ranges::any_of(schema.kafka_clusters, has_secret, &wire::KafkaCluster::properties) ||
        std::ranges::any_of(schema.subscriptions, has_secret, &wire::Subscription::options))
      secrets_ = "Kafka passwords or keys";
    if (std::ranges::any_of(schema.deployments, [](const wire::Deployment& each) {
          return !each.additional_headers.empty() || each.uri.contains('?');
        }))
      secrets_ +=
          std::string(secrets_.empty() ? "" : ", and ") + "the headers and URIs of deployments";
    return {};
  }

  std::string secrets_;
  std::map<std::string, std::uint64_t> counts_;
  std::uint64_t bytes_ = 0;
};

Result<void> write_export(Process& process, const ExportArguments& arguments,
                          ExportReport& report) {
  if (arguments.source.is_dry_run)
    return read_export_source(process, arguments.source,
                              std::bind_front(&ExportReport::add, &report));
  TRY(bucket, open_export(arguments.to, process.bucket_parts(0)));
  migration::PartWriter writer(*bucket, process.worlds().front().fibers);
  if (const Result<void> begun = writer.begin(); !begun)
    return fail(Code::invalid, arguments.to + ": " + begun.error().detail);
  Result<void> done =
      read_export_source(process, arguments.source, [&](std::string_view line) -> Result<void> {
        TRY_VOID(report.add(line));
        return writer.add(line);
      });
  if (done) return writer.finish();
  writer.abandon();
  return done;
}

int exit_code_of(const Error& error) {
  const bool is_unreachable = error.code == Code::failed || error.code == Code::timed_out ||
                              error.code == Code::retry_later;
  return is_unreachable ? unreachable : refused;
}

int undo_and_report(Process& process, const ExportSource& source) {
  const Result<std::string> done = undo_pause(process, source);
  if (!done) return complain(done.error().detail, exit_code_of(done.error()));
  std::puts(done->c_str());
  return 0;
}

int export_and_report(Process& process, const ExportArguments& arguments) {
  if (!arguments.source.undone_pause_file.empty())
    return undo_and_report(process, arguments.source);
  io::Fibers& fibers = process.worlds().front().fibers;
  ExportReport report;
  io::Group progress(fibers);
  progress.start("export.progress", [&] {
    while (fibers.sleep_until(fibers.now() + export_progress_every))
      std::fprintf(stderr, "reading; so far %s\n", report.summary().c_str());
  });
  const Result<void> done = write_export(process, arguments, report);
  progress.stop();
  const std::string& pause_file = arguments.source.pause_file;
  const std::string still_paused =
      ::access(pause_file.c_str(), F_OK) == 0
          ? ". What '" + pause_file + "' lists stays paused until --undo-pause"
          : "";
  const bool has_moved = !done && done.error().code == Code::conflict;
  if (has_moved && arguments.source.is_dry_run) {
    std::printf(
        "the source is not at rest (%s), so this report is not exact, and an export would be "
        "refused\n",
        done.error().detail.c_str());
  } else if (has_moved) {
    return complain("the source is not at rest: " + done.error().detail +
                        "; stop its clients, and pause it: Restate with --pause, and Perdure by "
                        "restarting a node with --start-paused" +
                        still_paused,
                    refused);
  } else if (!done) {
    return complain(done.error().detail + still_paused, exit_code_of(done.error()));
  }
  if (!report.secrets().empty()) {
    std::fprintf(stderr, "warning: the export %s %s in plain text; protect it like a secret\n",
                 arguments.source.is_dry_run ? "would contain" : "contains",
                 report.secrets().c_str());
  }
  const std::string outcome =
      arguments.source.is_dry_run ? "nothing was written" : "exported to " + arguments.to;
  std::printf("%s; %s\n", outcome.c_str(), report.summary().c_str());
  return 0;
}

int export_with_tables_in(const std::string& folder, const ExportArguments& arguments) {
  Parts parts;
  parts.follow(divide_memory(export_memory_bytes, /*shards=*/1));
  parts.enable_features(wire::features_known);
  const auto process = Process::make(
      {.shards = 1, .data_dir = folder, .log = {.level = io::Level::warn}}, parts.factories());
  if (!process) return complain(process.error().detail, data_trouble);
  int code = 0;
  (*process)->start_on_shard(0, [&] {
    code = export_and_report(**process, arguments);
    (*process)->interrupt();
  });
  if (const int signal = (*process)->wait_for_signal(); signal != 0) {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
    std::_Exit(complain("interrupted; the export is not complete", 128 + signal));
  }
  (*process)->stop();
  return code;
}

int run_export(ExportArguments arguments) {
  constexpr int wrong_usage = 64;
  if (const Result<void> fits = check_export_source(arguments.source); !fits)
    return complain(fits.error().detail, wrong_usage);
  if (!arguments.source.undone_pause_file.empty()) {
    if (!arguments.to.empty() || arguments.source.is_dry_run || !arguments.source.ingress.empty())
      return complain("--undo-pause exports nothing; give it only --from", wrong_usage);
  } else if (!arguments.source.is_dry_run) {
    if (arguments.to.empty())
      return complain("give --to with a folder or a bucket, or --dry-run", wrong_usage);
    const Result<std::string> url = canonical_export_url(arguments.to);
    if (!url) return complain("--to: " + url.error().detail, wrong_usage);
    arguments.to = *url;
  }
  create_private_files();
  const char* const temporary = std::getenv("TMPDIR");
  std::string folder =
      std::string(temporary != nullptr && *temporary != '\0' ? temporary : "/tmp") +
      "/perdure-export-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr)
    return complain("cannot create " + folder + ": " + std::strerror(errno) + "; set TMPDIR",
                    file_trouble);
  const int code = export_with_tables_in(folder, arguments);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return code;
}

}  // namespace

void add_export(CLI::App& app, const Chosen& chosen) {
  CLI::App* const command =
      app.add_subcommand("export", "Write the contents of a Restate or Perdure cluster to files.");
  set_help(command,
           "'perdure serve --import-from' creates a cluster from them. A server must be at rest, "
           "and only --pause and --undo-pause change it. "
           "RESTATE_AUTH_TOKEN gives its bearer token. TMPDIR needs space for a copy of the data.",
           {"perdure export --from http://restate:9070 --dry-run",
            "perdure export --from http://restate:9070 --to orders-export --pause paused.txt",
            "perdure export --from s3://backups/orders --to s3://backups/orders-export"});
  const auto arguments = std::make_shared<ExportArguments>();
  ExportSource& source = arguments->source;
  command
      ->add_option(
          "--from", source.from,
          "A server's admin URL, a backup's URL, or the data directory of each stopped node.")
      ->type_name("SOURCE")
      ->required();
  command->add_option("--to", arguments->to, "The folder or bucket for the export.")
      ->type_name("DIR");
  command->add_flag("--dry-run", source.is_dry_run,
                    "Write nothing, and list what cannot be carried over or is at risk.");
  command
      ->add_option("--pause", source.pause_file,
                   "First bring Restate to rest, and list in this file what that pauses. The "
                   "export has none of these pauses.")
      ->type_name("FILE");
  command
      ->add_option(
          "--undo-pause", source.undone_pause_file,
          "Instead of exporting, resume what --pause has listed in this file, and delete it.")
      ->type_name("FILE");
  command
      ->add_option("--point", source.point, "The restore point of a backup. Default: the latest.")
      ->type_name("POINT");
  command
      ->add_option("--ingress", source.ingress,
                   "Restate's ingress, for results whose journals are gone, or 'none'. Default: "
                   "the one that Restate advertises.")
      ->type_name("URL");
  command->callback([=] { chosen([=] { return run_export(*arguments); }); });
}

}  // namespace perdure::net
