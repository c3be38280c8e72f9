#include "sim/posix/kernel/guest_handle.h"

#include <sched.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "engine/base/check.h"
#include "sim/framework/api/death_watch.h"
#include "sim/posix/kernel/errors.h"

namespace perdure::posix {
namespace {

void require_copied(ssize_t count, std::size_t bytes) {
  const bool may_use_process_vm_readv = count >= 0 || (errno != EPERM && errno != ENOSYS);
  CHECK(may_use_process_vm_readv);
  fail_if(std::cmp_not_equal(count, bytes), EFAULT);
}

iovec range_in_guest(Address address, std::size_t bytes) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): only Linux follows this pointer
  return {.iov_base = reinterpret_cast<void*>(address), .iov_len = bytes};
}

// Only one of a seed's processes runs at a time, and waking an idle core for each call is slow.
void stay_on_this_core() {
  static pid_t pinned = 0;
  if (std::exchange(pinned, ::getpid()) == ::getpid()) return;
  cpu_set_t cores = {};
  CPU_SET(static_cast<std::size_t>(std::max(::sched_getcpu(), 0)), &cores);
  ::sched_setaffinity(0, sizeof cores, &cores);
}

}  // namespace

GuestHandle::GuestHandle(const GuestProgram& program, bool is_debugged)
    : is_debugged_(is_debugged) {
  stay_on_this_core();
  std::array<int, 2> ends = {};
  CHECK(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) == 0);
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  CHECK(child >= 0);
  if ((child == 0) != is_debugged) become_guest(ends[1], program);
  if (is_debugged) framework::DeathWatch::restart_timers();
  process_ = is_debugged ? parent : child;
  ::close(ends[1]);
  channel_ = ends[0];
}

GuestHandle::~GuestHandle() {
  ::kill(process_, SIGKILL);
  ::close(channel_);
  ::waitpid(process_, nullptr, 0);
}

const Report& GuestHandle::receive() {
  if (::recv(channel_, &report_, sizeof report_, 0) <= 0)
    report_ = {.kind = Report::Kind::death, .death = {.signal = SIGKILL}};
  return report_;
}

const Report& GuestHandle::exchange(const Command& command) {
  ::send(channel_, &command, sizeof command, MSG_NOSIGNAL);
  return receive();
}

long GuestHandle::execute(const SystemCall& call) {
  const Report& report = exchange({.kind = Command::Kind::execute, .call = call});
  return report.kind == Report::Kind::result ? report.result : -ESRCH;
}

void GuestHandle::read_into(Address address, void* into, std::size_t bytes) const {
  const iovec here = {.iov_base = into, .iov_len = bytes};
  const iovec there = range_in_guest(address, bytes);
  if (bytes > 0) require_copied(::process_vm_readv(process_, &here, 1, &there, 1, 0), bytes);
}

std::string GuestHandle::read_bytes(Address address, std::size_t bytes) const {
  std::string content(bytes, '\0');
  read_into(address, content.data(), bytes);
  return content;
}

std::string GuestHandle::read_text(Address address, std::size_t bytes_max) const {
  std::string text;
  while (!text.contains('\0') && text.size() <= bytes_max) {
    const Address next = address + text.size();
    text += read_bytes(next, page_bytes - (next % page_bytes));  // The next page may be unmapped.
  }
  fail_if(text.find('\0') > bytes_max, ENAMETOOLONG);
  text.resize(text.find('\0'));
  return text;
}

void GuestHandle::write_bytes(Address address, std::string_view bytes) const {
  const iovec here = {.iov_base = const_cast<char*>(bytes.data()), .iov_len = bytes.size()};
  const iovec there = range_in_guest(address, bytes.size());
  if (!bytes.empty())
    require_copied(::process_vm_writev(process_, &here, 1, &there, 1, 0), bytes.size());
}

}  // namespace perdure::posix
