// What the sender of a request may do, and to which services.
//
// A port authenticates the sender and attaches its permissions to the request (io::Request). The
// ingress, the admin API and SQL then enforce them where they read a service or a row.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace perdure::authz {

// A role has the right of its name. Every role but `invoke` also has `observe`, and `admin` has
// all.
enum class Right : std::uint8_t { invoke, observe, read, operate, deploy, admin };
inline constexpr std::array<Right, 6> all_rights = {Right::invoke,  Right::observe, Right::read,
                                                    Right::operate, Right::deploy,  Right::admin};
std::string_view name_of(Right right);

inline constexpr std::string_view all_services = "*";

class Permissions {
 public:
  // `pattern` names services as in engine/base/pattern.h. It contains no blank.
  void grant_role(Right role, std::string_view pattern);
  void grant(Right right, std::string_view pattern);
  void grant(const Permissions& other);

  const std::vector<std::string>& patterns(Right right) const {
    return patterns_.at(static_cast<std::size_t>(right));
  }

  // "observe:Orders* read:Orders*". Jobs store it.
  std::string text() const;
  // A word that this release does not know grants nothing.
  static Permissions from_text(std::string_view text);

 private:
  std::array<std::vector<std::string>, all_rights.size()> patterns_;
};

// A view of permissions, which must outlive it.
class Caller {
 public:
  // Null stands for a sender who may do everything, as on a port without tokens.
  explicit Caller(const Permissions* permissions) : permissions_(permissions) {}

  // `service` may be a pattern. The caller then needs the right for all that it matches.
  bool may(Right right, std::string_view service) const {
    return permissions_ == nullptr || has(right, service);
  }
  bool may_all(Right right) const { return may(right, all_services); }
  bool may_any(Right right) const {
    return permissions_ == nullptr || !permissions_->patterns(right).empty();
  }
  const Permissions* permissions() const { return permissions_; }

 private:
  bool has(Right right, std::string_view service) const;

  const Permissions* permissions_;
};

// The message of a 403.
std::string missing_right(Right right, std::string_view service);

// "Orders" for "Orders/key/handler".
inline std::string_view service_of_target(std::string_view target) {
  return target.substr(0, target.find('/'));
}

}  // namespace perdure::authz
