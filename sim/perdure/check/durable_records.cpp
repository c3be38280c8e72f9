#include "sim/perdure/check/durable_records.h"

#include "engine/base/bytes.h"
#include "engine/wire/command.h"
#include "engine/wire/compression.h"

namespace perdure::sim {

bool DurableRecords::contains(std::string_view record) {
  const std::uint64_t hash = hash64(record);
  if (records_.contains(hash)) return true;
  read_on();
  return records_.contains(hash);
}

void DurableRecords::read_on() {
  const auto streams = disk_.list("wal");
  if (!streams) return;
  for (const std::string& stream : *streams) {
    const std::string folder = "wal/" + stream;
    const auto files = disk_.list(folder);
    if (!files) continue;
    for (const std::string& file : *files) {
      if (!file.ends_with(".segment")) continue;
      const std::string path = folder + "/" + file;
      const std::string* bytes = disk_.durable(path);
      if (bytes != nullptr) read_segment(*bytes, segments_[path]);
    }
  }
}

void DurableRecords::read_segment(const std::string& bytes, SegmentFrames& segment) {
  (void)segment.goes_on(bytes);  // what was durable once stays known
  segment.read_on(bytes, [this](const wal::Header& header, std::uint32_t, std::string_view frame) {
    if (header.kind != wal::Kind::record) return;
    // Encoded anew: a leader's stamp may stand behind what it stamps.
    const auto record = wire::decode_from_log(frame);
    if (record) records_.insert(hash64(wire::encode(*record)));
  });
}

}  // namespace perdure::sim
