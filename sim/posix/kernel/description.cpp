#include "sim/posix/kernel/description.h"

#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "sim/posix/kernel/thread.h"

namespace perdure::posix {

Description::~Description() {
  for (Watcher* const watcher : std::exchange(watchers, {})) watcher->closed(*this);
}

void Description::notify(std::uint32_t events) {
  for (Watcher* const watcher : watchers) watcher->changed(*this, events);
}

struct stat Description::status_of_type(mode_t type) {
  struct stat status = {};
  status.st_mode = type | (type == S_IFDIR ? 0755 : 0644);
  status.st_nlink = 1;
  status.st_blksize = page_bytes;
  return status;
}

void Description::await(Thread& thread, std::uint32_t events, int message_flags, Instant deadline) {
  while ((readiness() & (events | POLLERR | POLLHUP)) == 0) {
    fail_if((flags & O_NONBLOCK) != 0 || (message_flags & MSG_DONTWAIT) != 0, EAGAIN);
    fail_if(!thread.wait_for({this}, deadline), EAGAIN);
  }
}

int Descriptors::add(std::shared_ptr<Description> description, int flags, int least) {
  int number = least;
  while (entries.contains(number)) number = number == STDERR_FILENO ? first_given : number + 1;
  fail_if(number >= count_max, EMFILE);
  entries[number] = {.description = std::move(description),
                     .closes_on_exec = (flags & O_CLOEXEC) != 0};
  return number;
}

std::shared_ptr<Description> Descriptors::get_for_transfer(int number) {
  if (number > STDERR_FILENO && number < first_given && !entries.contains(number))
    throw CallUnsupported{"a real file that was opened before the process started"};
  return get(number);
}

Descriptors::Entry& Descriptors::at(int number) {
  const auto found = entries.find(number);
  fail_if(found == entries.end(), EBADF);
  return found->second;
}

}  // namespace perdure::posix
