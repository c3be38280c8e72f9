#include "net/tools/log_directory.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <span>

#include "engine/base/bytes.h"
#include "engine/cluster/layout.h"
#include "engine/metadata/metadata_chains.h"
#include "engine/metadata/raft_storage.h"
#include "engine/ops/log_text.h"

namespace perdure::tools {
namespace {

constexpr std::uint32_t segment_bytes = 1 << 20;  // of those that recovery makes ready
constexpr std::size_t read_bytes = 256 << 10;
constexpr std::size_t marker_bytes_max = 4 << 10;

Result<wal::StorageMarker> read_marker(io::Disk& disk) {
  Result<std::unique_ptr<io::File>> file = disk.open(wal::marker_path, io::Open::existing);
  if (!file && file.error().code == Code::not_found) {
    return fail(Code::not_found,
                "not a Perdure data directory: it has no file " + std::string(wal::marker_path));
  }
  if (!file) return std::unexpected(file.error());
  std::string text(marker_bytes_max, '\0');
  TRY(size, (*file)->read(0, std::as_writable_bytes(std::span(text))));
  text.resize(size);
  return wal::decode_marker(text);
}

bool is_of_the_metadata(LogletId loglet) { return log::partition_of(loglet).raw() >= UINT32_MAX; }

}  // namespace

Result<std::unique_ptr<LogDirectory>> LogDirectory::open(io::Disk& disk, io::Fibers& fibers,
                                                         io::Trace& trace) {
  std::unique_ptr<LogDirectory> directory(new LogDirectory(fibers, trace));
  Result<void> opened = directory->open_streams(disk);
  if (opened) opened = directory->load_metadata();
  if (opened) return directory;
  directory->close();
  return std::unexpected(opened.error());
}

LogDirectory::~LogDirectory() = default;

void LogDirectory::close() {
  for (const auto& stream : streams_) stream->stop();
}

Result<void> LogDirectory::open_streams(io::Disk& disk) {
  TRY(marker, read_marker(disk));
  marker_ = marker;
  for (std::uint32_t index = 0; index < marker_.streams; ++index) {
    const std::uint32_t number = marker_.first_stream + index;
    TRY(stream, wal::Wal::open(disk, fibers_, trace_,
                               {.folder = wal::stream_folder(number),
                                .stream_id = marker_.id + number,
                                .segment_bytes = segment_bytes,
                                .first_segment_bytes = segment_bytes}));
    for (const wal::LogletState& loglet : stream->loglets()) {
      if (is_of_the_metadata(loglet.loglet)) continue;
      loglets_[log::partition_of(loglet.loglet)].push_back(loglet);
    }
    streams_.push_back(std::move(stream));
  }
  return {};
}

Result<void> LogDirectory::load_metadata() {
  if (streams_.empty()) return {};
  metadata::RaftStorage storage(*streams_.front());
  TRY(saved, storage.load());
  if (!saved) return {};  // this node is not of the group
  if (saved->snapshot && !saved->snapshot->bytes.empty()) {
    TRY_VOID(metadata_.apply(saved->snapshot->bytes));
  }
  if (saved->snapshot) metadata_position_ = {saved->snapshot->term, saved->snapshot->last};
  for (const raft::Entry& entry : saved->entries) {
    metadata_position_ = {entry.term, entry.index};
    if (entry.kind != raft::EntryKind::command) continue;
    // A proposal that came too late was decided so by everybody.
    const Result<void> decided = metadata_.decide(entry.bytes);
    if (!decided && decided.error().code == Code::corrupt) return decided;
  }
  TRY(cluster, wire::decode<cluster::ClusterConfig>(metadata_.get("cluster").value));
  for (std::uint64_t n = 0; n < cluster.partitions; ++n) TRY_VOID(read_chain(PartitionId(n)));
  return {};
}

Result<void> LogDirectory::read_chain(PartitionId partition) {
  TRY(chain, metadata::chain_of(metadata_.get(metadata::chain_key(partition))));
  if (chain.version > 0) chains_[partition] = std::move(chain);
  return {};
}

// --- describing --------------------------------------------------------------------------

std::string LogDirectory::describe(std::optional<PartitionId> only) const {
  ops::Json streams = ops::Json::array();
  for (std::size_t i = 0; i < streams_.size(); ++i) {
    streams.push_back({{"stream", marker_.first_stream + i},
                       {"disk_bytes", streams_[i]->disk_bytes()},
                       {"frames", streams_[i]->recovered().frames},
                       {"torn_bytes", streams_[i]->recovered().zeroed_bytes}});
  }
  std::set<PartitionId> known;
  for (const auto& [partition, chain] : chains_) known.insert(partition);
  for (const auto& [partition, loglets] : loglets_) known.insert(partition);
  ops::Json partitions = ops::Json::array();
  for (const PartitionId partition : known) {
    if (!only || *only == partition) partitions.push_back(partition_json(partition));
  }
  return ops::json_line({{"cluster", marker_.cluster},
                         {"node", marker_.node.raw()},
                         {"streams", std::move(streams)},
                         {"partitions", std::move(partitions)}});
}

ops::Json LogDirectory::partition_json(PartitionId partition) const {
  ops::Json object = {{"id", partition.raw()}};
  const auto chain = chains_.find(partition);
  if (chain != chains_.end()) object["chain"] = ops::chain_json(partition, chain->second);
  ops::Json here = ops::Json::array();
  if (const auto found = loglets_.find(partition); found != loglets_.end()) {
    for (const wal::LogletState& loglet : found->second) {
      here.push_back({{"loglet", loglet.loglet.raw()},
                      {"trim_point", loglet.trim_point.raw()},
                      {"last", loglet.last.raw()},
                      {"sealed", loglet.sealed},
                      {"missing", stream_of(partition).missing(loglet.loglet)}});
    }
  }
  object["here"] = std::move(here);
  return object;
}

// --- dumping -----------------------------------------------------------------------------

Result<std::string> LogDirectory::dump(const Range& range) {
  const auto found = loglets_.find(range.partition);
  if (found == loglets_.end()) {
    return fail(Code::not_found, "no log records of partition " +
                                     std::to_string(range.partition.raw()) +
                                     " are stored in this directory");
  }
  std::string out;
  std::uint64_t left = range.most;
  for (const wal::LogletState& loglet : found->second) {
    TRY(more, dump_loglet(out, loglet, range, left));
    if (!more) break;
  }
  return out;
}

LogDirectory::Named LogDirectory::named(PartitionId partition, LogletId loglet) const {
  const auto found = chains_.find(partition);
  if (found == chains_.end()) return {};
  const log::Chain& chain = found->second.chain;
  const auto at = std::ranges::find(chain.loglets, loglet, &log::Loglet::id);
  if (at == chain.loglets.end()) return {};
  return {.loglet = &*at,
          .tail = log::tail_of(chain, static_cast<std::size_t>(at - chain.loglets.begin()))};
}

void LogDirectory::append_record(std::string& out, LogletId loglet, const Named& named,
                                 const wal::Record& record) const {
  ops::Json line = {{"loglet", loglet.raw()}, {"offset", record.offset.raw()}};
  if (named.loglet != nullptr) {
    const Lsn lsn = log::lsn_of(*named.loglet, record.offset);
    line["lsn"] = lsn.raw();
    if (named.tail != Lsn(0) && lsn >= named.tail) line["beyond_tail"] = true;
  }
  ops::add_record(line, record.bytes);
  out += ops::json_line(line);
}

// False when enough were shown.
Result<bool> LogDirectory::dump_loglet(std::string& out, const wal::LogletState& loglet,
                                       const Range& range, std::uint64_t& left) {
  wal::Wal& stream = stream_of(range.partition);
  const Named name = named(range.partition, loglet.loglet);
  Offset first = loglet.trim_point.next();
  if (name.loglet != nullptr && range.from > name.loglet->base) {
    first = std::max(first, Offset(1) + (range.from - name.loglet->base));
  }
  if (first > loglet.last) return true;
  const IntervalSet held = stream.held(loglet.loglet, first, loglet.last);
  for (const auto& [begin, end] : held.intervals()) {
    for (Offset at(begin); at <= Offset(end);) {
      TRY(records, stream.read(loglet.loglet, at, Offset(end), read_bytes));
      for (const wal::Record& record : records) {
        if (left == 0) return false;
        --left;
        append_record(out, loglet.loglet, name, record);
      }
      at = records.back().offset.next();
    }
  }
  return true;
}

}  // namespace perdure::tools
