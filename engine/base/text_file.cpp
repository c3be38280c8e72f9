#include "engine/base/text_file.h"

#include <cstdint>
#include <locale>

namespace perdure {
namespace {

// `bytes` starts with a byte order mark. iconv is of no use here: it loads its converters from
// shared libraries, which the statically linked release cannot do.
Result<std::string> from_utf16(const std::string& bytes) {
  const std::size_t high = bytes.starts_with("\xFE") ? 0 : 1;
  std::u16string units;
  for (std::size_t at = 2; at + 1 < bytes.size(); at += 2) {
    units += static_cast<char16_t>(static_cast<std::uint8_t>(bytes[at + high]) << 8 |
                                   static_cast<std::uint8_t>(bytes[at + 1 - high]));
  }
  std::u8string text(units.size() * 3, u8'\0');
  std::mbstate_t state = {};
  const char16_t* const end = units.data() + units.size();
  const char16_t* read = nullptr;
  char8_t* written = nullptr;
  std::use_facet<std::codecvt<char16_t, char8_t, std::mbstate_t>>(std::locale::classic())
      .out(state, units.data(), end, read, text.data(), text.data() + text.size(), written);
  if (read != end || bytes.size() % 2 != 0) {
    return fail(Code::failed, "it is not valid UTF-16; save it as UTF-8");
  }
  return std::string(text.data(), written);
}

}  // namespace

Result<std::string> utf8_of_file(std::string bytes) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) return from_utf16(bytes);
  if (bytes.starts_with("\xEF\xBB\xBF")) bytes.erase(0, 3);
  return bytes;
}

Result<std::string> text_of_file(std::string bytes) {
  TRY(written, utf8_of_file(std::move(bytes)));
  std::string text;
  text.reserve(written.size());
  std::size_t returns = 0;  // A file that was converted twice has CR CR LF.
  for (const char c : written) {
    if (c != '\r') text.append(c == '\n' ? 0 : returns, '\n') += c;
    returns = c == '\r' ? returns + 1 : 0;
  }
  text.append(returns, '\n');
  return text;
}

}  // namespace perdure
