#include "net/verbs/pause_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

#include "engine/base/text_file.h"
#include "engine/wire/values.h"
#include "net/loop/fd.h"

namespace perdure::net {

Result<std::set<std::string>> read_pause_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return fail(errno == ENOENT ? Code::not_found : Code::invalid,
                "cannot read '" + path + "': " + std::generic_category().message(errno));
  }
  std::ostringstream bytes;
  bytes << file.rdbuf();
  const Result<std::string> text = text_of_file(bytes.str());
  if (!text) return fail(Code::invalid, "cannot read '" + path + "': " + text.error().detail);
  std::istringstream lines(*text);
  std::set<std::string> ids;
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const std::string_view id = wire::bare_value(line);
    if (id.empty()) continue;
    const bool is_plain =
        std::ranges::all_of(id, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; });
    if (!is_plain || (!id.starts_with("vq_") && !id.starts_with("inv_"))) {
      return fail(Code::invalid, "'" + path + "' is not a file of 'perdure export --pause': line " +
                                     std::to_string(number) +
                                     " is no id of a queue or an invocation");
    }
    ids.emplace(id);
  }
  return ids;
}

Result<void> append_to_pause_file(const std::string& path, const std::vector<std::string>& ids) {
  std::string lines;
  for (const std::string& id : ids) lines.append(id) += '\n';
  const Fd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  bool is_written = file.open();
  for (std::string_view rest = lines; is_written && !rest.empty();) {
    const ::ssize_t count = ::write(file.get(), rest.data(), rest.size());
    is_written = count > 0;
    if (is_written) rest.remove_prefix(static_cast<std::size_t>(count));
  }
  if (is_written && ::fsync(file.get()) == 0) return {};
  return fail(Code::invalid,
              "cannot write '" + path + "': " + std::generic_category().message(errno));
}

}  // namespace perdure::net
