#include "net/peers/secret_forms.h"

#include <algorithm>

#include "engine/base/text_file.h"

namespace perdure::net {
namespace {

// The line of a UTF-16 file was cut at the byte 0x0A, which leaves half a unit in big-endian order.
std::string text_of_secret(std::string_view secret) {
  if (secret.starts_with("\xFE\xFF") && secret.size() % 2 != 0) secret.remove_suffix(1);
  std::string text = utf8_of_file(std::string(secret)).value_or(std::string(secret));
  text.erase(0, text.find_first_not_of(" \t\r"));
  text.erase(text.find_last_not_of(" \t\r") + 1);
  return text;
}

}  // namespace

std::vector<std::string> forms_of_secret(std::string_view secret) {
  std::vector<std::string> forms = {std::string(secret)};
  const std::string text = text_of_secret(secret);
  if (text.empty()) return forms;
  forms.insert(forms.end(), {text, "\xEF\xBB\xBF" + text});
  if (std::ranges::any_of(text, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
    return forms;
  for (const std::string& line : {text, text + '\r'}) {
    std::string little = "\xFF\xFE", big = "\xFE\xFF";
    for (const char c : line) {
      little.append({c, '\0'});
      big.append({'\0', c});
    }
    forms.insert(forms.end(), {little, big, big + '\0'});
  }
  return forms;
}

}  // namespace perdure::net
