#include "net/trace/trace.h"

#include <fmt/format.h>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "engine/base/match.h"
#include "engine/wire/json.h"
#include "net/trace/line_writer.h"
#include "net/trace/start_up.h"

namespace perdure::net {
namespace {

using Line = fmt::memory_buffer;

constexpr std::size_t audit_backlog_bytes_max = 8 << 20;

bool is_audit(std::string_view event) { return event == "audit" || event == "audit.begun"; }

void add(Line& line, std::string_view text) { line.append(text.data(), text.data() + text.size()); }

std::string_view word(io::Level level) {
  switch (level) {
    case io::Level::debug: return "debug";
    case io::Level::info: return "info";
    case io::Level::warn: return "warn";
    case io::Level::error: return "error";
  }
  return "?";
}

std::string_view padded_word(io::Level level) {
  switch (level) {
    case io::Level::debug: return "DEBUG";
    case io::Level::info: return "INFO ";
    case io::Level::warn: return "WARN ";
    case io::Level::error: return "ERROR";
  }
  return "?";
}

spdlog::level::level_enum of_spdlog(io::Level level) {
  switch (level) {
    case io::Level::debug: return spdlog::level::debug;
    case io::Level::info: return spdlog::level::info;
    case io::Level::warn: return spdlog::level::warn;
    case io::Level::error: return spdlog::level::err;
  }
  return spdlog::level::info;
}

void add_time(Line& line, WallTime at) {
  const auto since = at.time_since_epoch().count();
  const time_t seconds = static_cast<time_t>(since / 1000);
  tm parts = {};
  ::gmtime_r(&seconds, &parts);
  fmt::format_to(std::back_inserter(line), "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",
                 parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min,
                 parts.tm_sec, since % 1000);
}

void add_quoted(Line& line, std::string_view text) {
  if (wire::utf8_prefix(text) != text.size())
    return add_quoted(line, wire::utf8_text(std::string(text)));
  line.push_back('"');
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      line.push_back('\\');
      line.push_back(c);
    } else if (static_cast<unsigned char>(c) < 0x20) {
      fmt::format_to(std::back_inserter(line), "\\u{:04x}", static_cast<unsigned>(c));
    } else {
      line.push_back(c);
    }
  }
  line.push_back('"');
}

bool needs_quotes(std::string_view text) {
  return text.empty() || wire::utf8_prefix(text) != text.size() ||
         std::ranges::any_of(text, [](char c) {
           return c == '"' || c == '=' || c == '\\' || static_cast<unsigned char>(c) <= 0x20;
         });
}

void add_number(Line& line, std::uint64_t number) {
  fmt::format_to(std::back_inserter(line), "{}", number);
}

void add_pretty(Line& line, const io::Field& field) {
  line.push_back(' ');
  add(line, field.name);
  line.push_back('=');
  match(
      field.value, [&](std::uint64_t number) { add_number(line, number); },
      [&](std::string_view text) {
        needs_quotes(text) ? add_quoted(line, text) : add(line, text);
      });
}

void add_json(Line& line, const io::Field& field) {
  line.push_back(',');
  add_quoted(line, field.name);
  line.push_back(':');
  match(
      field.value, [&](std::uint64_t number) { add_number(line, number); },
      [&](std::string_view text) { add_quoted(line, text); });
}

}  // namespace

Log::Log(Options options)
    : options_(std::move(options)), standard_error_(std::make_unique<LineWriter>(STDERR_FILENO)) {}

Log::Log(Options options, std::shared_ptr<spdlog::sinks::sink> sink)
    : options_(std::move(options)),
      logger_(std::make_unique<spdlog::logger>("perdure", std::move(sink))) {
  logger_->set_level(spdlog::level::trace);
  logger_->set_pattern("%v");
  logger_->flush_on(spdlog::level::trace);
}

Log::~Log() {
  if (unreported_ > 0) flush();
}

void Log::write(io::Level level, WallTime at, std::uint32_t shard, std::string_view event,
                std::initializer_list<io::Field> fields) {
  if (options_.intercept && (options_.intercept(event, fields) || level < options_.level)) return;
  if (is_starting_ && level == io::Level::info && is_routine_at_start(event)) {
    level = io::Level::debug;
    if (level < options_.level) return;
  }
  std::uint64_t missing = unreported_.exchange(0);
  if (missing > 0 &&
      write_line(io::Level::warn, at, shard, "log.lines.dropped", {{"count", missing}})) {
    missing = 0;
  }
  if (is_audit(event)) {
    unreported_ += missing;
    if (write_line(level, at, shard, event, fields)) return;
    ++audit_dropped_;
    ++dropped_;
    ++unreported_;
    return;
  }
  // While the backlog is too full for that notice, no line may come before it.
  if (missing > 0 || !write_line(level, at, shard, event, fields)) {
    ++dropped_;
    unreported_ += missing + 1;
  }
}

void Log::flush() {
  if (!standard_error_) return;
  standard_error_->flush();
  if (const std::uint64_t missing = unreported_.exchange(0); missing > 0) {
    const auto now =
        std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now().time_since_epoch());
    write_line(io::Level::warn, WallTime(now), 0, "log.lines.dropped", {{"count", missing}});
    standard_error_->flush();
  }
}

bool Log::write_line(io::Level level, WallTime at, std::uint32_t shard, std::string_view event,
                     std::initializer_list<io::Field> fields) {
  Line line;
  if (options_.format == LineFormat::json) {
    add(line, "{\"time\":\"");
    add_time(line, at);
    fmt::format_to(std::back_inserter(line), R"(","level":"{}","shard":{},"event":)", word(level),
                   shard);
    add_quoted(line, event);
    for (const io::Field& field : fields) add_json(line, field);
    line.push_back('}');
  } else {
    add_time(line, at);
    fmt::format_to(std::back_inserter(line), " {} [{}] {}", padded_word(level), shard, event);
    for (const io::Field& field : fields) add_pretty(line, field);
  }
  if (standard_error_) {
    line.push_back('\n');
    return standard_error_->write({line.data(), line.size()}, is_audit(event)
                                                                  ? audit_backlog_bytes_max
                                                                  : LineWriter::backlog_bytes_max);
  }
  logger_->log(of_spdlog(level), spdlog::string_view_t(line.data(), line.size()));
  return true;
}

void ShardTrace::event(io::Level level, std::string_view name,
                       std::initializer_list<io::Field> fields) {
  if (wants(level) || (level == io::Level::info && is_audit(name)))
    log_.write(level, clock_.wall(), shard_, name, fields);
}

}  // namespace perdure::net
