#include "host/input/variables.h"

#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace perdure::host {
namespace {

constexpr std::size_t nowhere = std::string_view::npos;

std::size_t name_size(std::string_view text) {
  if (text.empty() || std::isdigit(static_cast<unsigned char>(text.front())) != 0) return 0;
  const auto is_of_name = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return static_cast<std::size_t>(std::ranges::find_if_not(text, is_of_name) - text.begin());
}

bool starts_with_percent_escape(std::string_view text) {
  const auto is_digit = [](unsigned char c) { return std::isxdigit(c) != 0; };
  return text.size() >= 3 && std::ranges::all_of(text.substr(1, 2), is_digit);
}

// The size of the variable at the start of `text`, or 0.
std::size_t variable_size(std::string_view text) {
  constexpr auto brackets = std::to_array<std::pair<std::string_view, std::string_view>>(
      {{"${{", "}}"}, {"${", "}"}, {"$(", ")"}, {"{{", "}}"}, {"`", "`"}});
  for (const auto& [open, close] : brackets) {
    if (!text.starts_with(open)) continue;
    const std::size_t end = text.find(close, open.size());
    if (end != nowhere) return end + close.size();
    return open.starts_with('$') ? open.size() + name_size(text.substr(open.size())) : 0;
  }
  if (!text.starts_with('$') && !text.starts_with('%')) return 0;
  const std::size_t end = 1 + name_size(text.substr(1));
  if (end == 1) return 0;
  if (text.starts_with('$')) return end;
  const std::string_view rest = text.substr(end);
  const bool is_encoded = starts_with_percent_escape(text) && starts_with_percent_escape(rest);
  return rest.starts_with('%') && !is_encoded ? end + 1 : 0;
}

std::string_view first_variable(std::string_view text) {
  for (; !text.empty(); text.remove_prefix(1)) {
    if (const std::size_t size = variable_size(text)) return text.substr(0, size);
  }
  return {};
}

// `text` is a secret, or a list of them such as "user:password" or "key=Bearer token".
std::string_view variable_among_secrets(std::string_view text) {
  if (is_only_a_variable(text)) return text;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(":=, "));
    if (is_only_a_variable(word)) return word;
    text.remove_prefix(std::min(word.size() + 1, text.size()));
  }
  return {};
}

// Whether the path `value` exists as far as its last variable.
bool names_existing_file(std::string_view value) {
  for (const std::string_view scheme : {"file://", "unix:"}) {
    if (value.starts_with(scheme)) value.remove_prefix(scheme.size());
  }
  std::size_t last = 0;
  for (std::size_t at = 0; at < value.size(); ++at) {
    if (variable_size(value.substr(at)) != 0) last = at;
  }
  return ::access(std::string(value.substr(0, value.find('/', last))).c_str(), F_OK) == 0;
}

}  // namespace

bool is_only_a_variable(std::string_view secret) {
  if (secret.empty() || variable_size(secret) != secret.size()) return false;
  const auto is_lower = [](unsigned char c) { return std::islower(c) != 0; };
  return secret.ends_with('}') || secret.ends_with(')') || std::ranges::none_of(secret, is_lower);
}

VariableCheck::VariableCheck(std::span<const std::string> environment) {
  const std::string start = std::string(literal_values_variable) + '=';
  for (const std::string& entry : environment) {
    if (!entry.starts_with(start)) continue;
    is_off_ = std::ranges::any_of(std::array{"true", "yes", "on", "1"}, [&](const char* word) {
      return ::strcasecmp(entry.substr(start.size()).c_str(), word) == 0;
    });
  }
}

std::string_view VariableCheck::find(std::string_view value) const {
  if (is_off_) return {};
  const std::size_t scheme = value.find("://");
  const std::size_t user = scheme == nowhere ? 0 : scheme + 3;
  const std::size_t host = value.substr(0, value.find('/', user)).rfind('@');
  if (host == nowhere || host < user) return first_variable(value);
  for (const std::string_view found : {first_variable(value.substr(0, user)),
                                       variable_among_secrets(value.substr(user, host - user))}) {
    if (!found.empty()) return found;
  }
  return first_variable(value.substr(host));
}

Result<void> VariableCheck::check(const std::string& origin, std::string_view value) {
  if (!is_off_ && (value == "~" || value.starts_with("~/"))) {
    warnings_.push_back(origin + ": '~' is taken as the name of a directory, not as your home");
  }
  const std::string variable(find(value));
  if (variable.empty()) return {};
  const std::string problem = origin + ": '" + variable + "' was not expanded";
  if (!names_existing_file(value)) {
    return fail(Code::invalid, problem + "; write the value of this variable, or set " +
                                   std::string(literal_values_variable) +
                                   "=true if you mean these characters");
  }
  warnings_.push_back(problem + "; using the existing path that has this in its name");
  return {};
}

void VariableCheck::warn_of(std::string_view entry) {
  const std::string name(entry.substr(0, entry.find('=')));
  const std::string_view value = entry.substr(std::min(name.size() + 1, entry.size()));
  if (name.ends_with("_TOKEN") || name.ends_with("_KEY") || name.ends_with("_HEADERS") ||
      name.ends_with("_SECRET")) {
    warn_of_secrets(name, value);
  } else if (const std::string variable(find(value)); !variable.empty()) {
    warnings_.push_back(name + ": '" + variable + "' was not expanded");
  }
}

void VariableCheck::warn_of_secrets(const std::string& origin, std::string_view text) {
  if (is_off_ || variable_among_secrets(text).empty()) return;
  warnings_.push_back(origin + " contains a variable that was not expanded");
}

bool is_shared_variable(std::string_view entry) {
  constexpr auto starts = std::to_array<std::string_view>({"AWS_",
                                                           "AZURE_",
                                                           "GOOGLE_SERVICE_ACCOUNT=",
                                                           "STORAGE_EMULATOR_HOST=",
                                                           "OTEL_",
                                                           "GOOGLE_APPLICATION_CREDENTIALS=",
                                                           "GCE_METADATA_HOST=",
                                                           "CLOUDSDK_",
                                                           "HTTP_PROXY=",
                                                           "HTTPS_PROXY=",
                                                           "NO_PROXY=",
                                                           "http_proxy=",
                                                           "https_proxy=",
                                                           "no_proxy=",
                                                           "SSL_CERT_",
                                                           "TMPDIR=",
                                                           "TZDIR=",
                                                           "RESTATE_AUTH_TOKEN=",
                                                           "RESTATE_ADMIN_URL=",
                                                           "RESTATE_INGRESS_URL="});
  return std::ranges::any_of(starts, [entry](auto start) { return entry.starts_with(start); });
}

}  // namespace perdure::host
