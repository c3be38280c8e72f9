#include "sim/framework/trace/story_file.h"

#include <fstream>
#include <iterator>

#include "engine/base/bytes.h"
#include "sim/framework/trace/trace_file.pb.h"

namespace perdure::sim::trace {

namespace {

using stored::Head;
using stored::Line;
using stored::Piece;

constexpr std::string_view magic = "PDSTORY1";
constexpr std::size_t piece_moments = 4096;

template <class M>
void put(std::string& out, const M& message) {
  const std::string bytes = message.SerializeAsString();
  put_be(out, static_cast<std::uint32_t>(bytes.size()));
  out += bytes;
}

template <class M>
Result<M> take(std::string_view& rest) {
  if (rest.size() < 4)
    return fail(Code::corrupt, "the trace file is truncated; write it again with `trace --out`");
  const auto size = get_be<std::uint32_t>(rest);
  rest.remove_prefix(4);
  if (rest.size() < size)
    return fail(Code::corrupt, "the trace file is truncated; write it again with `trace --out`");
  const std::string_view bytes = rest.substr(0, size);
  rest.remove_prefix(size);
  M message;
  if (!message.ParseFromString(std::string(bytes))) {
    return fail(Code::corrupt, "the trace file is damaged; write it again with `trace --out`");
  }
  return message;
}

Head head_of(const Story& story) {
  const About& about = story.about;
  Head head;
  head.set_token(about.token);
  head.set_build(about.build);
  head.set_scenario(about.scenario);
  head.set_tale(about.tale);
  head.set_seed(about.seed);
  head.set_drawn(about.drawn);
  head.set_check(about.check);
  head.set_subject(about.subject);
  head.set_detail(about.detail);
  head.set_found_at_event(about.found_at_event);
  head.set_events(about.events);
  head.set_time(about.time);
  head.set_digest(about.digest);
  head.set_context(about.context);
  head.set_stuck(about.stuck);
  head.set_departure(about.departure);
  head.set_departs_at(about.departs_at);
  for (const std::string& line : about.schedule) head.add_schedule(line);
  for (const StoryHost& host : story.hosts) {
    Head::Host& added = *head.add_hosts();
    added.set_name(host.name);
    added.set_shards(host.shards);
    added.set_helper(host.helper);
  }
  return head;
}

void take_head(const Head& head, Story& story) {
  story.about = {.token = head.token(),
                 .build = head.build(),
                 .scenario = head.scenario(),
                 .tale = head.tale(),
                 .seed = head.seed(),
                 .drawn = head.drawn(),
                 .schedule = {head.schedule().begin(), head.schedule().end()},
                 .check = head.check(),
                 .subject = head.subject(),
                 .detail = head.detail(),
                 .found_at_event = head.found_at_event(),
                 .events = head.events(),
                 .time = head.time(),
                 .digest = head.digest(),
                 .context = head.context(),
                 .stuck = head.stuck(),
                 .departure = head.departure(),
                 .departs_at = head.departs_at()};
  story.hosts.clear();
  for (const Head::Host& host : head.hosts()) {
    story.hosts.push_back({.name = host.name(), .shards = host.shards(), .helper = host.helper()});
  }
}

Line line_of(const Moment& moment, const Moment& before, std::uint64_t number) {
  Line line;
  line.set_event(moment.event - before.event);
  line.set_at(moment.at - before.at);
  line.set_back(moment.cause == 0 ? 0 : number - moment.cause);
  line.set_a(moment.a);
  line.set_b(moment.b);
  line.set_payload(moment.payload);
  line.set_host(moment.host);
  line.set_incarnation(moment.incarnation);
  line.set_fiber(moment.fiber);
  line.set_shard(moment.shard);
  line.set_what(static_cast<std::uint32_t>(moment.what));
  line.set_level(static_cast<std::uint32_t>(moment.level));
  line.set_name(moment.name);
  line.set_detail(moment.detail);
  return line;
}

Result<Moment> moment_of(const Line& line, const Moment& before, std::uint64_t number,
                         std::size_t texts, std::size_t hosts) {
  const bool sound = line.what() < what_count && line.back() < number && line.name() < texts &&
                     line.detail() < texts && line.host() < hosts && line.level() <= 3;
  if (!sound)
    return fail(Code::corrupt,
                "the trace file has an invalid entry; write it again with `trace --out`");
  return Moment{.event = before.event + line.event(),
                .at = before.at + line.at(),
                .cause = line.back() == 0 ? 0 : number - line.back(),
                .a = line.a(),
                .b = line.b(),
                .payload = line.payload(),
                .host = line.host(),
                .incarnation = line.incarnation(),
                .fiber = line.fiber(),
                .shard = static_cast<std::uint16_t>(line.shard()),
                .what = static_cast<What>(line.what()),
                .level = static_cast<io::Level>(line.level()),
                .name = line.name(),
                .detail = line.detail()};
}

}  // namespace

std::string to_bytes(const Story& story) {
  std::string out(magic);
  put(out, head_of(story));
  std::size_t texts_written = 1;
  Moment before;
  for (std::uint64_t from = 1; from <= story.size(); from += piece_moments) {
    Piece piece;
    std::size_t texts_needed = texts_written;
    const std::uint64_t end = std::min<std::uint64_t>(story.size() + 1, from + piece_moments);
    for (std::uint64_t number = from; number < end; ++number) {
      const Moment& moment = story.moment(number);
      *piece.add_lines() = line_of(moment, before, number);
      texts_needed = std::max<std::size_t>({texts_needed, moment.name + 1u, moment.detail + 1u});
      before = moment;
    }
    for (; texts_written < texts_needed; ++texts_written) {
      piece.add_texts(story.texts()[texts_written]);
    }
    put(out, piece);
  }
  return out;
}

bool is_story(std::string_view bytes) { return bytes.starts_with(magic); }

Result<Story> from_bytes(std::string_view bytes) {
  if (!is_story(bytes))
    return fail(Code::corrupt, "the file is not a trace written by `trace --out`");
  bytes.remove_prefix(magic.size());
  Story story;
  TRY(head, take<Head>(bytes));
  take_head(head, story);
  // A stranger's file may repeat a text, so ids are mapped.
  std::vector<TextId> ids = {0};
  Moment before;
  while (!bytes.empty()) {
    TRY(piece, take<Piece>(bytes));
    for (const std::string& text : piece.texts()) ids.push_back(story.text(text));
    for (const Line& line : piece.lines()) {
      TRY(moment, moment_of(line, before, story.size() + 1, ids.size(), story.hosts.size()));
      before = moment;
      moment.name = ids[moment.name];
      moment.detail = ids[moment.detail];
      story.add(moment);
    }
  }
  return story;
}

Result<void> write_file(const std::string& path, std::string_view bytes) {
  std::ofstream out(path, std::ios::binary);
  out.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!out.flush())
    return fail(Code::failed,
                "cannot write " + path +
                    "; check that its directory exists, is writable and has free space");
  return {};
}

Result<std::string> read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return fail(Code::not_found, "cannot read " + path);
  return std::string((std::istreambuf_iterator<char>(in)), {});
}

}  // namespace perdure::sim::trace
