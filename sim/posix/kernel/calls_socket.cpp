// The calls of sockets, and the lookup of names.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "sim/framework/world/universe.h"
#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/pipes.h"
#include "sim/posix/kernel/tcp.h"

namespace perdure::posix {
namespace {

constexpr int type_flags = SOCK_NONBLOCK | SOCK_CLOEXEC;
constexpr std::size_t option_bytes_max = 256;

std::shared_ptr<Socket> socket_at(Thread& thread, int descriptor) {
  return thread.descriptors.get<Socket>(descriptor, ENOTSOCK);
}

std::shared_ptr<TcpSocket> tcp_socket_at(Thread& thread, int descriptor) {
  (void)socket_at(thread, descriptor);
  return thread.descriptors.get<TcpSocket>(descriptor, EINVAL);
}

void require_stream(int type) {
  if ((type & ~type_flags) != SOCK_STREAM)
    throw CallUnsupported{"UDP, or any type but SOCK_STREAM"};
}

// The host has only IPv4. The C library itself tries other families, and does without them.
int open_socket(Thread& thread, int family, int type) {
  fail_if(family != AF_INET, EAFNOSUPPORT);
  require_stream(type);
  return thread.descriptors.add(std::make_shared<TcpSocket>(thread.machine, type & SOCK_NONBLOCK),
                                type);
}

void open_socket_pair(Thread& thread, int family, int type, int /*protocol*/, Address into) {
  fail_if(family != AF_UNIX, EOPNOTSUPP);
  require_stream(type);
  const DescriptionPair ends = make_socket_pair(type & SOCK_NONBLOCK);
  thread.guest.write(into, std::array{thread.descriptors.add(ends[0], type),
                                      thread.descriptors.add(ends[1], type)});
}

sockaddr_in read_address(Thread& thread, Address address, socklen_t bytes) {
  fail_if(bytes < sizeof(sockaddr_in), EINVAL);
  const auto found = thread.guest.read<sockaddr_in>(address);
  fail_if(found.sin_family != AF_INET, EAFNOSUPPORT);
  return found;
}

// `length` has the capacity, and gets the size.
void write_sized(Thread& thread, std::string_view value, Address into, Address length) {
  const int capacity = thread.guest.read<int>(length);
  fail_if(capacity < 0, EINVAL);
  thread.guest.write_bytes(into, value.substr(0, static_cast<std::size_t>(capacity)));
  thread.guest.write(length, static_cast<socklen_t>(value.size()));
}

int accept_connection(Thread& thread, int descriptor, Address peer, Address length, int flags) {
  fail_if((flags & ~type_flags) != 0, EINVAL);
  const auto socket = tcp_socket_at(thread, descriptor)->accept(thread, flags & SOCK_NONBLOCK);
  if (peer != 0) write_sized(thread, socket->first_peer_address(), peer, length);
  return thread.descriptors.add(socket, flags);
}

void require_plain_flags(int flags) {
  constexpr int known =
      MSG_PEEK | MSG_DONTWAIT | MSG_NOSIGNAL | MSG_WAITALL | MSG_MORE | MSG_EOR | MSG_CMSG_CLOEXEC;
  if ((flags & ~known) != 0) throw CallUnsupported{fmt::format("the flags {:#x}", flags & ~known)};
}

std::size_t receive_into(Thread& thread, int descriptor, const Buffers& into, int flags) {
  fail_if((flags & MSG_ERRQUEUE) != 0, EAGAIN);  // That queue is always empty.
  require_plain_flags(flags);
  const std::shared_ptr<Socket> socket = socket_at(thread, descriptor);
  std::string bytes = socket->read(thread, into.size(), flags);
  const bool wants_all = (flags & (MSG_WAITALL | MSG_PEEK)) == MSG_WAITALL;
  try {
    for (std::size_t before = 0;
         wants_all && before < bytes.size() && bytes.size() < into.size();) {
      before = bytes.size();
      bytes += socket->read(thread, into.size() - before, flags);
    }
  } catch (const CallFailed&) {  // NOLINT(bugprone-empty-catch): what has arrived is returned
  }
  return into.scatter(bytes);
}

std::size_t send_from(Thread& thread, int descriptor, const Buffers& from, int flags) {
  require_plain_flags(flags);
  return socket_at(thread, descriptor)->write(thread, from.gather(), flags);
}

Buffers buffers_of(Thread& thread, const msghdr& message) {
  return Buffers::of_vector(thread.guest, reinterpret_cast<Address>(message.msg_iov),
                            static_cast<long>(message.msg_iovlen));
}

void set_option(Thread& thread, int descriptor, int level, int name, Address from,
                socklen_t bytes) {
  const std::shared_ptr<Socket> socket = socket_at(thread, descriptor);
  fail_if(bytes > option_bytes_max || (level == SOL_SOCKET && bytes < sizeof(int)), EINVAL);
  if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO)) {
    fail_if(bytes < sizeof(timeval), EINVAL);
    const long microseconds = thread.guest.read<timeval>(from).tv_usec;
    fail_if(microseconds < 0 || microseconds >= 1'000'000, EDOM);
  }
  socket->options[{level, name}] = thread.guest.read_bytes(from, bytes);
  if (auto* const tcp = dynamic_cast<TcpSocket*>(socket.get())) tcp->apply_options();
}

