#include "engine/base/percent.h"

#include "engine/base/hex.h"

namespace perdure {
namespace {

std::string decode(std::string_view text, bool plus_is_blank) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::optional<std::string> byte = text[i] == '%' && i + 2 < text.size()
                                                ? from_hexadecimal(text.substr(i + 1, 2))
                                                : std::nullopt;
    if (byte) {
      out += *byte;
      i += 2;
    } else {
      out += plus_is_blank && text[i] == '+' ? ' ' : text[i];
    }
  }
  return out;
}

}  // namespace

std::string percent_decode(std::string_view text) { return decode(text, false); }
std::string form_decode(std::string_view text) { return decode(text, true); }

}  // namespace perdure
