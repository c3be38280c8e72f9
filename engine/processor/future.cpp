#include "engine/processor/future.h"

#include <algorithm>
#include <ranges>

namespace perdure::processor {
namespace {

struct Seen {  // of a node's children
  bool open = false, succeeded = false, failed = false;
  // Whether the tree below has results that the handler knew when it went on last, and new ones.
  bool heard = false, news = false;

  void add(Settled child) {
    open |= child == Settled::open;
    succeeded |= child == Settled::succeeded;
    failed |= child == Settled::failed;
  }
};

Settled of_number(std::uint32_t number, const IntervalSet& present, const IntervalSet& failures) {
  if (!present.contains(number)) return Settled::open;
  return failures.contains(number) ? Settled::failed : Settled::succeeded;
}

// Whether one open completion makes the node's other completions irrelevant. They would matter for
// a failure among them, or as news next to a named signal that the handler already knows.
bool one_open_decides(wire::Combinator combinator, const tables::JournalRow& journal) {
  if (!journal.named_signals.empty()) return false;
  return combinator == wire::Combinator::all_completed ||
         (combinator == wire::Combinator::all_succeeded_or_first_failed &&
          journal.failures.empty());
}

// Each notification of a suspended invocation gets here. Calls tend to complete in order, so a
// search from the last one keeps a wait for n calls from costing n * n.
Seen leaves(const wire::Future& future, const tables::JournalRow& journal) {
  Seen seen;
  const bool stops_at_open = one_open_decides(future.combinator, journal);
  for (const auto id : std::views::reverse(future.completions)) {
    seen.add(of_number(id, journal.completions, journal.failures));
    if (stops_at_open && seen.open) break;
  }
  for (const auto id : future.signals) {
    seen.add(of_number(id, journal.signals, journal.failed_signals));
  }
  seen.news = seen.succeeded || seen.failed;
  for (const auto& name : future.named_signals) {
    const auto found = std::ranges::find(journal.named_signals, name, &tables::NamedSignal::name);
    if (found == journal.named_signals.end()) {
      seen.add(Settled::open);
      continue;
    }
    seen.add(found->failed ? Settled::failed : Settled::succeeded);
    (found->heard ? seen.heard : seen.news) = true;
  }
  return seen;
}

Settled combine(wire::Combinator combinator, const Seen& seen) {
  if (!seen.open && !seen.succeeded && !seen.failed) return Settled::succeeded;
  switch (combinator) {
    case wire::Combinator::unknown:
    case wire::Combinator::first_completed:
      if (seen.succeeded) return Settled::succeeded;
      return seen.failed ? Settled::failed : Settled::open;
    case wire::Combinator::all_completed: return seen.open ? Settled::open : Settled::succeeded;
    case wire::Combinator::first_succeeded_or_all_failed:
      if (seen.succeeded) return Settled::succeeded;
      return seen.open ? Settled::open : Settled::failed;
    case wire::Combinator::all_succeeded_or_first_failed:
      if (seen.failed) return Settled::failed;
      return seen.open ? Settled::open : Settled::succeeded;
  }
  return Settled::succeeded;  // of a later protocol: let the handler look for itself
}

}  // namespace

Settled settle(const wire::Future& future, const tables::JournalRow& journal) {
  struct Node {
    const wire::Future* future;
    Seen seen;
    std::size_t next = 0;  // of its nested ones
  };
  std::vector<Node> path{{.future = &future, .seen = leaves(future, journal)}};
  while (true) {
    Node& node = path.back();
    if (node.next < node.future->nested.size()) {
      const wire::Future& nested = node.future->nested[node.next++];
      path.push_back({.future = &nested, .seen = leaves(nested, journal)});
      continue;
    }
    const Settled settled = combine(node.future->combinator, node.seen);
    const bool heard = node.seen.heard, news = node.seen.news;
    path.pop_back();
    if (path.empty()) return heard && !news ? Settled::open : settled;
    path.back().seen.add(settled);
    path.back().seen.heard |= heard;
    path.back().seen.news |= news;
  }
}

}  // namespace perdure::processor
