#include "sim/posix/kernel/devices.h"

#include <unistd.h>

#include "sim/posix/kernel/process.h"

namespace perdure::posix {
namespace {

class Device final : public Description {
 public:
  enum class Source : std::uint8_t { nothing, zeros, random };

  // What is written goes to that standard stream, or nowhere if it is 0.
  Device(int open_flags, Source source, int stream)
      : Description(open_flags), source_(source), stream_(stream) {}

  std::string read(Thread& thread, std::size_t bytes_max, int /*message_flags*/) override {
    std::string bytes(source_ == Source::nothing ? 0 : bytes_max, '\0');
    if (source_ == Source::random) {
      for (char& byte : bytes) byte = static_cast<char>(thread.process.random.next());
    }
    return bytes;
  }
  std::size_t write(Thread& thread, std::string_view bytes, int /*message_flags*/) override {
    if (stream_ != 0) thread.process.print(stream_, bytes);
    return bytes.size();
  }
  struct stat status() const override { return status_of_type(S_IFCHR); }

 private:
  const Source source_;
  const int stream_;
};

}  // namespace

std::shared_ptr<Description> open_device(std::string_view path, int flags) {
  const auto open = [flags](Device::Source source, int stream = 0) {
    return std::make_shared<Device>(flags, source, stream);
  };
  if (path == "/dev/null" || path == "/dev/stdin") return open(Device::Source::nothing);
  if (path == "/dev/zero") return open(Device::Source::zeros);
  if (path == "/dev/random" || path == "/dev/urandom") return open(Device::Source::random);
  if (path == "/dev/stdout") return open(Device::Source::nothing, STDOUT_FILENO);
  if (path == "/dev/stderr") return open(Device::Source::nothing, STDERR_FILENO);
  return nullptr;
}

}  // namespace perdure::posix
