#include "sim/posix/kernel/calls.h"

#include <fmt/format.h>
#include <sys/uio.h>

#include <algorithm>
#include <climits>

namespace perdure::posix {

void CallTable::add_constant(std::initializer_list<long> numbers, long result) {
  for (const long number : numbers)
    handlers_[number] = [result](Thread& /*thread*/, const SystemCall& /*call*/) { return result; };
}

long CallTable::call(Thread& thread, const SystemCall& call) const {
  const auto found = handlers_.find(call.number);
  if (found == handlers_.end()) throw CallUnsupported();
  return found->second(thread, call);
}

const CallTable& system_calls() {
  static const CallTable all = [] {
    CallTable table;
    for (const auto add :
         {add_descriptor_calls, add_file_calls, add_memory_calls, add_path_calls, add_poll_calls,
          add_socket_calls, add_system_calls, add_thread_calls, add_time_calls})
      add(table);
    return table;
  }();
  return all;
}

std::string name_of_call(long number) {
  static const std::map<long, std::string_view> names = {
      {call_switch_threads, "a lock operation"},
      {call_wait_for_clock, "a loop that reads the clock"},
      {call_resolve_name, "getaddrinfo()"},
#include <system_call_names.inc>  // cmake/posix.cmake makes it from the C library's headers
  };
  const auto found = names.find(number);
  return found != names.end() ? std::string(found->second) : fmt::format("system call {}", number);
}

Buffers::Buffers(const GuestHandle& guest, Address address, std::size_t bytes) : guest_(guest) {
  append(address, bytes);
}

Buffers Buffers::of_vector(const GuestHandle& guest, Address vector, long count) {
  fail_if(count < 0 || count > IOV_MAX, EINVAL);
  Buffers buffers(guest, 0, 0);
  for (std::size_t i = 0; std::cmp_less(i, count); ++i) {
    const auto part = guest.read<iovec>(vector + (i * sizeof(iovec)));
    buffers.append(reinterpret_cast<Address>(part.iov_base), part.iov_len);
  }
  return buffers;
}

// Linux, too, transfers less than it is asked to beyond some size.
void Buffers::append(Address address, std::size_t bytes) {
  constexpr std::size_t transfer_bytes_max = std::size_t{256} << 20;
  fail_if(bytes > SSIZE_MAX, EINVAL);
  size_ += parts_.emplace_back(address, std::min(bytes, transfer_bytes_max - size_)).second;
}

std::string Buffers::gather() const {
  std::string all;
  for (const auto& [address, bytes] : parts_) all += guest_.read_bytes(address, bytes);
  return all;
}

std::size_t Buffers::scatter(std::string_view bytes) const {
  std::string_view rest = bytes;
  for (const auto& [address, capacity] : parts_) {
    guest_.write_bytes(address, rest.substr(0, capacity));
    rest.remove_prefix(std::min(capacity, rest.size()));
  }
  return bytes.size();
}

}  // namespace perdure::posix
