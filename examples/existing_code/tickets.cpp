// A ticket server on Boost.Asio and a pool of threads. Any node can issue tickets, from a block
// that it has reserved on a majority. A connection carries one request and one response:
//
//     take             a number, or "unavailable"
//     reserve FIRST    "ok", or "refused" and the first number that is still free there
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/asio.hpp>
#include <cstdio>
#include <fstream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "programs.h"

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using Addresses = std::vector<std::string>;

constexpr long block_size = 5;

std::string host_of(const std::string& address) { return address.substr(0, address.find(':')); }
std::string port_of(const std::string& address) { return address.substr(address.find(':') + 1); }

std::string verb_of(const std::string& line) { return line.substr(0, line.find(' ')); }

// Returns the response, or nothing.
std::string call(const std::string& address, const std::string& request, int timeout_s) {
  tcp::iostream stream;
  stream.expires_after(std::chrono::seconds(timeout_s));
  stream.connect(host_of(address), port_of(address));
  std::string response;
  stream << request << "\n" << std::flush;
  return std::getline(stream, response) && !stream.eof() ? response : "";
}

bool write_durably(const char* path, int flags, const std::string& text) {
  const int file = ::open(path, flags, 0644);
  if (file < 0) return false;
  const auto size = static_cast<ssize_t>(text.size());
  const bool is_durable =
      (size == 0 || ::write(file, text.data(), text.size()) == size) && ::fsync(file) == 0;
  ::close(file);
  return is_durable;
}

class Replica {
 public:
  Replica() {
    std::ifstream file("reserved");
    if (::access("reserved", F_OK) == 0 && !(file >> first_free_)) std::exit(1);
  }

  long first_free() {
    const std::lock_guard lock(mutex_);
    return first_free_;
  }

  std::string reserve(long first) {
    const std::lock_guard lock(mutex_);
    if (first < first_free_) return "refused " + std::to_string(first_free_);
    first_free_ = first + block_size;
    const bool is_stored =
        write_durably("reserved.new", O_WRONLY | O_CREAT | O_TRUNC, std::to_string(first_free_)) &&
        std::rename("reserved.new", "reserved") == 0 && write_durably(".", O_RDONLY, "");
    return is_stored ? "ok" : "";
  }

 private:
  std::mutex mutex_;
  long first_free_ = 0;
};

class Node {
 public:
  explicit Node(Addresses others) : others_(std::move(others)) {}

  std::string respond(const std::string& request) {
    if (verb_of(request) == "reserve") return replica_.reserve(std::stol(request.substr(8)));
    std::unique_lock lock(issuing_);
    if (next_ >= end_ && !reserve_block()) return "unavailable";
    lock.unlock(), lock.lock();  // BUG: race
    return std::to_string(next_++);
  }

 private:
  bool reserve_block() {
    const long first = std::max(replica_.first_free(), first_free_elsewhere_);
    std::size_t agreed = replica_.reserve(first) == "ok" ? 1 : 0;
    for (const std::string& other : others_) {
      const std::string response = call(other, "reserve " + std::to_string(first), 1);
      if (response == "ok") ++agreed;
      if (verb_of(response) != "refused") continue;
      first_free_elsewhere_ = std::max(first_free_elsewhere_, std::stol(response.substr(8)));
      ++agreed;  // BUG: failover
    }
    if (2 * agreed <= others_.size() + 1) return false;
    next_ = first;
    end_ = first + block_size;
    return true;
  }

  const Addresses others_;
  Replica replica_;
  std::mutex issuing_;
  long next_ = 0, end_ = 0, first_free_elsewhere_ = 0;
};

struct Session {
  tcp::socket socket;
  std::string line;
};

void accept_next(tcp::acceptor& acceptor, Node& node) {
  acceptor.async_accept([&](boost::system::error_code error, tcp::socket socket) {
    accept_next(acceptor, node);
    if (error) return;
    const auto session = std::make_shared<Session>(Session{std::move(socket), ""});
    const auto respond = [session, &node](boost::system::error_code failed, std::size_t bytes) {
      if (failed) return;
      session->line = node.respond(session->line.substr(0, bytes - 1)) + "\n";
      asio::async_write(session->socket, asio::buffer(session->line), [session](auto, auto) {});
    };
    asio::async_read_until(session->socket, asio::dynamic_buffer(session->line, 100), '\n',
                           respond);
  });
}

int serve(const std::string& address, Addresses others) {
  Node node(std::move(others));
  asio::io_context context;
  tcp::acceptor acceptor(
      context, *tcp::resolver(context).resolve(host_of(address), port_of(address)).begin());
  accept_next(acceptor, node);
  std::vector<std::thread> pool(4);
  for (std::thread& thread : pool) thread = std::thread([&] { context.run(); });
  for (std::thread& thread : pool) thread.join();
  return 0;
}

// Each request fails over to the next node.
int take(int count, const Addresses& nodes) {
  std::atomic<int> taken = 0;
  const auto take_one = [&] {
    for (const std::string& node : nodes) {
      const std::string response = call(node, "take", 3);
      if (response.empty() || response == "unavailable") continue;
      std::puts(response.c_str());
      ++taken;
      return;
    }
  };
  std::vector<std::thread> requests(static_cast<std::size_t>(count));
  for (std::thread& request : requests) request = std::thread(take_one);
  for (std::thread& request : requests) request.join();
  return taken == count ? 0 : 1;
}

}  // namespace

int tickets_main(int argc, char** argv) {
  const Addresses words(argv, argv + argc);
  if (argc >= 3 && words[1] == "serve") return serve(words[2], {words.begin() + 3, words.end()});
  if (argc >= 4 && words[1] == "take")
    return take(std::stoi(words[2]), {words.begin() + 3, words.end()});
  std::fputs("usage: tickets serve HOST:PORT OTHER_HOST:PORT... | take COUNT HOST:PORT...\n",
             stderr);
  return 2;
}
