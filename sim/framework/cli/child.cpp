#include "sim/framework/cli/child.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <string>

#include "engine/base/check.h"
#include "host/signals.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/workers.h"
#include "sim/framework/scenario_file.h"

namespace perdure::sim::cli {

namespace {

constexpr std::string_view plan_piece = "plan", result_piece = "result";

void put(int fd, std::string_view name, std::string_view text) {
  std::string bytes = std::string(name) + " " + std::to_string(text.size()) + "\n";
  bytes += text;
  for (std::string_view rest = bytes; !rest.empty();) {
    const ssize_t count = ::write(fd, rest.data(), rest.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return;
    rest.remove_prefix(static_cast<std::size_t>(count));
  }
}

std::string read_all(int fd) {
  std::string bytes;
  char some[65536];
  while (true) {
    const ssize_t count = ::read(fd, some, sizeof some);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return bytes;
    bytes.append(some, static_cast<std::size_t>(count));
  }
}

// A piece is dropped if the process died in the middle of it.
void read_pieces(int fd, const Say& hear) {
  FILE* const stream = ::fdopen(fd, "r");
  CHECK(stream != nullptr);
  char name[32];
  for (std::size_t size = 0; std::fscanf(stream, "%31s %zu", name, &size) == 2;) {
    std::string text(size, '\0');
    if (std::fgetc(stream) != '\n' || std::fread(text.data(), 1, size, stream) != size) break;
    hear(name, text);
  }
  std::fclose(stream);
}

std::function<void()>& last_act() {
  static std::function<void()> act;
  return act;
}

// The heap may be in disorder, so another process acts; this one ends as it was about to.
void act_and_die(int signal) {
  const pid_t other = ::_Fork();
  if (other == 0) {
    ::alarm(seconds_per_seed);
    const rlimit all = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
    ::setrlimit(RLIMIT_AS, &all);
    last_act()();
    ::_exit(0);
  }
  ::waitpid(other, nullptr, 0);
  ::raise(signal);
}

}  // namespace

Heard in_child(std::uint32_t seconds, const std::function<void(const Say&)>& act) {
  decltype(Heard::pieces) pieces;
  Heard heard = in_child(seconds, act, [&pieces](std::string_view name, std::string_view text) {
    pieces[std::string(name)] = text;
  });
  heard.pieces = std::move(pieces);
  return heard;
}

Heard in_child(std::uint32_t seconds, const std::function<void(const Say&)>& act, const Say& hear) {
  int ends[2];
  CHECK(::pipe2(ends, O_CLOEXEC) == 0);
  const int errors = ::memfd_create("stderr", MFD_CLOEXEC);
  CHECK(errors >= 0);
  std::cout.flush();
  const pid_t child = ::fork();
  CHECK(child >= 0);
  if (child == 0) {
    ::close(ends[0]);  // Otherwise it would outlive a parent that has been killed.
    ::dup2(errors, STDERR_FILENO);
    limit_this_process(seconds);
    act([fd = ends[1]](std::string_view name, std::string_view text) { put(fd, name, text); });
    ::_exit(0);
  }
  ::close(ends[1]);
  read_pieces(ends[0], hear);
  Heard heard;
  ::waitpid(child, &heard.status, 0);
  ::lseek(errors, 0, SEEK_SET);
  heard.errors = read_all(errors);
  ::close(errors);
  return heard;
}

SeedResult result_of_death(std::uint64_t seed, const Heard& heard) {
  if (self().explain_death != nullptr) {
    if (auto finding = self().explain_death(heard.errors))
      return result_of(seed, {.finding = std::move(finding)});
  }
  constexpr std::size_t last_words = 4096;
  const std::size_t from = heard.errors.size() - std::min(heard.errors.size(), last_words);
  return result_of_death(seed, heard.status, heard.errors.substr(from));
}

void before_death(std::function<void()> act) {
  last_act() = std::move(act);
  host::ensure_signal_stack();
  struct sigaction action = {};
  action.sa_handler = act_and_die;
  action.sa_flags = SA_ONSTACK | static_cast<int>(SA_RESETHAND);
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGXCPU}) {
    struct sigaction before = {};
    ::sigaction(signal, nullptr, &before);
    // A sanitizer's own says more.
    if (before.sa_handler == SIG_DFL || self().explain_death != nullptr)
      ::sigaction(signal, &action, nullptr);
  }
}

ChildRun run_in_child(const Plan& plan, Config config) {
  const std::uint64_t seed = plan.seed.value_or(config.seed);
  const Heard heard = in_child(seconds_per_seed, [&](const Say& say) {
    config.keep_plan = true;
    config.planned = [&say](const Plan& resolved) { say(plan_piece, text_of_plan(resolved)); };
    const Verdict verdict = run(plan, config);
    if (verdict.plan) say(plan_piece, text_of_plan(*verdict.plan));
    say(result_piece, to_json(result_of(seed, verdict)));
  });
  ChildRun run = {.result = result_of_death(seed, heard)};
  if (const auto said = heard.pieces.find(result_piece); said != heard.pieces.end()) {
    if (auto result = from_json(said->second)) run.result = std::move(*result);
  }
  if (const auto said = heard.pieces.find(plan_piece); said != heard.pieces.end()) {
    if (auto resolved = plan_of_text(plan.name, said->second)) run.plan = std::move(*resolved);
  }
  if (run.plan) {
    std::erase_if(run.plan->reaches,
                  [&](const std::string& mark) { return !run.result.marks.contains(mark); });
  }
  return run;
}

}  // namespace perdure::sim::cli
