// Writes lines to standard output or standard error without ever waiting for their reader.
//
// A line is written at once if the descriptor takes it, so it survives a kill -9 that follows.
// Otherwise it joins a backlog, which a thread writes out. Lines beyond the backlog are dropped.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace perdure::net {

class LineWriter {
 public:
  static constexpr std::size_t backlog_bytes_max = 1 << 20;
  static constexpr std::chrono::milliseconds flush_timeout{1000};

  // If `fd` is a pipe or a terminal, it becomes non-blocking for this process only. So the report
  // of a crash cannot block either.
  explicit LineWriter(int fd);
  ~LineWriter();  // flushes
  LineWriter(const LineWriter&) = delete;
  LineWriter& operator=(const LineWriter&) = delete;

  // `line` includes its line feed. Returns false if it was dropped. Any thread may call it.
  bool write(std::string_view line) { return write(line, backlog_bytes_max); }
  // The same with a larger backlog, for a line that matters more than others.
  bool write(std::string_view line, std::size_t backlog_bytes);
  // Waits until the backlog is empty, at most flush_timeout.
  void flush();

 private:
  enum class Kind { never_blocks, socket, may_block };

  static Kind prepare(int fd);
  bool write_some(std::string_view& bytes) const;
  void write_backlog(const std::stop_token& stop);

  const int fd_;
  const Kind kind_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::string backlog_;
  std::jthread thread_;  // started with the first backlog
};

}  // namespace perdure::net
