// A time zone of the database (zone_database.h), or a fixed offset.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/schedule/cron.h"

namespace perdure::schedule {

class Zone {
 public:
  // Takes an IANA name in any case, "Z", or an offset such as "+05:30". Error: invalid.
  static Result<Zone> named(std::string_view name);
  Zone(Zone&& other) noexcept;
  Zone& operator=(Zone&& other) noexcept;
  ~Zone();

  const std::string& name() const { return name_; }  // in its usual spelling
  LocalTime local(std::chrono::sys_seconds time) const;

  enum class Kind { unique, skipped, repeated };
  struct Occurrences {
    Kind kind = Kind::unique;
    // Unless the time is repeated they are equal. For a skipped time both are `change`.
    std::chrono::sys_seconds first, second;
    std::chrono::sys_seconds change;  // when the clocks were set; meaningless for a unique time
  };
  Occurrences occurrences(LocalTime time) const;

 private:
  struct Rules;

  Zone(std::string name, const Rules& rules);

  std::string name_;
  std::unique_ptr<const Rules> rules_;
};

}  // namespace perdure::schedule
