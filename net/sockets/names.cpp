#include "net/sockets/names.h"

#include <netdb.h>
#include <pthread.h>

#include <algorithm>
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "net/sockets/address.h"

namespace perdure::net {
namespace {

using Addresses = std::vector<std::string>;

constexpr Duration answer_life = std::chrono::seconds(1);
constexpr Duration slow_lookup = std::chrono::milliseconds(500);
constexpr std::size_t lookups_max = 256;  // at once, of one loop
constexpr std::size_t names_max = 4096;   // that are remembered

Result<Addresses> look_up_in_system(const std::string& host) {
  addrinfo hints = {};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (error != 0) {
    return fail(error == EAI_AGAIN ? Code::retry_later : Code::not_found,
                "name '" + host + "': " + ::gai_strerror(error));
  }
  Addresses addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::string text = SocketAddress::from(*one->ai_addr, one->ai_addrlen).host();
    if (std::ranges::find(addresses, text) == addresses.end()) addresses.push_back(std::move(text));
  }
  ::freeaddrinfo(found);
  return addresses;
}

}  // namespace

// Only the loop's thread uses it.
struct SystemNames::Name {
  bool is_looked_up = false;
  Instant asked_at, answered_at;
  Addresses addresses;  // of the last answer that had any, unless the name is gone
  Error error{Code::not_found, ""};
  std::vector<io::FiberId> waiting;

  void take(Result<Addresses> answer, Loop& loop) {
    is_looked_up = false;
    if (answer) {
      addresses = *std::move(answer);
      answered_at = loop.clock.steady();
    } else {
      if (answer.error().code == Code::not_found) addresses.clear();
      error.detail = answer.error().detail;
    }
    for (const io::FiberId fiber : std::exchange(waiting, {})) loop.scheduler.wake(fiber);
  }
};

// A lookup may outlive the loop that wanted it.
struct SystemNames::Mailbox {
  std::mutex mutex;
  Loop* loop = nullptr;
  std::size_t lookups = 0;
};

SystemNames::SystemNames(Loop& loop, LookUp look_up)
    : loop_(loop),
      look_up_(look_up ? std::move(look_up) : look_up_in_system),
      mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->loop = &loop;
}

SystemNames::~SystemNames() {
  const std::scoped_lock lock(mailbox_->mutex);
  mailbox_->loop = nullptr;
}

Result<void> SystemNames::begin_lookup(const std::string& host, const std::shared_ptr<Name>& name) {
  const auto refuse = [&host](const std::string& why) {
    return fail(Code::not_found, "cannot look up the name '" + host + "': " + why);
  };
  const std::scoped_lock lock(mailbox_->mutex);
  if (mailbox_->lookups == lookups_max)
    return refuse(std::to_string(lookups_max) + " other names are waiting for their DNS servers");
  try {
    std::thread([host, name, look_up = look_up_, mailbox = mailbox_] {
      ::pthread_setname_np(::pthread_self(), "names");
      Result<Addresses> answer = look_up(host);
      const std::scoped_lock posting(mailbox->mutex);
      --mailbox->lookups;
      if (Loop* const loop = mailbox->loop)
        loop->post([name, loop, answer = std::move(answer)] { name->take(answer, *loop); });
    }).detach();
  } catch (const std::system_error& error) {
    return refuse(error.what());
  }
  ++mailbox_->lookups;
  name->is_looked_up = true;
  name->asked_at = loop_.clock.steady();
  return {};
}

Result<Addresses> SystemNames::resolve(std::string_view host, Instant deadline) {
  if (SocketAddress::literal(host, 0)) return Addresses{std::string(host)};
  if (names_.size() >= names_max)
    std::erase_if(names_, [](const auto& each) { return !each.second->is_looked_up; });
  const auto [place, is_new] = names_.try_emplace(std::string(host));
  if (is_new) place->second = std::make_shared<Name>();
  const std::shared_ptr<Name> name = place->second;
  const bool is_known = !name->addresses.empty();
  if (is_known && loop_.clock.steady() - name->answered_at < answer_life) return name->addresses;
  if (!name->is_looked_up) {
    const Result<void> begun = begin_lookup(place->first, name);
    if (!begun && !is_known) return std::unexpected(begun.error());
  }
  if (is_known) deadline = std::min(deadline, name->asked_at + slow_lookup);
  const io::FiberId self = loop_.scheduler.self();
  io::Woken woken = io::Woken::by_waker;
  if (name->is_looked_up) name->waiting.push_back(self);
  while (woken == io::Woken::by_waker && std::ranges::count(name->waiting, self) > 0)
    woken = loop_.scheduler.park(deadline);
  const bool is_answered = std::erase(name->waiting, self) == 0;
  if (woken == io::Woken::by_cancel) return fail(Code::cancelled, "the DNS lookup was cancelled");
  if (!name->addresses.empty()) return name->addresses;
  if (is_answered) return std::unexpected(name->error);
  return fail(Code::timed_out, "the DNS lookup of '" + std::string(host) + "' timed out");
}

}  // namespace perdure::net
