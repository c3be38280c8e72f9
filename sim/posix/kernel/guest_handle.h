// The real process in which a guest runs, and its memory.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "sim/posix/guest/guest.h"
#include "sim/posix/protocol.h"

namespace perdure::posix {

class GuestHandle {
 public:
  // If `is_debugged`, this process becomes the guest, and its child goes on as the simulator. A
  // debugger therefore stays with the guest.
  GuestHandle(const GuestProgram& program, bool is_debugged);
  ~GuestHandle();
  GuestHandle(const GuestHandle&) = delete;
  GuestHandle& operator=(const GuestHandle&) = delete;

  // A guest that has vanished gives a report of its death. The next call overwrites the report.
  const Report& receive();
  const Report& exchange(const Command& command);
  long execute(const SystemCall& call);
  bool is_debugged() const { return is_debugged_; }

  // These fail the call with EFAULT.
  std::string read_bytes(Address address, std::size_t bytes) const;
  std::string read_text(Address address, std::size_t bytes_max) const;  // or with ENAMETOOLONG
  void write_bytes(Address address, std::string_view bytes) const;
  template <class T>
  T read(Address address) const {
    T value = {};
    read_into(address, &value, sizeof value);
    return value;
  }
  template <class T>
  void write(Address address, const T& value) const {
    write_bytes(address, {reinterpret_cast<const char*>(&value), sizeof value});
  }

 private:
  void read_into(Address address, void* into, std::size_t bytes) const;

  const bool is_debugged_;
  pid_t process_ = 0;
  int channel_ = -1;
  Report report_;
};

}  // namespace perdure::posix
