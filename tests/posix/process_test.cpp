// What a guest process can rely on, and what becomes a finding.
#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <mutex>
#include <random>
#include <set>
#include <shared_mutex>
#include <thread>

#include "host/sanitizer.h"
#include "tests/posix/guests.h"

// Reports leave out the frames of the namespace perdure, if they have no line.
namespace {

using namespace std::chrono_literals;
using namespace perdure;
using posix::Outcome;
using posix::run_guest;
using Clock = std::chrono::steady_clock;

std::set<std::string> outputs_of(int seeds, const std::function<int()>& main) {
  std::set<std::string> outputs;
  for (int seed = 1; seed <= seeds; ++seed) {
    const Outcome outcome = run_guest(main, static_cast<std::uint64_t>(seed));
    outputs.insert(outcome.exit.output + outcome.finding().check);
  }
  return outputs;
}

// The first line of this file that the text names.
std::string code_named_in(const std::string& text) {
  constexpr std::string_view file = "process_test.cpp:";
  const std::size_t at = text.find(file);
  std::ifstream source(__FILE__);
  std::string line;
  for (int left = at == std::string::npos ? 0 : std::stoi(text.substr(at + file.size())); left > 0;
       --left)
    std::getline(source, line);
  return line;
}

void expect_finding(const Outcome& outcome, std::string_view check, std::string_view words,
                    std::string_view code) {
  const std::string detail = outcome.finding().detail;
  EXPECT_EQ(outcome.finding().check, check) << detail;
  EXPECT_TRUE(detail.starts_with("guest.1, thread ")) << detail;
  EXPECT_TRUE(detail.contains(words)) << detail;
  EXPECT_TRUE(code_named_in(detail).contains(code)) << detail;
}

int connect_to(const char* host) {
  addrinfo* found = nullptr;
  if (::getaddrinfo(host, "7000", nullptr, &found) != 0) return -2;
  const int socket = ::socket(found->ai_family, found->ai_socktype, 0);
  const int connected = ::connect(socket, found->ai_addr, found->ai_addrlen);
  ::freeaddrinfo(found);
  return connected == 0 ? socket : -1;
}

// Serves one connection after another.
io::Main server(const std::function<void(int connection)>& serve, std::uint32_t ip = INADDR_ANY) {
  return [=](io::Process& host) {
    posix::run(host, [&] {
      const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
      const sockaddr_in address = {
          .sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {htonl(ip)}};
      if (::bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
          ::listen(listener, 8) != 0)
        return 1;
      while (true) serve(::accept(listener, nullptr, nullptr));
    });
  };
}

TEST(GuestThreads, AllKindsOfWaitWork) {
  const auto main = [] {
    thread_local int own = 0;
    std::promise<int> promise;
    std::atomic<int> flag = 0;
    std::shared_mutex shared;
    auto sum = std::async(std::launch::async, [&, future = promise.get_future()]() mutable {
      own = 5;
      const int given = future.get();
      const std::shared_lock reading(shared);
      flag = 1;
      flag.notify_all();
      return given + own;
    });
    {
      const std::unique_lock writing(shared);
      promise.set_value(10);
    }
    flag.wait(0);
    std::mutex mutex;
    std::condition_variable never;
    std::unique_lock lock(mutex);
    const Clock::time_point began = Clock::now();
    never.wait_for(lock, 20s, [] { return false; });
    never.wait_until(lock, std::chrono::system_clock::now() + 10s, [] { return false; });
    std::cout << sum.get() << " " << own << " " << (Clock::now() - began) / 1s;
    return 0;
  };
  EXPECT_EQ(outputs_of(20, main), std::set<std::string>{"15 0 30"});
}

TEST(GuestThreads, SeedsFindARaceBetweenTwoLockedSections) {
  const auto main = [] {
    std::mutex mutex;
    int count = 0;
    const auto increment = [&] {
      const int seen = (void(std::scoped_lock{mutex}), count);
      const std::scoped_lock lock(mutex);
      count = seen + 1;
    };
    {
      const std::jthread first(increment);
      const std::jthread second(increment);
    }
    std::cout << count;
    return 0;
  };
  EXPECT_EQ(outputs_of(60, main), (std::set<std::string>{"1", "2"}));
}

TEST(GuestThreads, ALoopThatPollsLetsTimePass) {
  const auto main = [] {
    std::atomic<bool> is_done = false;
    const std::jthread worker([&] { std::this_thread::sleep_for(1s), is_done = true; });
    while (!is_done) std::this_thread::yield();
    for (const Clock::time_point end = Clock::now() + 1s; Clock::now() < end;) {
    }
    return 7;
  };
  EXPECT_EQ(run_guest(main).exit.status, 7);
}

TEST(GuestThreads, ALoopThatPollsUnderALockLetsOthersRun) {
  const auto main = [] {
    std::mutex mutex;
    pthread_spinlock_t spin = {};
    ::pthread_spin_init(&spin, 0);
    bool is_done = false;
    const std::jthread worker([&] {
      std::this_thread::sleep_for(1ms);
      ::pthread_spin_lock(&spin);
      void(std::scoped_lock{mutex}), is_done = true;
      std::this_thread::sleep_for(10ms);
      ::pthread_spin_unlock(&spin);
    });
    while (void(std::scoped_lock{mutex}), !is_done) continue;
    return ::pthread_spin_lock(&spin);
  };
  EXPECT_EQ(outputs_of(20, main), std::set<std::string>{""});
}

TEST(GuestThreads, AWaitForAConditionMayEndEarly) {
  const auto main = [] {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_set = false;
    std::unique_lock lock(mutex);
    const std::jthread setter([&] {
      std::this_thread::sleep_for(1s);
      void(std::scoped_lock{mutex}), is_set = true;
      changed.notify_one();
    });
    changed.wait(lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the bug to be found
    std::cout << is_set;
    lock.unlock();
    return 0;
  };
  EXPECT_EQ(outputs_of(150, main), (std::set<std::string>{"0", "1"}));
}

TEST(GuestThreads, ACycleOfMutexesIsADeadlockAlthoughAnotherThreadRuns) {
  const Outcome outcome = run_guest([] {
    const auto lock_both = [](std::mutex& first, std::mutex& second) {
      const std::scoped_lock one(first);
      std::this_thread::sleep_for(1s);
      const std::scoped_lock two(second);
    };
    std::array<std::mutex, 2> mutexes;
    const std::jthread a([&] { lock_both(mutexes[0], mutexes[1]); });
    const std::jthread b([&] { lock_both(mutexes[1], mutexes[0]); });
    return ::pause();
  });
  expect_finding(outcome, "deadlock", "waits for a mutex of thread 2", "two(second)");
  expect_finding(outcome, "deadlock", "waits for a mutex of thread 3", "two(second)");
}

TEST(GuestThreads, AWaitThatNoThreadCanEndIsADeadlock) {
  const auto main = [] { return std::atomic<int>().wait(0), 0; };
  expect_finding(run_guest(main), "deadlock", "waits for another thread", ".wait(0)");
}

TEST(GuestThreads, AStuckRunShowsWhereEachThreadWaits) {
  const Outcome outcome = run_guest([] { return ::pause() + 1; });
  EXPECT_EQ(outcome.finding().check, "liveness.deadlock");
  EXPECT_TRUE(outcome.finding().context.contains("guest.1, thread 1 is in pause()"))
      << outcome.finding().context;
  EXPECT_TRUE(code_named_in(outcome.finding().context).contains("::pause()"));
}

std::vector<int> starts = {0};  // on the heap before main()

TEST(GuestProcess, EachStartHasFreshGlobalsAndACrashRunsNoDestructor) {
  struct Farewell {
    ~Farewell() { std::puts("destroyed"); }
  };
  std::multiset<std::string> lines;
  const auto body = [&](framework::Simulation& simulation) {
    const auto main = [](int /*argc*/, char** argv) {
      static const Farewell global;
      const Farewell local;
      std::cout << argv[1] << std::getenv("MORE") << ++starts[0] << '\n';
      return ::pause();
    };
    simulation.add_node(
        "n1", posix::program(main, {"node", "start"},
                             {.environment = {"MORE= number "},
                              .on_line = [&](std::string_view line) { lines.emplace(line); }}));
    simulation.add_client("operator", [&](io::Process& host) {
      (void)host.fibers.sleep_until(host.fibers.now() + 1s);
      simulation.crash("n1", 1s);
    });
    simulation.run();
  };
  EXPECT_TRUE(framework::run_one({.body = body}, 1, {.no_chance = true}).passed());
  EXPECT_EQ(lines, (std::multiset<std::string>{"start number 1", "start number 1"}));
  EXPECT_EQ(::waitpid(-1, nullptr, WNOHANG), -1);  // No process is left.
}

TEST(GuestProcess, ASeedDecidesTimeRandomnessAndAddresses) {
  const auto main = [] {
    std::uint64_t drawn = 0;
    CHECK(::getrandom(&drawn, sizeof drawn, 0) == sizeof drawn);
    std::string name = "/tmp/XXXXXX";
    ::close(::mkstemp(name.data()));
    std::cout << drawn << " " << std::random_device()() << " "
              << std::ifstream("/dev/urandom").get() << " " << std::time(nullptr) << " "
              << Clock::now().time_since_epoch().count() << " " << ::getpid() << " "
              << __builtin_ia32_rdtsc();
    // The sanitizer's allocator is the simulator's.
    if (!host::has_address_sanitizer())
      std::cout << name << " " << std::make_unique<int>().get() << " " << &drawn;
    return 0;
  };
  const Outcome first = run_guest(main, 5);
  const std::vector<std::string> litter(100, std::string(100, 'x'));
  const Outcome again = run_guest(main, 5);
  EXPECT_EQ(first.exit.output, again.exit.output);
  EXPECT_EQ(first.verdict.digest, again.verdict.digest);
  EXPECT_NE(first.exit.output, run_guest(main, 6).exit.output);
}

TEST(GuestProcess, FilesStayInTheSimulation) {
  const Outcome outcome = run_guest([] {
    namespace fs = std::filesystem;
    fs::create_directories("/perdure-guest/deep");
    std::ofstream("/perdure-guest/deep/a") << "text";
    fs::copy_file("/perdure-guest/deep/a", "/perdure-guest/b");
    std::cout << std::ifstream("/perdure-guest/b").rdbuf() << fs::exists("/etc/passwd")
              << fs::remove_all("/perdure-guest/deep");
    return 0;
  });
  EXPECT_EQ(outcome.exit.output, "text02") << outcome.finding().detail;
  EXPECT_FALSE(std::filesystem::exists("/perdure-guest"));
}

TEST(GuestProcess, ProcessesOfAHostShareFilesAndLocks) {
  std::string seen;
  const auto body = [&](framework::Simulation& simulation) {
    simulation.add_node("n1", framework::idle);
    simulation.add_client("host", [&](io::Process& host) {
      const auto try_lock = [] {
        return ::flock(::open("file", O_RDONLY), LOCK_EX | LOCK_NB) != 0 ? 1 : 0;
      };
      io::Group holder(host.fibers);
      holder.start("holder", [&] {
        seen += std::to_string(posix::run(host, [] {
                                 const int file = ::open("file", O_RDWR | O_CREAT, 0644);
                                 CHECK(::flock(file, LOCK_EX) == 0 && ::ftruncate(file, 1) == 0);
                                 *static_cast<char*>(::mmap(nullptr, 1, PROT_WRITE | PROT_READ,
                                                            MAP_SHARED, file, 0)) = 'M';
                                 return ::pause();
                               }).status);
      });
      (void)host.fibers.sleep_until(host.fibers.now() + 1s);
      seen += std::to_string(posix::run(host, try_lock).status) + " ";
      holder.stop();
      seen += " " + std::to_string(posix::run(host, try_lock).status);
      seen += posix::run(host, [] { return std::putchar(std::ifstream("file").get()); }).output;
    });
    simulation.run();
  };
  EXPECT_TRUE(framework::run_one({.body = body}, 1, {.no_chance = true}).passed());
  EXPECT_EQ(seen, "1 137 0M");
}

TEST(GuestNetwork, ALargeStreamArrivesWholeAfterItsWriterHasClosed) {
  constexpr std::size_t size = 3'000'000;
  const io::Main node = server([](int connection) {
    const std::string bytes(size, 'x');
    constexpr std::size_t piece = 1000;
    CHECK(::write(connection, bytes.data(), size / 2) == size / 2);
    for (std::size_t i = 0; i < size / 2; i += piece)
      CHECK(::write(connection, bytes.data(), piece) == piece);
    ::close(connection);
  });
  const auto main = [] {
    std::this_thread::sleep_for(10ms);
    const int socket = connect_to("n1");
    std::string bytes(size + 1, '\0');
    std::cout << ::recv(socket, bytes.data(), bytes.size(), MSG_WAITALL) << " "
              << connect_to("nobody") << " " << connect_to("localhost");
    return 0;
  };
  EXPECT_EQ(run_guest(main, 1, node).exit.output, "3000000 -2 -1");
}

TEST(GuestNetwork, OtherHostsCannotUseASocketOnTheLoopbackAddress) {
  const auto main = [] {
    std::this_thread::sleep_for(10ms);
    char byte = 0;
    return ::read(connect_to("n1"), &byte, 1) == 1 ? 1 : 0;
  };
  const auto greet = [](int connection) { CHECK(::write(connection, "!", 1) == 1); };
  EXPECT_EQ(run_guest(main, 1, server(greet)).exit.status, 1);
  EXPECT_EQ(run_guest(main, 1, server(greet, INADDR_LOOPBACK)).exit.status, 0);
}

// Without retransmissions, a client without a timeout would wait for ever.
TEST(GuestNetwork, ARequestToAHostWithoutPowerIsResetWhenItReturns) {
  int error = 0;
  const auto body = [&](framework::Simulation& simulation) {
    simulation.add_node("n1", server([](int /*connection*/) {}));
    simulation.add_client("client", [&](io::Process& host) {
      const auto main = [] {
        std::this_thread::sleep_for(10ms);
        const int socket = connect_to("n1");
        std::puts("connected");
        std::this_thread::sleep_for(1s);
        char byte = 0;
        return ::write(socket, "?", 1) == 1 && ::read(socket, &byte, 1) < 0 ? errno : 0;
      };
      error = posix::run(host, main,
                         {.on_line = [&](std::string_view) { simulation.cut_power("n1", 5s); }})
                  .status;
    });
    simulation.run();
  };
  EXPECT_TRUE(framework::run_one({.body = body}, 1, {.no_chance = true}).passed());
  EXPECT_EQ(error, ECONNRESET);
}

TEST(GuestFindings, AnUnsupportedCallIsNamedWithItsPlace) {
  expect_finding(run_guest([] { return ::mkfifo("a", 0600) + 1; }), "unsupported-call", "mknodat()",
                 "::mkfifo");
  expect_finding(run_guest([] { return ::fork() + 1; }), "unsupported-call", "a new process",
                 "::fork");
  const auto udp = [] { return ::socket(AF_INET, SOCK_DGRAM, 0) + 1; };
  expect_finding(run_guest(udp), "unsupported-call", "UDP", "SOCK_DGRAM");
  const auto raw = [] {
    int result = SYS_acct;
    asm volatile("syscall" : "+a"(result) : "D"(0) : "rcx", "r11");
    return result;
  };
  expect_finding(run_guest(raw), "unsupported-call", "acct()", "asm volatile");
}

TEST(GuestFindings, ARealFileIsRefused) {
  const int real = ::open("/dev/null", O_WRONLY);
  const auto main = [real] {
    for (int i = 0; i < 20; ++i) ::open("simulated", O_WRONLY | O_CREAT, 0600);
    return static_cast<int>(::write(real, "x", 1));
  };
  expect_finding(run_guest(main), "unsupported-call", "a real file", "::write");
  ::close(real);
}

TEST(GuestFindings, ACallOnTheSimulationIsRefused) {
  using Call = void (*)(framework::Simulation&, io::Process&);
  for (const Call call : std::initializer_list<Call>{
           [](auto& simulation, auto& /*host*/) { simulation.fail("lost", ""); },
           [](auto& simulation, auto& /*host*/) { simulation.crash("n1", 1s); },
           [](auto& /*simulation*/, auto& host) { (void)host.fibers.sleep_until(io::never); },
           [](auto& /*simulation*/, auto& host) { (void)host.disk.list(""); }}) {
    const auto body = [call](framework::Simulation& simulation) {
      simulation.add_node("n1", [&](io::Process& host) {
        posix::run(host, [&] { return call(simulation, host), 0; });
      });
      simulation.run();
    };
    EXPECT_TRUE(framework::detail_of({.body = body}).contains("cannot use Simulation"));
  }
}

// NOLINTNEXTLINE(performance-no-int-to-ptr): UBSan would report a null pointer first
int* volatile nowhere = reinterpret_cast<int*>(0xfa0);
volatile bool is_true = true;

int recurse(const int* depth) {
  const std::array<int, 100> frame = {*depth + 1};
  return is_true ? recurse(frame.data()) + frame.at(static_cast<std::size_t>(*depth % 2)) : 0;
}

TEST(GuestFindings, ADeathIsNamedWithItsPlace) {
  expect_finding(run_guest([] { return *nowhere; }), "segfault", "address 0xfa0", "*nowhere");
  expect_finding(run_guest([] { return std::stoi("x"); }), "exception", "std::invalid_argument",
                 "std::stoi");
  const auto give_up = [] { return std::fputs("no way\n", stderr), std::abort(), 0; };
  expect_finding(run_guest(give_up), "abort", "no way", "std::abort");
  const auto overflow = [] { return recurse(std::array{0}.data()); };
  expect_finding(run_guest(overflow), "stack-overflow", "overflowed", "depth");
  const auto write_to_closed_pipe = [] {
    std::array<int, 2> ends = {};
    return ::pipe(ends.data()) + ::close(ends[0]) + static_cast<int>(::write(ends[1], "x", 1));
  };
  expect_finding(run_guest(write_to_closed_pipe), "signal", "SIGPIPE", "::write");
}

TEST(GuestFindings, AnEndlessLoopIsAHang) {
  const Outcome outcome = run_guest([] {
    while (is_true) continue;
    return 0;
  });
  expect_finding(outcome, "hang", "1 s", "while (is_true)");
}

}  // namespace
