#include "net/config/text_file.h"

#include <fcntl.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "engine/base/text_file.h"
#include "net/loop/fd.h"

namespace perdure::net {
namespace {

constexpr std::size_t text_file_bytes_max = 1 << 20;

}  // namespace

Result<std::string> read_text_file(const std::string& path) {
  TRY(bytes, read_small_file(path));
  return text_of_file(std::move(bytes));
}

Result<std::string> read_small_file(const std::string& path) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.open()) return fail(Code::failed, std::generic_category().message(errno));
  std::string bytes;
  std::string piece(4096, '\0');
  while (const ::ssize_t count = ::read(file.get(), piece.data(), piece.size())) {
    if (count < 0) return fail(Code::failed, std::generic_category().message(errno));
    bytes.append(piece, 0, static_cast<std::size_t>(count));
    if (bytes.size() > text_file_bytes_max) return fail(Code::failed, "it is larger than 1 MiB");
  }
  return bytes;
}

}  // namespace perdure::net
