#include "net/secret.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/hex.h"
#include "engine/base/text_file.h"
#include "engine/wire/values.h"
#include "net/access/roles.h"
#include "net/config/text_file.h"
#include "net/peers/handshake.h"
#include "net/peers/secret_forms.h"

namespace perdure::net {
namespace {

constexpr std::size_t secret_bytes_least = 16;

std::string sum(std::string_view secret, const io::Request& request, std::string_view body,
                std::int64_t at) {
  std::string message = std::to_string(at) + "\n" + request.method + "\n" + request.target + "\n";
  return hexadecimal(hmac_sha256(secret, message.append(body)));
}

std::int64_t milliseconds_of(WallTime time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

std::string_view trimmed_line(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t\r"), line.size()));
  return line.substr(0, line.find_last_not_of(" \t\r") + 1);
}

// Other lines are not refused, and are no secrets, because they may be old comments.
Result<void> add_accepted(std::string_view text, SecretFile& file) {
  constexpr std::size_t secrets_max = 4;
  constexpr std::string_view keyword = "accept";
  bool is_first = true;
  std::size_t number = 0;
  return for_each_line(text, [&](std::string_view line) -> Result<void> {
    ++number;
    line = trimmed_line(line);
    if (line.empty() || std::exchange(is_first, false) || line.starts_with('#')) return {};
    const std::size_t end = std::min(line.find_first_of(" \t:="), line.size());
    if (wire::keyword_of(line.substr(0, end)) != keyword) {
      file.warning = "line " + std::to_string(number) +
                     " is ignored; write 'accept SECRET' to accept a second secret";
      return {};
    }
    const std::string_view secret = trimmed_line(line.substr(std::min(end + 1, line.size())));
    if (secret.size() < secret_bytes_least)
      return fail(Code::invalid,
                  "the secret is shorter than " + std::to_string(secret_bytes_least) + " bytes");
    if (file.secrets.size() == secrets_max)
      return fail(Code::invalid,
                  "a file may have at most " + std::to_string(secrets_max) + " secrets");
    file.secrets.emplace_back(secret);
    return {};
  });
}

}  // namespace

Result<std::string> read_secret(const std::string& path) {
  TRY(file, read_secrets(path));
  return std::move(file.secrets.front());
}

Result<SecretFile> read_secrets(const std::string& path) {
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
  SecretFile file{.secrets = {std::move(line)}, .warning = {}};
  const Result<void> added = add_accepted(utf8_of_file(*bytes).value_or(""), file);
  if (!added) return fail(Code::invalid, "'" + path + "': " + added.error().detail);
  if (file.secrets.front().starts_with("# "))
    file.warning = "the first line looks like a comment, but it is the secret";
  return file;
}

Result<void> admit_any(const std::vector<std::string>& secrets, const io::Request& request,
                       std::string_view body, WallTime now) {
  CHECK(!secrets.empty());
  Result<void> admitted;
  for (const std::string& secret : secrets) {
    admitted = admit(secret, request, body, now);
    if (admitted) break;
  }
  return admitted;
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
