#include "engine/reshard/reshard.h"

#include <charconv>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/match.h"
#include "engine/wal/storage_marker.h"

namespace perdure::reshard {
namespace {

constexpr std::string_view log_folder = "wal";

// Ignores the names that no stream has, such as "lost+found" and "01".
Result<std::vector<std::uint32_t>> list_streams(io::Disk& disk) {
  std::vector<std::uint32_t> numbers;
  const Result<std::vector<std::string>> names = disk.list(log_folder);
  if (!names && names.error().code == Code::not_found) return numbers;
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    std::uint32_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (name == std::to_string(number)) numbers.push_back(number);
  }
  return numbers;
}

class Procedure {
 public:
  Procedure(const Parts& parts, const Change::Options& options)
      : parts_(parts), wanted_(options.wanted), change_(options) {}

  Result<Streams> run() {
    Step step = Inspect{};
    while (true) {
      if (const auto* refuse = std::get_if<Refuse>(&step)) return std::unexpected(refuse->why);
      if (const auto* serve = std::get_if<Serve>(&step)) return report(*serve);
      Result<Step> next = perform(step);
      step = next ? std::move(*next) : change_.failed(next.error());
    }
  }

 private:
  Result<Step> perform(const Step& step) {
    return match(
        step, [this](const Inspect&) { return inspect(); },
        [this](const Remove& asked) { return remove(asked.streams); },
        [this](const Open& asked) { return open(asked.source); },
        [this](const Copy& asked) { return copy(asked.target); },
        [this](const Commit& asked) { return commit(asked.target); },
        [](const Serve&) -> Result<Step> { UNREACHABLE(); },
        [](const Refuse&) -> Result<Step> { UNREACHABLE(); });
  }

  Result<Step> inspect() {
    source_.reset();  // A file that is open keeps its space when it is removed.
    TRY(found, wal::find_marker(parts_.disk));
    if (!found) return fail(Code::corrupt, "the storage marker has disappeared during the start");
    marker_ = std::move(*found);
    TRY_VOID(parts_.disk.sync_folder(""));
    TRY(folders, list_streams(parts_.disk));
    return change_.inspected({.first = marker_.first_stream, .count = marker_.streams}, folders);
  }

  Result<Step> remove(const std::vector<std::uint32_t>& streams) {
    for (const std::uint32_t number : streams) {
      parts_.trace.event(io::Level::info, "reshard.stream.removing", {{"stream", number}});
      const Result<void> removed = parts_.disk.remove_folder(wal::stream_folder(number));
      if (removed) continue;
      parts_.trace.event(io::Level::warn, "reshard.stream.not_removed",
                         {{"stream", number}, {"why", removed.error().detail}});
      return std::unexpected(removed.error());
    }
    TRY_VOID(parts_.disk.sync_folder(log_folder));
    return change_.removed();
  }

  Result<Step> open(Streams streams) {
    begun_ = parts_.fibers.now();
    TRY(source, StreamSet::open(parts_, streams));
    source_.emplace(std::move(source));
    TRY(free_bytes, parts_.disk.bytes_free());
    return change_.opened(source_->inventory(), source_->live_bytes(), free_bytes);
  }

  Result<Step> copy(Streams streams) {
    parts_.trace.event(
        io::Level::info, "reshard.copying",
        {{"from", marker_.streams}, {"to", streams.count}, {"bytes", source_->live_bytes()}});
    TRY(target, StreamSet::copy_of(*source_, parts_, streams));
    return change_.copied(target.inventory());
  }

  Result<Step> commit(Streams streams) {
    parts_.trace.event(io::Level::info, "reshard.committing",
                       {{"first", streams.first}, {"streams", streams.count}});
    wal::StorageMarker marker = marker_;
    marker.first_stream = streams.first;
    marker.streams = streams.count;
    TRY_VOID(wal::replace_marker(parts_.disk, marker));
    const auto took = (parts_.fibers.now() - begun_) / std::chrono::milliseconds(1);
    parts_.trace.event(io::Level::info, "reshard.committed",
                       {{"shards", streams.count}, {"took_ms", took}});
    return change_.committed();
  }

  Streams report(const Serve& serve) const {
    CHECK(serve.streams.first == marker_.first_stream);
    CHECK(serve.streams.count == marker_.streams);
    if (serve.streams.count == wanted_) return serve.streams;
    // A copy that differs is a defect of the server, unless the disk is damaged.
    parts_.trace.event(
        change_.copy_differed() ? io::Level::error : io::Level::warn, "reshard.skipped",
        {{"shards", wanted_}, {"streams", serve.streams.count}, {"why", serve.why_unchanged}});
    return serve.streams;
  }

  const Parts& parts_;
  const std::uint32_t wanted_;
  Change change_;
  wal::StorageMarker marker_;
  std::optional<StreamSet> source_;
  Instant begun_;
};

}  // namespace

Result<Streams> change_streams(const Parts& parts, const Change::Options& options) {
  return Procedure(parts, options).run();
}

}  // namespace perdure::reshard
