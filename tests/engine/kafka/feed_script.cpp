// Runs the fixtures in feed/ against kafka::Feed. A record's hash is its offset unless `hash` is
// set.
//
//     origin [committed=N [origin=N] [other]] low=N high=N [earliest|error]
//     start origin=N MARK...        one mark per destination: "-", "NEXT" or "NEXT@ANCHOR"
//     restart                       from the marks that were applied
//     check low=N high=N
//     add OFFSET... to=N            skip OFFSET        advance OFFSET        flush
//     recognizes OFFSET hash=N      take to=N [records=N] [bytes=N]          applied to=N
//     merge                         as an export does
//     skipped OFFSET...             for each quarter of the partition keys, after the merges
#include <optional>
#include <string>

#include "engine/kafka/feed.h"
#include "tests/support/script_fields.h"

namespace {

using perdure::PartitionId;
using perdure::kafka::Feed;
using perdure::kafka::Reset;
using perdure::wire::TopicAnchor;
using tests::Command;
using tests::has_word;
using tests::number;

std::int64_t offset_field(const Command& command, const std::string& name) {
  return static_cast<std::int64_t>(number(command, name));
}

perdure::io::KafkaWatermarks watermarks_of(const Command& command) {
  return {.low = offset_field(command, "low"), .high = offset_field(command, "high")};
}

TopicAnchor record_at(const std::string& offset) {
  return {.offset = std::stoull(offset), .hash = std::stoull(offset)};
}

std::string origin(const Command& command) {
  std::optional<perdure::io::KafkaCommit> committed;
  if (command.fields.contains("committed"))
    committed = {.offset = offset_field(command, "committed")};
  if (committed && command.fields.contains("origin")) {
    committed->metadata = perdure::kafka::commit_metadata(has_word(command, "other") ? "b" : "a",
                                                          number(command, "origin"));
  }
  Reset reset = has_word(command, "earliest") ? Reset::earliest : Reset::latest;
  if (has_word(command, "error")) reset = Reset::error;
  const auto chosen = perdure::kafka::choose_origin("a", committed, watermarks_of(command), reset);
  return (chosen ? std::to_string(*chosen) : chosen.error().detail) + "\n";
}

Feed::Marks marks_of(const Command& command) {
  Feed::Marks marks;
  for (const std::string& word : command.words) {
    auto& mark = marks.emplace_back();
    if (word == "-") continue;
    mark = {.origin = number(command, "origin"), .next = std::stoull(word)};
    if (word.contains('@')) mark->anchor = record_at(word.substr(word.find('@') + 1));
  }
  return marks;
}

std::string check(const Feed& feed, const Command& command) {
  switch (feed.check(watermarks_of(command))) {
    case Feed::Range::deleted: return "deleted\n";
    case Feed::Range::replaced: return "replaced\n";
    case Feed::Range::readable: break;
  }
  return "seek " + std::to_string(feed.seek_offset(watermarks_of(command))) + "\n";
}

struct Destinations {
  Feed::Marks stored, in_flight;
  std::vector<perdure::wire::TopicHeadStart> head_starts;
};

std::string skipped(const Destinations& marks, const Command& command) {
  std::string text;
  for (const std::string& offset : command.words) {
    text += offset + ":";
    for (std::uint64_t quarter = 0; quarter < 4; ++quarter)
      text +=
          perdure::kafka::is_in_head_start(marks.head_starts, 0, std::stoull(offset), quarter << 62)
              ? " skip"
              : " send";
    text += "\n";
  }
  return text;
}

std::string take(Feed& feed, Destinations& marks, PartitionId to, const Command& command) {
  if (!feed.has_batch(to)) return "nothing\n";
  const Feed::Batch batch = feed.take(
      to, {.records = number(command, "records", 100), .bytes = number(command, "bytes", 100)});
  marks.in_flight.at(to.raw()) = batch.mark;
  std::string text = "[" + batch.commands + "] mark " + std::to_string(batch.mark.next);
  if (batch.mark.anchor) text += "@" + std::to_string(batch.mark.anchor->offset);
  return text + "\n";
}

std::string answer(std::optional<Feed>& feed, Destinations& marks, const Command& command) {
  if (command.verb == "origin") return origin(command);
  if (command.verb == "start") marks.stored = marks.in_flight = marks_of(command);
  if (command.verb == "start" || command.verb == "restart") feed.emplace(marks.stored);
  if (!feed) return "no feed\n";
  const PartitionId to(number(command, "to"));
  if (command.verb == "check") return check(*feed, command);
  if (command.verb == "take") return take(*feed, marks, to, command);
  if (command.verb == "skipped") return skipped(marks, command);
  if (command.verb == "merge") {
    const std::uint64_t next = feed->merge(0, marks.head_starts).next;
    return "mark " + std::to_string(next) +
           ", head starts: " + std::to_string(marks.head_starts.size()) + "\n";
  }
  if (command.verb == "recognizes") {
    return tests::yes_or_no(feed->recognizes(
        {.offset = std::stoull(command.words.at(0)), .hash = number(command, "hash")}));
  }
  for (const std::string& word : command.words) {
    if (command.verb == "add") feed->add(record_at(word), to, word + ";");
    if (command.verb == "skip") feed->skip(record_at(word));
    if (command.verb == "advance") feed->advance(std::stoull(word));
  }
  if (command.verb == "flush") feed->flush();
  if (command.verb == "applied") {
    feed->applied(to);
    marks.stored.at(to.raw()) = marks.in_flight.at(to.raw());
  }
  return "position " + std::to_string(feed->position()) + ", commit " +
         std::to_string(feed->delivered()) + ", " + std::to_string(feed->bytes()) + " bytes" +
         (feed->is_idle() ? ", idle\n" : "\n");
}

}  // namespace

int main(int argc, char** argv) {
  std::optional<Feed> feed;
  Destinations marks;
  return tests::script_main(argc, argv,
                            [&](const Command& command) { return answer(feed, marks, command); });
}
