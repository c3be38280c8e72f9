#include "net/runner/runner.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <optional>
#include <utility>
#include <variant>

#include "net/disk/disk.h"
#include "net/loop/loop.h"
#include "net/loop/offload.h"
#include "net/random/random.h"
#include "net/runner/overflow_report.h"
#include "net/sockets/names.h"
#include "net/sockets/sockets.h"

namespace perdure::runner {
namespace {

constexpr std::size_t threads_per_pool = 4;

class AbsentDisk final : public io::Disk {
 public:
  Result<std::unique_ptr<io::File>> open(std::string_view, io::Open) override { return absent(); }
  Result<void> rename(std::string_view, std::string_view) override { return absent(); }
  Result<void> remove(std::string_view) override { return absent(); }
  Result<void> make_folder(std::string_view) override { return absent(); }
  Result<void> remove_folder(std::string_view) override { return absent(); }
  Result<void> sync_folder(std::string_view) override { return absent(); }
  Result<std::vector<std::string>> list(std::string_view) override { return absent(); }
  Result<std::uint64_t> bytes_free() override { return absent(); }

 private:
  static std::unexpected<Error> absent() {
    return fail(Code::invalid, "this process has no disk; set runner::Options::data_dir");
  }
};

class StandardErrorTrace final : public io::Trace {
 public:
  StandardErrorTrace(const io::Clock& clock, io::Level level) : clock_(clock), level_(level) {}

  bool wants(io::Level level) const override { return level >= level_; }
  void count(std::string_view /*name*/, std::uint64_t /*by*/) override {}
  void event(io::Level level, std::string_view name,
             std::initializer_list<io::Field> fields) override {
    if (!wants(level)) return;
    constexpr std::array level_names = {"DEBUG", "INFO", "WARN", "ERROR"};
    const std::int64_t ms = clock_.wall().time_since_epoch().count();
    std::string line = fmt::format("{:%FT%T}.{:03}Z {:5} {}", fmt::gmtime(ms / 1000), ms % 1000,
                                   level_names.at(static_cast<std::size_t>(level)), name);
    for (const io::Field& field : fields) {
      // Text is quoted and escaped, so that it cannot forge a line.
      const auto* const text = std::get_if<std::string_view>(&field.value);
      line += text != nullptr
                  ? fmt::format(" {}={:?}", field.name, *text)
                  : fmt::format(" {}={}", field.name, std::get<std::uint64_t>(field.value));
    }
    line += '\n';
    std::fwrite(line.data(), 1, line.size(), stderr);
  }

 private:
  const io::Clock& clock_;
  const io::Level level_;
};

}  // namespace

Result<void> run(const Options& options, const io::Main& main) {
  if (!host::is_valid_stack_size(options.stack_bytes)) {
    return fail(Code::invalid, fmt::format("stack_bytes is {}, but must be from 64 KiB to 64 MiB",
                                           options.stack_bytes));
  }
  std::optional<net::FolderLock> lock;
  if (!options.data_dir.empty()) {
    TRY(taken, net::FolderLock::take(options.data_dir));
    lock.emplace(std::move(taken));
  }
  std::signal(SIGPIPE, SIG_IGN);

  net::Loop loop;
  loop.scheduler.stacks().set_stack_bytes(options.stack_bytes);
  const OverflowReport overflow_report(loop.scheduler);
  // Separate pools keep a sync from waiting behind a slow name lookup or deletion.
  net::Pool sync_pool("sync", threads_per_pool);
  net::Pool file_pool("files", threads_per_pool);
  net::Pool name_pool("names", threads_per_pool);
  net::Offload syncs(loop, sync_pool);
  net::Offload files(loop, file_pool);
  net::Offload lookups(loop, name_pool);
  net::FolderDisk folder(options.data_dir, syncs, files);
  AbsentDisk absent;
  net::SystemNames names(lookups);
  net::KernelRandom random;
  net::Ports ports;
  net::SocketStreams streams(loop, names, ports);
  StandardErrorTrace trace(loop.clock, options.log_level);
  io::Process process = {.clock = loop.clock,
                         .disk = lock ? static_cast<io::Disk&>(folder) : absent,
                         .fibers = loop.scheduler,
                         .names = names,
                         .random = random,
                         .streams = streams,
                         .trace = trace};
  loop.scheduler.spawn_root("main", [&] {
    main(process);
    loop.stop();
  });
  loop.run();
  for (net::Pool* pool : {&sync_pool, &file_pool, &name_pool}) pool->stop();
  loop.scheduler.kill_all();
  return {};
}

}  // namespace perdure::runner
