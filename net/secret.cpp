#include "net/secret.h"

#include <algorithm>
#include <charconv>

#include "net/config/text_file.h"
#include "net/peers/handshake.h"
#include "net/peers/secret_forms.h"

namespace perdure::net {
namespace {

constexpr std::size_t secret_bytes_least = 16;

std::string hexadecimal(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const char byte : bytes) {
    text += digits[static_cast<unsigned char>(byte) >> 4];
    text += digits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

std::string sum(std::string_view secret, const io::Request& request, std::string_view body,
                std::int64_t at) {
  std::string message = std::to_string(at) + "\n" + request.method + "\n" + request.target + "\n";
  return hexadecimal(hmac_sha256(secret, message.append(body)));
}

std::int64_t milliseconds_of(WallTime time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

}  // namespace

Result<std::string> read_secret(const std::string& path) {
  const Result<std::string> bytes = read_small_file(path);
  if (!bytes || bytes->empty()) {
    return fail(Code::failed, "cannot read a secret from '" + path +
                                  "': " + (bytes ? "it is empty" : bytes.error().detail));
  }
  std::string line = bytes->substr(std::min(bytes->find_first_not_of(" \t\r\n"), bytes->size()));
  line.resize(std::min(line.find('\n'), line.size()));
  const std::size_t first = line.find_first_not_of(" \t\r");
  const std::size_t last = line.find_last_not_of(" \t\r");
  line = first == std::string::npos ? "" : line.substr(first, last - first + 1);
  if (line.size() < secret_bytes_least) {
    return fail(Code::invalid, "the secret in '" + path + "' is shorter than " +
                                   std::to_string(secret_bytes_least) + " bytes");
  }
  return line;
}

io::Header proof_of(std::string_view secret, const io::Request& request, std::string_view body,
                    WallTime now) {
  const std::int64_t at = milliseconds_of(now);
  return {std::string(proof_header), std::to_string(at) + " " + sum(secret, request, body, at)};
}

Result<void> admit(std::string_view secret, const io::Request& request, std::string_view body,
                   WallTime now) {
  const std::string* const shown = io::find_header(request.headers, proof_header);
  if (!shown)
    return fail(Code::fenced,
                "this request needs proof of the cluster's secret; pass --secret-file");
  std::int64_t at = 0;
  const auto [end, error] = std::from_chars(shown->data(), shown->data() + shown->size(), at);
  const bool whole = error == std::errc() && end != shown->data() + shown->size() && *end == ' ';
  if (!whole) return fail(Code::fenced, "the proof of the secret is malformed");
  const std::int64_t age = milliseconds_of(now) - at;
  const auto most = std::chrono::duration_cast<std::chrono::milliseconds>(proof_age_max).count();
  if (age > most || age < -most) {
    return fail(
        Code::fenced,
        "the proof of the secret has expired; check that the clocks of both machines agree");
  }
  const std::string_view theirs(end + 1, shown->data() + shown->size());
  const auto fits = [&](const std::string& form) {
    return same_bytes(theirs, sum(form, request, body, at));
  };
  if (std::ranges::none_of(forms_of_secret(secret), fits)) {
    return fail(Code::fenced,
                "the proof of the secret does not match the request; check that --secret-file has "
                "the cluster's secret");
  }
  return {};
}

}  // namespace perdure::net
