#include "net/sockets/sockets.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <system_error>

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

// The addresses of the family that the resolver prefers take turns, because each may be a replica.
// Those that have failed lately come last.
void SocketStreams::put_in_turn(const std::string& name, std::vector<std::string>& hosts) {
  if (rotations_.size() >= rotations_max) rotations_.clear();
  Rotation& rotation = rotations_[name];
  std::erase_if(rotation.failed_at, [this](const auto& each) {
    return loop_.clock.steady() - each.second >= failed_address_avoided;
  });
  const auto failed = std::ranges::stable_partition(
      hosts, [&rotation](const std::string& host) { return !rotation.failed_at.contains(host); });
  const bool prefers_v6 = hosts.front().contains(':');
  const auto others = std::stable_partition(
      hosts.begin(), failed.begin(),
      [prefers_v6](const std::string& host) { return host.contains(':') == prefers_v6; });
  const auto count = static_cast<std::size_t>(others - hosts.begin());
  if (count == 0) return;
  std::sort(hosts.begin(), others);
  std::rotate(hosts.begin(),
              hosts.begin() + static_cast<std::ptrdiff_t>(rotation.connects++ % count), others);
}

Result<std::unique_ptr<SocketStream>> SocketStreams::open(std::string_view text, Instant deadline) {
  TRY(where, parse_host_port(text));
  if (where.port == 0) return fail(Code::invalid, "'" + std::string(text) + "' has no port");
  TRY(hosts, names_.resolve(where.host, deadline));
  Result<std::unique_ptr<SocketStream>> last =
      fail(Code::not_found, "no IP address found for " + where.host);
  const std::string name(text);
  if (hosts.size() > 1) put_in_turn(name, hosts);
  auto left = static_cast<std::int64_t>(hosts.size());
  for (const std::string& host : hosts) {
    const Instant now = loop_.clock.steady();
    const Instant its_share = now + (deadline - now) / left--;  // who is silent leaves the rest
    const std::optional<SocketAddress> address = SocketAddress::literal(host, where.port);
    if (!address) continue;
    last = connect_to(*address, its_share);
    if (last || last.error().code == Code::cancelled) break;
    if (hosts.size() > 1) rotations_[name].failed_at[host] = loop_.clock.steady();
  }
  return last;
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
