#include "sim/perdure/check/copy_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "engine/log/messages.h"

namespace perdure::sim {

namespace {

const DurableCopies::Copy* find(const DurableCopies::Copies& copies, LogletId loglet) {
  const auto found = copies.find(loglet);
  return found == copies.end() ? nullptr : &found->second;
}

}  // namespace

const DurableCopies& CopyWords::look(NodeId node) {
  DurableCopies& copies = nodes_.try_emplace(node, "wal/0").first->second;
  copies.look(disk_of_(node));
  return copies;
}

void CopyWords::told(NodeId by, std::string_view frame) {
  const auto kind = log::kind_of_frame(frame);
  if (!kind || *kind != log::FrameKind::stored) return;
  const auto stored = log::decode_stored(frame);
  if (!stored) return;
  // A copy that was repaired may have holes, and takes no more; its writer does not count it.
  if (stored->status == log::StoredStatus::sealed) return;
  const Offset settled = settled_(stored->loglet);
  if (stored->durable <= settled) return;
  const DurableCopies::Copy* const copy = find(look(by).copies(), stored->loglet);
  for (Offset at = settled.next(); at <= stored->durable; at = at.next()) {
    if (copy != nullptr && copy->holds(at)) continue;
    return fail(
        by, stored->loglet,
        fmt::format(
            "is reported as durable up to offset {}, but offset {} is not durable on this node",
            stored->durable.raw(), at.raw()));
  }
}

void CopyWords::answered(NodeId by, std::string_view question, std::string_view answer) {
  const auto asked = wire::decode<log::Question>(question);
  if (!asked) return;
  const auto* const seal = std::get_if<log::SealAsk>(&asked->what);
  const auto* const tail = std::get_if<log::TailAsk>(&asked->what);
  if (seal == nullptr && tail == nullptr) return;
  const auto reply = wire::decode<log::TailReply>(answer);
  if (!reply || !reply->sealed) return;
  const LogletId loglet = seal != nullptr ? seal->loglet : tail->loglet;
  const DurableCopies::Copy* const copy = find(look(by).copies(), loglet);
  if (copy == nullptr || !copy->sealed)
    fail(by, loglet, "is reported as sealed, but the seal is not durable");
}

void CopyWords::durable(NodeId by, wal::Position up_to) {
  const wal::Position end = look(by).end();
  if (end >= up_to) return;
  report_({.check = "log-disk",
           .subject = "durable",
           .detail = fmt::format("n{}: the WAL reports everything before {}:{} as durable, but "
                                 "recovery would stop at {}:{}",
                                 by.raw(), wal::segment_of(up_to), wal::byte_of(up_to),
                                 wal::segment_of(end), wal::byte_of(end))});
}

void CopyWords::starts_with_rot(NodeId node) {
  report_({.check = "log-disk",
           .subject = "corruption",
           .detail = fmt::format("n{} started although a frame in the middle of its WAL is corrupt",
                                 node.raw())});
}

void CopyWords::lets_go(NodeId by, std::string_view path) {
  if (!path.ends_with(".segment")) return;
  const DurableCopies& disk = look(by);
  const DurableCopies::Copies without = disk.without(path);
  for (const auto& [id, copy] : disk.copies()) check_gone(by, id, copy, find(without, id));
}

void CopyWords::check_gone(NodeId by, LogletId id, const DurableCopies::Copy& with,
                           const DurableCopies::Copy* without) {
  const auto lost = [&](std::string_view what) {
    fail(by, id, fmt::format("lost {} when a WAL segment was deleted", what));
  };
  if (without == nullptr) return lost("all of its durable data");
  if (with.sealed && !without->sealed) return lost("its seal");
  if (with.trim_point > without->trim_point) return lost("its trim point");
  if (with.last > without->last) return lost("its last offset");
  for (const auto& [first, last] : with.records.intervals()) {
    for (Offset at = std::max(Offset(first), with.trim_point.next()); at <= Offset(last);
         at = at.next()) {
      if (!without->holds(at)) return lost(fmt::format("record {}", at.raw()));
    }
  }
}

void CopyWords::fail(NodeId by, LogletId loglet, std::string detail) {
  report_({.check = "log-disk",
           .subject = "copy",
           .detail = fmt::format("n{}: loglet {} {}", by.raw(), loglet.raw(), detail)});
}

}  // namespace perdure::sim
