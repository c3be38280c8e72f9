#include "net/sockets/address_race.h"

#include <algorithm>
#include <optional>
#include <set>

#include "engine/base/check.h"

namespace perdure::net {
namespace {

constexpr Duration attempt_delay = std::chrono::milliseconds(250);
constexpr Duration failed_attempt_pause = std::chrono::seconds(1);

class AddressRace {
 public:
  AddressRace(io::Fibers& fibers, std::span<const std::string> hosts, const ConnectAttempt& connect)
      : fibers_(fibers), hosts_(hosts), connect_(connect), changed_(fibers), attempts_(fibers) {}

  Result<std::size_t> run(Instant deadline) {
    Result<std::size_t> winner = await_winner(deadline);
    attempts_.stop();
    return winner;
  }

 private:
  Result<std::size_t> await_winner(Instant deadline) {
    const Duration delay = std::min(attempt_delay, (deadline - fibers_.now()) / 2);
    std::size_t started = 0;
    next_start_ = fibers_.now();
    while (!winner_) {
      if (failed_.size() == hosts_.size()) return std::unexpected(last_error_);
      if (fibers_.now() >= deadline) return timeout();
      if (started < hosts_.size() && fibers_.now() >= next_start_) {
        attempts_.start("connect", [this, index = started++] { attempt(index); });
        next_start_ = fibers_.now() + delay;
      }
      const Result<void> woken =
          changed_.wait(started < hosts_.size() ? std::min(next_start_, deadline) : deadline);
      if (!woken && woken.error().code == Code::cancelled) return std::unexpected(woken.error());
    }
    return *winner_;
  }

  void attempt(std::size_t index) {
    while (!winner_) {
      const Result<void> connected = connect_(index);
      changed_.notify_one();
      if (connected) {
        winner_ = winner_.value_or(index);
        return;
      }
      last_error_ = connected.error();
      if (failed_.insert(index).second) next_start_ = fibers_.now();
      if (!fibers_.sleep_until(fibers_.now() + failed_attempt_pause)) return;
    }
  }

  std::unexpected<Error> timeout() const {
    std::size_t silent = 0;
    while (failed_.contains(silent)) ++silent;
    return fail(Code::timed_out, "timed out connecting to " + hosts_[silent] +
                                     (failed_.empty() ? "" : "; " + last_error_.detail));
  }

  io::Fibers& fibers_;
  const std::span<const std::string> hosts_;
  const ConnectAttempt& connect_;
  io::Event changed_;
  io::Group attempts_;
  Instant next_start_;
  std::set<std::size_t> failed_;  // at least once
  Error last_error_{Code::failed, ""};
  std::optional<std::size_t> winner_;
};

}  // namespace

Result<std::size_t> race_addresses(io::Fibers& fibers, std::span<const std::string> hosts,
                                   Instant deadline, const ConnectAttempt& connect) {
  CHECK(!hosts.empty());
  return AddressRace(fibers, hosts, connect).run(deadline);
}

}  // namespace perdure::net
