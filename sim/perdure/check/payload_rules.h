// sim/perdure/check/payload_rules.h
//
// Checks after every record that no large payload (engine/tables/payloads.h) is leaked and no
// reference dangles.
//
//     a reference     in an unfinished or retained journal or result has its payload row
//     a payload row   is listed by an unfinished invocation, or has one expiry row, never both
//     an expiry row   has its payload row, and names the hour in which the reference expires
//     a number        is used once, and its row never changes
//
// It looks only at the invocations and payloads that the record touched.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/tables/rows.h"
#include "engine/tables/store.h"

namespace perdure::sim {

class PayloadRules {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  explicit PayloadRules(const Rows& rows) : rows_(rows) {}  // borrows them

  // The first rule that is broken after a record that wrote this, or an empty string.
  std::string broken_after(const tables::Store::Written&);

 private:
  using Id = wire::InvocationId;
  using Numbers = std::vector<std::uint64_t>;
  struct Payload {
    std::optional<Id> owner;
    std::set<tables::Bucket> hours;  // of its expiry rows
  };

  const std::string* row(std::string_view key) const;
  std::string note_key(const std::string& key);
  void note_range(const tables::KeyRange&);
  Numbers references_of(const Id&, std::string_view tail_key) const;
  std::string check_live(const Id&, const tables::InvocationRow&);
  std::string check_ended(const Id&, const tables::EndedRow&);
  std::string check_retained(const Id&, std::uint64_t number, WallTime until);
  std::string check_invocation(const Id&);
  std::string check_payload(std::uint64_t number);

  const Rows& rows_;
  tables::PartitionRow partition_;
  std::uint64_t last_before_ = 0;              // PartitionRow::last_payload before the record
  std::map<std::uint64_t, Payload> payloads_;  // that have a row of either kind
  std::map<Id, Numbers> live_;                 // what each unfinished invocation lists, if any
  std::set<Id> touched_ids_;
  std::set<std::uint64_t> touched_numbers_;
};

}  // namespace perdure::sim