int computed_option(Socket& socket, int name) {
  const auto* const tcp = dynamic_cast<TcpSocket*>(&socket);
  switch (name) {
    case SO_ERROR: return socket.take_error();
    case SO_TYPE: return SOCK_STREAM;
    case SO_DOMAIN: return tcp != nullptr ? AF_INET : AF_UNIX;
    case SO_ACCEPTCONN: return tcp != nullptr && tcp->is_listening() ? 1 : 0;
    case SO_RCVBUF:
    case SO_SNDBUF: return Connection::buffer_bytes;
    default: return 0;
  }
}

void get_option(Thread& thread, int descriptor, int level, int name, Address into, Address length) {
  const std::shared_ptr<Socket> socket = socket_at(thread, descriptor);
  const int computed = level == SOL_SOCKET ? computed_option(*socket, name) : 0;
  std::string value(reinterpret_cast<const char*>(&computed), sizeof computed);
  if (level == SOL_SOCKET && name == SO_LINGER) value.resize(sizeof(linger));
  if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO))
    value.resize(sizeof(timeval));
  if (const auto set = socket->options.find({level, name}); set != socket->options.end())
    value = set->second;
  write_sized(thread, value.substr(0, thread.guest.read<socklen_t>(length)), into, length);
}

in_addr_t resolve_name(Thread& thread, Address text) {
  const std::string name = thread.guest.read_text(text, page_bytes);
  const auto addresses = thread.machine.world.names.resolve(name, io::never);
  const bool exists =
      name == "localhost" || thread.machine.shard.universe().find_host(name) != nullptr;
  fail_if(!addresses, exists ? EAGAIN : ENOENT);
  return ::inet_addr(addresses->front().c_str());
}

void add_transfer_calls(CallTable& table) {
  table.add(SYS_sendto,
            [](Thread& thread, int descriptor, Address from, std::size_t bytes, int flags) {
              return send_from(thread, descriptor, {thread.guest, from, bytes}, flags);
            });
  table.add(SYS_recvfrom, [](Thread& thread, int descriptor, Address into, std::size_t bytes,
                             int flags, Address peer, Address length) {
    const std::size_t count = receive_into(thread, descriptor, {thread.guest, into, bytes}, flags);
    if (peer != 0) write_sized(thread, "", peer, length);
    return count;
  });
  table.add(SYS_sendmsg, [](Thread& thread, int descriptor, Address header, int flags) {
    const auto message = thread.guest.read<msghdr>(header);
    if (message.msg_controllen != 0) throw CallUnsupported{"control messages"};
    return send_from(thread, descriptor, buffers_of(thread, message), flags);
  });
  table.add(SYS_recvmsg, [](Thread& thread, int descriptor, Address header, int flags) {
    auto message = thread.guest.read<msghdr>(header);
    const std::size_t count = receive_into(thread, descriptor, buffers_of(thread, message), flags);
    message.msg_namelen = 0;
    message.msg_controllen = 0;
    message.msg_flags = 0;
    thread.guest.write(header, message);
    return count;
  });
}

}  // namespace

void add_socket_calls(CallTable& table) {
  add_transfer_calls(table);
  table.add(SYS_socket, open_socket);
  table.add(SYS_socketpair, open_socket_pair);
  table.add(SYS_bind, [](Thread& thread, int descriptor, Address address, socklen_t bytes) {
    tcp_socket_at(thread, descriptor)->bind(read_address(thread, address, bytes));
  });
  table.add(SYS_connect, [](Thread& thread, int descriptor, Address address, socklen_t bytes) {
    tcp_socket_at(thread, descriptor)->connect(thread, read_address(thread, address, bytes));
  });
  table.add(SYS_listen, [](Thread& thread, int descriptor) {
    tcp_socket_at(thread, descriptor)->listen(thread);
  });
  table.add(SYS_accept4, accept_connection);
  table.add(SYS_accept, [](Thread& thread, int descriptor, Address peer, Address length) {
    return accept_connection(thread, descriptor, peer, length, 0);
  });
  table.add(SYS_shutdown, [](Thread& thread, int descriptor, int how) {
    const std::shared_ptr<Socket> socket = socket_at(thread, descriptor);
    fail_if(how < SHUT_RD || how > SHUT_RDWR, EINVAL);
    socket->shut_down(how != SHUT_WR, how != SHUT_RD);
  });
  table.add(SYS_getsockname, [](Thread& thread, int descriptor, Address into, Address length) {
    write_sized(thread, socket_at(thread, descriptor)->own_address(), into, length);
  });
  table.add(SYS_getpeername, [](Thread& thread, int descriptor, Address into, Address length) {
    write_sized(thread, socket_at(thread, descriptor)->peer_address(), into, length);
  });
  table.add(SYS_setsockopt, set_option);
  table.add(SYS_getsockopt, get_option);
  table.add(call_resolve_name, resolve_name);
}

}  // namespace perdure::posix
