#include "engine/reshard/change.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/log/chain.h"
#include "engine/wal/mark_loglet.h"
#include "engine/wal/storage_marker.h"
#include "engine/wire/features.h"

namespace perdure::reshard {
namespace {

std::string name_of_loglet(const StoredLoglet& loglet) {
  return "loglet " + std::to_string(loglet.state.loglet.raw());
}

void sort_by_loglet(Inventory& inventory) {
  std::ranges::sort(inventory, {}, [](const StoredLoglet& each) { return each.state.loglet; });
}

// This and difference() return an empty text if all is well.
std::string misplacement(const Inventory& inventory, Streams streams) {
  for (const StoredLoglet& loglet : inventory) {
    const std::uint32_t home = streams.home_of(loglet.state.loglet);
    if (loglet.stream == home || loglet.state.loglet == wal::mark_loglet(loglet.stream)) continue;
    return name_of_loglet(loglet) + " is in " + wal::stream_folder(loglet.stream) +
           ", but belongs in " + wal::stream_folder(home);
  }
  return {};
}

// Both are sorted.
std::string difference(const Inventory& source, const Inventory& copy) {
  const auto [original, copied] =
      std::ranges::mismatch(source, copy, [](const StoredLoglet& a, const StoredLoglet& b) {
        return a.state == b.state && a.records == b.records;
      });
  if (original != source.end()) return "the copy of " + name_of_loglet(*original) + " differs";
  if (copied != copy.end()) return "the copy has the additional " + name_of_loglet(*copied);
  return {};
}

}  // namespace

bool is_metadata(LogletId loglet) { return log::partition_of(loglet).raw() >= UINT32_MAX; }

std::uint32_t Streams::home_of(LogletId loglet) const {
  if (is_metadata(loglet)) return first;
  return first + static_cast<std::uint32_t>(log::partition_of(loglet).raw() % count);
}

Change::Change(Options options) : options_(options) { CHECK(options_.wanted > 0); }

template <class Expected>
void Change::answers() const {
  CHECK(std::holds_alternative<Expected>(step_));
}

Step Change::next(Step step) { return step_ = std::move(step); }

Step Change::inspected(Streams named, const std::vector<std::uint32_t>& folders) {
  answers<Inspect>();
  CHECK(named.count > 0);
  IMPLIES(attempted_, named == named_ || named == proposed_);
  named_ = named;
  std::vector<std::uint32_t> garbage = folders;
  std::erase_if(garbage, [named](std::uint32_t number) { return named.contains(number); });
  // Only a node's first start can end before it has created all of its streams. Otherwise the
  // marker may be an old one that was put back, and the "garbage" the only copy of the log.
  const bool must_be_complete = named.first > 0 || !garbage.empty();
  for (std::uint32_t number = named.first; must_be_complete && number < named.end(); ++number) {
    if (std::ranges::find(folders, number) != folders.end()) continue;
    return next(Refuse{
        {Code::corrupt, "the storage marker names the log stream " + wal::stream_folder(number) +
                            ", which is missing: restore the data directory as a whole, or keep "
                            "it and start with another, empty one"}});
  }
  if (!garbage.empty()) return next(Remove{std::move(garbage)});
  return attempt_or_serve();
}

Step Change::removed() {
  answers<Remove>();
  return attempt_or_serve();
}

// The folders of target() do not exist.
Step Change::attempt_or_serve() {
  if (attempted_ || named_.count == options_.wanted) return serve();
  if (!may_use_new_marker()) {
    obstacle_ =
        "this node has not seen its cluster use feature level 5; restart it after every node has "
        "been upgraded";
    return serve();
  }
  attempted_ = true;
  return next(Open{named_});
}

// Earlier releases refuse the new marker, and a node must be able to go back to one for as long as
// its cluster can. A node that is alone enables its build's features in this start anyway.
bool Change::may_use_new_marker() const {
  if (options_.features_of_build < wire::release_5) return false;
  return options_.features_of_cluster >= wire::release_5 || options_.is_alone;
}

Step Change::opened(Inventory source, std::uint64_t live_bytes, std::uint64_t free_bytes) {
  answers<Open>();
  source_ = std::move(source);
  sort_by_loglet(source_);
  if (std::string why = misplacement(source_, named_); !why.empty()) return abandon(std::move(why));
  const std::uint64_t needed = live_bytes + options_.wanted * options_.reserve_bytes;
  if (free_bytes < needed) {
    PROBE("reshard.no_space");
    return abandon("copying the log needs " + std::to_string(needed) + " bytes, but the disk has " +
                   std::to_string(free_bytes) + " free; free some space and restart");
  }
  return next(Copy{target()});
}

Step Change::copied(Inventory copy) {
  answers<Copy>();
  sort_by_loglet(copy);
  std::string why = misplacement(copy, target());
  if (why.empty()) why = difference(source_, copy);
  copy_differed_ = !why.empty();
  if (copy_differed_) return abandon(std::move(why));
  CHECK(copy.size() == source_.size());
  CHECK(target().first >= named_.end());
  proposed_ = target();
  return next(Commit{target()});
}

Step Change::committed() {
  answers<Commit>();
  return next(Inspect{});
}

Step Change::failed(const Error& why) {
  CHECK(!std::holds_alternative<Serve>(step_));
  CHECK(!std::holds_alternative<Refuse>(step_));
  if (why.code == Code::cancelled || std::holds_alternative<Inspect>(step_)) {
    return next(Refuse{why});
  }
  if (!std::holds_alternative<Remove>(step_)) return abandon(why.detail);
  // Garbage does no harm until the next start, but no copy may be made on top of it.
  if (obstacle_.empty()) obstacle_ = why.detail;
  return serve();
}

Step Change::abandon(std::string why) {
  CHECK(attempted_);
  obstacle_ = std::move(why);
  return next(Inspect{});
}

Step Change::serve() {
  if (named_.count == options_.wanted) obstacle_.clear();
  return next(Serve{.streams = named_, .why_unchanged = obstacle_});
}

}  // namespace perdure::reshard
