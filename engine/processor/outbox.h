// engine/processor/outbox.h
//
// Sends what the partition owes to others, from the rows, in order for each of them; and
// forgets it when it is applied there.
//
//     rows       head ........................ next
//     window         [ loaded, some done ] |  still only rows
//     lanes          to 3: 17 19 20       to 5: 18
//
// One lane a destination: its messages go in order, one record of several at a time, and
// the same again until it is applied (a mark there drops what comes twice).  What was
// done in all lanes up to some seq is truncated by a record.
//
// A destination that does not answer holds up its own lane only.  When the window is full it
// keeps what is on its way there, one message at least; the others for it are only rows again,
// and are read anew from there on once it answers.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>

#include "engine/base/usage.h"
#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/processor/bounds.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/rows.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class Outbox {
 public:
  static constexpr std::size_t batch_bytes = 1 << 20;

  // `next` is the seq that the next message will get.
  Outbox(io::World&, tables::Store&, Proposer&, Outbound&, PartitionId self, std::uint64_t head,
         std::uint64_t next, const Bounds&);

  void grew(std::uint64_t seq);  // this one is a row now; told in order
  // Until cancelled; its lanes are in the group.  Error: the store's.
  Result<void> run(io::Group&);

  // Proposes no truncation before `until`.  Delivery goes on.
  void hold_truncation(Instant until) { truncation_held_until_ = until; }

  std::size_t in_window() const { return window_.size(); }

  void check_against(const tables::AllRows& rows, bool is_settled) const;  // leader_invariants.cpp

 private:
  struct Message {
    wire::Command command;
    std::size_t bytes = 0;
  };
  struct Lane {
    std::deque<std::uint64_t> seqs;
    bool sending = false;
    std::size_t sent = 0;  // of them, in the record that is on its way
    Instant answered;      // or first asked
  };

  std::size_t room() const {
    return bounds_.outbox_messages - std::min(bounds_.outbox_messages, window_.size());
  }
  bool wants_more() const;
  Result<void> load();
  void make_room();
  Result<void> read_left();
  Result<void> read_left_of(PartitionId to, std::uint64_t& from);
  Result<void> read_next();
  void take(std::uint64_t seq, const std::string& row);
  void put(Lane& lane, std::uint64_t seq, wire::Command command, std::size_t bytes);
  void start_lanes(io::Group&);
  void serve(PartitionId to);
  std::string record_of(const Lane&, std::size_t& count) const;
  Result<void> truncate();

  io::World& world_;
  tables::Store& store_;
  Proposer& proposer_;
  Outbound& outbound_;
  const PartitionId self_;
  const Bounds bounds_;
  io::Event changed_;
  // The messages that their destinations have not applied yet.
  Usage<"processor.outbox_window", std::map<std::uint64_t, Message>> window_;
  std::map<PartitionId, Lane> lanes_;
  std::map<PartitionId, std::uint64_t> left_;  // only rows from that seq on, up to loaded_
  std::uint64_t loaded_;                       // all before it were loaded
  std::uint64_t next_;                         // all before it are rows, or were
  std::uint64_t truncated_;                    // all before it were proposed to go
  Instant truncation_held_until_;
};

}  // namespace perdure::processor
