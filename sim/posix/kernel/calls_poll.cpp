// poll(), select() and epoll.
#include <sys/select.h>
#include <sys/syscall.h>

#include <cstring>
#include <span>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/epoll.h"
#include "sim/posix/kernel/files.h"

namespace perdure::posix {
namespace {

template <class T>
std::string_view bytes_of_all(const std::vector<T>& values) {
  return {reinterpret_cast<const char*>(values.data()), values.size() * sizeof(T)};
}

Instant deadline_in_ms(Thread& thread, int milliseconds) {
  return milliseconds < 0
             ? io::never
             : thread.machine.world.fibers.now() + std::chrono::milliseconds(milliseconds);
}

// Fills in `revents`, and returns how many requests have some. `always` is reported unasked.
int poll_until(Thread& thread, std::span<pollfd> requests, Instant deadline, std::uint32_t always) {
  for (bool may_wait = true;;) {
    std::vector<std::shared_ptr<Description>> held;  // Another thread may close them meanwhile.
    std::vector<Description*> watched;
    int ready = 0;
    for (pollfd& request : requests) {
      request.revents = request.fd < 0 ? 0 : POLLNVAL;
      if (thread.descriptors.entries.contains(request.fd)) {
        watched.push_back(held.emplace_back(thread.descriptors.get(request.fd)).get());
        std::uint32_t events = watched.back()->readiness();
        events |=
            ((events & POLLIN) != 0 ? POLLRDNORM : 0) | ((events & POLLOUT) != 0 ? POLLWRNORM : 0);
        request.revents =
            static_cast<short>(events & (static_cast<std::uint32_t>(request.events) | always));
      }
      if (request.revents != 0) ++ready;
    }
    if (ready > 0 || !may_wait) return ready;
    may_wait = thread.wait_for(watched, deadline);
  }
}

int poll_descriptors(Thread& thread, Address list, unsigned count, Instant deadline) {
  fail_if(count > Descriptors::count_max, EINVAL);
  std::vector<pollfd> requests(count);
  thread.guest.read_bytes(list, count * sizeof(pollfd))
      .copy(reinterpret_cast<char*>(requests.data()), count * sizeof(pollfd));
  const int ready = poll_until(thread, requests, deadline, POLLERR | POLLHUP);
  thread.guest.write_bytes(list, bytes_of_all(requests));
  return ready;
}

int select_descriptors(Thread& thread, int count, const std::array<Address, 3>& sets,
                       Instant deadline) {
  constexpr std::array<short, 3> events_of_set = {POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR,
                                                  POLLPRI};
  fail_if(count < 0, EINVAL);
  const auto bits = static_cast<std::size_t>(std::min(count, Descriptors::count_max));
  const std::size_t bytes = (bits + 63) / 64 * 8;
  std::vector<pollfd> requests;
  for (std::size_t set = 0; set < sets.size(); ++set) {
    const std::string wanted =
        sets.at(set) != 0 ? thread.guest.read_bytes(sets.at(set), bytes) : "";
    for (std::size_t bit = 0; bit < std::min(bits, 8 * wanted.size()); ++bit) {
      if ((wanted[bit / 8] >> (bit % 8) & 1) == 0) continue;
      (void)thread.descriptors.at(static_cast<int>(bit));
      requests.push_back({.fd = static_cast<int>(bit), .events = events_of_set.at(set)});
    }
  }
  const int ready = poll_until(thread, requests, deadline, 0);
  for (std::size_t set = 0; set < sets.size(); ++set) {
    std::string found(bytes, '\0');
    for (const pollfd& request : requests) {
      const auto bit = static_cast<std::size_t>(request.fd);
      if (request.events == events_of_set.at(set) && request.revents != 0)
        found[bit / 8] = static_cast<char>(found[bit / 8] | 1 << (bit % 8));
    }
    if (sets.at(set) != 0) thread.guest.write_bytes(sets.at(set), found);
  }
  return ready;
}

// The C library makes select() of this, and returns the time that is left.
int select_with_timeout(Thread& thread, int count, Address reading, Address writing, Address others,
                        Address timeout) {
  const Instant deadline = read_deadline(thread, timeout);
  const int ready = select_descriptors(thread, count, {reading, writing, others}, deadline);
  if (timeout != 0)
    thread.guest.write(timeout, timespec_of(deadline - thread.machine.world.fibers.now()));
  return ready;
}

void control_epoll(Thread& thread, int epoll, int operation, int descriptor, Address event) {
  const epoll_event wanted =
      operation == EPOLL_CTL_DEL ? epoll_event() : thread.guest.read<epoll_event>(event);
  (void)thread.descriptors.at(epoll);
  const std::shared_ptr<Description> target = thread.descriptors.get(descriptor);
  fail_if(dynamic_cast<OpenInode*>(target.get()) != nullptr || S_ISCHR(target->status().st_mode),
          EPERM);
  thread.descriptors.get<Epoll>(epoll, EINVAL)->control(operation, descriptor, *target, wanted);
}

std::size_t wait_for_events(Thread& thread, int descriptor, Address into, int count,
                            Instant deadline) {
  fail_if(count <= 0, EINVAL);
  const auto epoll = thread.descriptors.get<Epoll>(descriptor, EINVAL);
  for (bool may_wait = true;; may_wait = thread.wait_for({epoll.get()}, deadline)) {
    const std::vector<epoll_event> events = epoll->take_events(static_cast<std::size_t>(count));
    thread.guest.write_bytes(into, bytes_of_all(events));
    if (!events.empty() || !may_wait) return events.size();
  }
}

}  // namespace

void add_poll_calls(CallTable& table) {
  table.add(SYS_poll, [](Thread& thread, Address list, unsigned count, int timeout_ms) {
    return poll_descriptors(thread, list, count, deadline_in_ms(thread, timeout_ms));
  });
  table.add(SYS_ppoll, [](Thread& thread, Address list, unsigned count, Address timeout) {
    return poll_descriptors(thread, list, count, read_deadline(thread, timeout));
  });
  table.add(SYS_pselect6, select_with_timeout);
  table.add(SYS_epoll_create, [](Thread& thread, int size) {
    fail_if(size <= 0, EINVAL);
    return thread.descriptors.add(std::make_shared<Epoll>(), 0);
  });
  table.add(SYS_epoll_create1, [](Thread& thread, int flags) {
    fail_if((flags & ~EPOLL_CLOEXEC) != 0, EINVAL);
    return thread.descriptors.add(std::make_shared<Epoll>(), flags);
  });
  table.add(SYS_epoll_ctl, control_epoll);
  for (const long number : {SYS_epoll_wait, SYS_epoll_pwait}) {
    table.add(number, [](Thread& thread, int epoll, Address into, int count, int timeout_ms) {
      return wait_for_events(thread, epoll, into, count, deadline_in_ms(thread, timeout_ms));
    });
  }
  table.add(SYS_epoll_pwait2,
            [](Thread& thread, int epoll, Address into, int count, Address timeout) {
              return wait_for_events(thread, epoll, into, count, read_deadline(thread, timeout));
            });
}

}  // namespace perdure::posix
