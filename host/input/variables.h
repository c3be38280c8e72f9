// Finds variables that a shell, Compose, Kubernetes or a template should have replaced in a value:
// ${X}, $X, $(X), `X`, %X% and {{X}}. Perdure expands none of them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::host {

// If this environment variable is true, every value is meant as it is written.
inline constexpr std::string_view literal_values_variable = "PERDURE_LITERAL_VALUES";

// The test for a secret, which may contain any character: whether all of it is one variable.
bool is_only_a_variable(std::string_view secret);

class VariableCheck {
 public:
  // `environment` has entries like "NAME=value".
  explicit VariableCheck(std::span<const std::string> environment);

  // Returns the first variable in `value`, or "". The user and password of a URL count as secrets.
  std::string_view find(std::string_view value) const;

  // Error: invalid, naming `origin` and the variable. A variable in the name of a file or directory
  // that exists only adds a warning, because a server may have its data there. So does a leading ~.
  Result<void> check(const std::string& origin, std::string_view value);

  // Adds a warning if an entry of the environment has a variable in its value.
  void warn_of(std::string_view entry);
  // The same for text with secrets, such as a header, in which only a whole word counts.
  void warn_of_secrets(const std::string& origin, std::string_view text);

  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  bool is_off_ = false;
  std::vector<std::string> warnings_;
};

// Whether Perdure reads this entry of the environment although it belongs to other software too.
bool is_shared_variable(std::string_view entry);

}  // namespace perdure::host
