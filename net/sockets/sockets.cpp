#include "net/sockets/sockets.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <system_error>

#include "net/sockets/address_race.h"
#include "net/sockets/listener.h"
#include "net/sockets/stream.h"

namespace perdure::net {
namespace {

constexpr Duration failed_address_avoided = std::chrono::seconds(20);
constexpr std::size_t rotations_max = 4096;

std::string message(int error) { return std::generic_category().message(error); }

bool set(int socket, int level, int option, int value) {
  return ::setsockopt(socket, level, option, &value, sizeof value) == 0;
}

Fd new_socket(int family) {
  return Fd(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

std::unexpected<Error> cannot_listen(const SocketAddress& address, int error) {
  if (error == EADDRINUSE && address.family() == AF_UNIX) {
    return fail(Code::conflict, "'" + address.path() +
                                    "' is in use, or is not a socket; stop the process that uses "
                                    "it or choose another path");
  }
  if (error == EADDRINUSE) {
    return fail(Code::conflict, "port " + std::to_string(address.port()) + " is in use (" +
                                    address.text() +
                                    "); stop the process that uses it or choose another port");
  }
  // An address that is not there may come with its network: another start may have it.
  const bool impossible = error == EACCES || error == EAFNOSUPPORT;
  return fail(impossible ? Code::invalid : Code::failed,
              "cannot listen on " + address.text() + ": " + message(error));
}

// A server that was killed leaves the file of its Unix socket behind.
void remove_stale_socket(const SocketAddress& address) {
  struct stat facts = {};
  if (::lstat(address.path().c_str(), &facts) != 0 || !S_ISSOCK(facts.st_mode)) return;
  const Fd probe = new_socket(AF_UNIX);
  if (::connect(probe.get(), address.raw(), address.size()) != 0 && errno == ECONNREFUSED) {
    ::unlink(address.path().c_str());
  }
}

// The error is an errno.
std::expected<Fd, int> listening_socket(const SocketAddress& address) {
  const bool is_unix = address.family() == AF_UNIX;
  Fd socket = new_socket(address.family());
  if (!socket.open()) return std::unexpected(errno);
  set(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);  // Old connections may linger in TIME_WAIT.
  if (address.family() == AF_INET6) set(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (is_unix) remove_stale_socket(address);
  if (::bind(socket.get(), address.raw(), address.size()) != 0 ||
      (is_unix && ::chmod(address.path().c_str(), 0660) != 0) ||
      ::listen(socket.get(), SOMAXCONN) != 0) {
    return std::unexpected(errno);
  }
  return socket;
}

// Gives up the caller's share of `socket` if no descriptor is left.
Result<Fd> duplicate_of(const SharedSocket& socket, Ports& ports) {
  Fd duplicate(::fcntl(socket.fd(), F_DUPFD_CLOEXEC, 0));
  if (duplicate.open()) return duplicate;
  const int error = errno;
  ports.closed(socket.address());
  return cannot_listen(socket.address(), error);
}

Result<SocketAddress> local_address(std::string_view text, io::Names& names) {
  if (text.starts_with(unix_scheme)) return SocketAddress::of_path(text.substr(unix_scheme.size()));
  TRY(where, parse_host_port(text));
  std::optional<SocketAddress> address = SocketAddress::literal(where.host, where.port);
  if (!address) {
    const auto found = names.resolve(where.host, io::never);
    if (!found) {  // who knows the name may come with the network, too
      const Code code = found.error().code;
      return fail(code == Code::not_found ? Code::failed : code, found.error().detail);
    }
    address = SocketAddress::literal(found->front(), where.port);
  }
  CHECK(address.has_value());
  return *address;
}

}  // namespace

Result<std::shared_ptr<SharedSocket>> Ports::share(const SocketAddress& address,
                                                   bool both_families) {
  const std::scoped_lock lock(mutex_);
  auto ours = listeners_.find(address.text());
  if (ours == listeners_.end()) {
    auto socket =
        listening_socket(both_families ? *SocketAddress::literal("::", address.port()) : address);
    if (both_families && !socket && socket.error() != EADDRINUSE)
      socket = listening_socket(address);
    if (!socket) return cannot_listen(address, socket.error());
    SocketAddress bound = SocketAddress::of_socket(socket->get());
    if (both_families) bound = *SocketAddress::literal("", bound.port());
    const Open opened{.socket = std::make_shared<SharedSocket>(*std::move(socket), bound, budget_)};
    ours = listeners_.emplace(bound.text(), opened).first;
  }
  ++ours->second.users;
  return ours->second.socket;
}

Result<Fd> Ports::listen(const SocketAddress& address) {
  TRY(socket, share(address, false));
  return duplicate_of(*socket, *this);
}

void Ports::closed(const SocketAddress& bound) {
  const std::scoped_lock lock(mutex_);
  const auto found = listeners_.find(bound.text());
  CHECK(found != listeners_.end());
  if (--found->second.users == 0) listeners_.erase(found);
}

Result<std::unique_ptr<io::Listener>> SocketStreams::listen(std::string_view text) {
  TRY(address, local_address(text, names_));
  TRY(socket, ports_.share(address, text.starts_with(':')));
  TRY(duplicate, duplicate_of(*socket, ports_));
  return std::make_unique<SocketListener>(loop_, ports_, std::move(socket), std::move(duplicate));
}

Result<std::unique_ptr<io::Stream>> SocketStreams::connect(std::string_view text,
                                                           Instant deadline) {
  TRY(stream, open(text, deadline));
  return std::move(stream);
}

// The addresses of a family take turns, because each may be a replica, and those that have failed
// lately come last. The families alternate (RFC 8305, section 4), starting with that of the
// resolver's first address that has not failed.
void SocketStreams::put_in_turn(const std::string& name, std::vector<std::string>& hosts) {
  if (rotations_.size() >= rotations_max) rotations_.clear();
  Rotation& rotation = rotations_[name];
  std::erase_if(rotation.failed_at, [this](const auto& each) {
    return loop_.clock.steady() - each.second >= failed_address_avoided;
  });
  const auto works = [&](const std::string& host) { return !rotation.failed_at.contains(host); };
  std::ranges::stable_partition(hosts, works);
  std::array<std::vector<std::string>, 2> families;
  for (const std::string& host : hosts)
    families.at(host.contains(':') == hosts.front().contains(':') ? 0 : 1).push_back(host);
  for (std::vector<std::string>& family : families) {
    const auto failed = std::ranges::partition_point(family, works);
    if (failed == family.begin()) continue;
    const auto turn = static_cast<std::ptrdiff_t>(rotation.connects) % (failed - family.begin());
    std::sort(family.begin(), failed);
    std::rotate(family.begin(), family.begin() + turn, failed);
  }
  ++rotation.connects;
  for (std::size_t rank = 0, next = 0; next < hosts.size(); ++rank) {
    for (const std::vector<std::string>& family : families) {
      if (rank < family.size()) hosts[next++] = family[rank];
    }
  }
}

Result<std::unique_ptr<SocketStream>> SocketStreams::open(std::string_view text, Instant deadline) {
  TRY(where, parse_host_port(text));
  if (where.port == 0) return fail(Code::invalid, "'" + std::string(text) + "' has no port");
  TRY(hosts, names_.resolve(where.host, deadline));
  const auto address_of = [&](const std::string& host) {
    return SocketAddress::literal(host, where.port);
  };
  std::erase_if(hosts, [&](const std::string& host) { return !address_of(host); });
  if (hosts.empty()) return fail(Code::not_found, "no IP address found for " + where.host);
  if (hosts.size() == 1) return connect_to(*address_of(hosts.front()), deadline);

  const std::string name(text);
  put_in_turn(name, hosts);
  std::vector<std::unique_ptr<SocketStream>> streams(hosts.size());
  std::size_t tried = 0;
  const Result<std::size_t> winner =
      race_addresses(loop_.scheduler, hosts, deadline, [&](std::size_t index) -> Result<void> {
        tried = std::max(tried, index + 1);
        TRY(stream, connect_to(*address_of(hosts[index]), io::never));
        streams[index] = std::move(stream);
        return {};
      });
  if (!winner && winner.error().code == Code::cancelled) return std::unexpected(winner.error());
  // An address that has lost despite its head start counts as failed.
  auto& failed_at = rotations_[name].failed_at;
  for (std::size_t i = 0; i < winner.value_or(tried); ++i)
    failed_at[hosts[i]] = loop_.clock.steady();
  if (!winner) return std::unexpected(winner.error());
  failed_at.erase(hosts[*winner]);
  return std::move(streams[*winner]);
}

Result<std::unique_ptr<SocketStream>> SocketStreams::connect_to(const SocketAddress& to,
                                                                Instant deadline) {
  const auto refused = [&](int error) {
    return fail(Code::failed, "cannot connect to " + to.text() + ": " + message(error));
  };
  Fd socket = new_socket(to.family());
  if (!socket.open()) return refused(errno);
  if (socket.get() >= ports_.budget().dialled_below) return refused(EMFILE);
  const int started = ::connect(socket.get(), to.raw(), to.size());
  if (started != 0 && errno != EINPROGRESS) return refused(errno);
  const int raw = socket.get();
  auto stream = std::make_unique<SocketStream>(loop_, std::move(socket), to);
  if (started != 0) TRY_VOID(stream->connected(deadline));
  // TCP lets a socket meet itself when its own port, drawn by the kernel, is the one
  // that it asks for.
  if (SocketAddress::of_socket(raw).text() == to.text()) return refused(ECONNREFUSED);
  return stream;
}

}  // namespace perdure::net
