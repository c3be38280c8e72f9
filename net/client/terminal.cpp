#include "net/client/terminal.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "engine/base/text_file.h"
#include "engine/wire/json.h"
#include "net/client/api_client.h"
#include "net/client/text.h"
#include "net/loop/fd.h"

namespace perdure::net::client {

Result<std::string> argument_bytes(const std::string& argument) {
  const bool is_piped = argument == "-" || argument == "@-";
  if (!is_piped && !argument.starts_with('@')) return argument;
  const std::string name = is_piped ? "standard input" : "'" + argument.substr(1) + "'";
  std::string bytes, piece(64 << 10, '\0');
  const Fd file(is_piped ? ::dup(STDIN_FILENO) : ::open(argument.c_str() + 1, O_RDONLY));
  while (bytes.size() <= ApiClient::body_bytes_max) {
    const ssize_t count = file.open() ? ::read(file.get(), piece.data(), piece.size()) : -1;
    if (count == 0) return bytes;
    if (count < 0) return fail(Code::invalid, "cannot read " + name + ": " + std::strerror(errno));
    bytes.append(piece, 0, static_cast<std::size_t>(count));
  }
  return fail(Code::invalid, name + " is larger than 256 MiB");
}

Result<std::string> argument_text(const std::string& argument) {
  TRY(bytes, argument_bytes(argument));
  Result<std::string> text = utf8_of_file(std::move(bytes));
  if (text && wire::utf8_prefix(*text) == text->size()) return text;
  return fail(Code::invalid, "'" + one_line(argument, 80) + "' is not text in UTF-8 or UTF-16");
}

Result<io::Headers> header_arguments(const std::vector<std::string>& arguments) {
  const auto is_of_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::strchr("!#$%&'*+-.^_`|~", c) != nullptr;
  };
  const auto is_control = [](unsigned char c) { return std::iscntrl(c) != 0 && c != '\t'; };
  const auto trimmed = [](std::string text) {
    text.erase(text.find_last_not_of(" \t") + 1);
    return text.erase(0, text.find_first_not_of(" \t"));
  };
  io::Headers headers;
  for (const std::string& argument : arguments) {
    const std::size_t separator = argument.find_first_of(":=");
    std::string name = trimmed(argument.substr(0, separator));
    if (separator == std::string::npos || name.empty() || !std::ranges::all_of(name, is_of_name) ||
        std::ranges::any_of(argument, is_control)) {
      // The rest may be a secret.
      return fail(Code::invalid, "--header '" + one_line(name.substr(0, name.find(' '))) +
                                     "...' must be 'NAME: VALUE', on one line");
    }
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    headers.push_back({std::move(name), trimmed(argument.substr(separator + 1))});
  }
  return headers;
}

void print(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

void print_note(const std::string& note) {
  std::fflush(stdout);
  std::fprintf(stderr, "%s\n", note.c_str());
}

}  // namespace perdure::net::client
