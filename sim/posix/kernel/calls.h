// The table of simulated system calls. A call that is not in it fails the run.
#pragma once

#include <ctime>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "sim/posix/kernel/process.h"

namespace perdure::posix {

class CallTable {
 public:
  // `handler` takes the thread, and then as many of the call's arguments as it needs. It returns
  // the result, or nothing for 0. It reports an error by throwing CallFailed.
  template <class Handler>
  void add(long number, Handler handler) {
    add_function(number, +handler);
  }
  void add_constant(std::initializer_list<long> numbers, long result);

  long call(Thread& thread, const SystemCall& call) const;

 private:
  template <class Return, class... Parameters>
  void add_function(long number, Return (*handler)(Thread&, Parameters...)) {
    const auto convert = [handler]<std::size_t... Index>(Thread& thread, const SystemCall& call,
                                                         std::index_sequence<Index...>) {
      return handler(thread, static_cast<Parameters>(std::get<Index>(call.arguments))...);
    };
    handlers_[number] = [convert](Thread& thread, const SystemCall& call) -> long {
      if constexpr (std::is_void_v<Return>) {
        convert(thread, call, std::index_sequence_for<Parameters...>());
        return 0;
      } else {
        return static_cast<long>(convert(thread, call, std::index_sequence_for<Parameters...>()));
      }
    };
  }

  std::map<long, std::function<long(Thread&, const SystemCall&)>> handlers_;
};

const CallTable& system_calls();
std::string name_of_call(long number);

// Each is in the file calls_NAME.cpp.
void add_descriptor_calls(CallTable& table);
void add_file_calls(CallTable& table);
void add_memory_calls(CallTable& table);
void add_path_calls(CallTable& table);
void add_poll_calls(CallTable& table);
void add_socket_calls(CallTable& table);
void add_system_calls(CallTable& table);
void add_thread_calls(CallTable& table);
void add_time_calls(CallTable& table);

timespec timespec_of(Duration span);  // 0 for a negative one
// Both fail with EINVAL. A null pointer means no deadline.
Duration duration_of(const timespec& span);
Instant read_deadline(Thread& thread, Address span_or_time, bool is_absolute = false,
                      clockid_t clock = CLOCK_MONOTONIC);

// The buffers of readv() and the like. They fail with EINVAL or EFAULT.
class Buffers {
 public:
  Buffers(const GuestHandle& guest, Address address, std::size_t bytes);
  static Buffers of_vector(const GuestHandle& guest, Address vector, long count);

  std::size_t size() const { return size_; }
  std::string gather() const;
  std::size_t scatter(std::string_view bytes) const;  // returns their number

 private:
  void append(Address address, std::size_t bytes);

  const GuestHandle& guest_;
  std::vector<std::pair<Address, std::size_t>> parts_;
  std::size_t size_ = 0;
};

}  // namespace perdure::posix
