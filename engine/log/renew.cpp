// How a Log moves to a new loglet under the same writer.
//
//     LSN    ... committed | in flight ......... | next
//     old loglet   ............ tail |                     committed when the chain records the
//     tail new loglet                     | appended again
//
// No other writer can have put a record between the two: the chain is extended only if its last
// loglet is still this writer's.
#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/log/log.h"
#include "engine/log/responsive_nodeset.h"

namespace perdure::log {

Result<void> Log::renew(const Options& options, Duration drain_timeout) {
  CHECK(!draining_);
  // Without the metadata store or the new nodes, a seal would only stop the writes that succeed.
  TRY_VOID(chains_.read({partition_}));
  TRY(nodeset, choose_next_nodeset(options));
  while (trimming_chain_)
    TRY_VOID(fibers_.sleep_until(fibers_.now() + std::chrono::milliseconds(5)));
  trimming_chain_ = true;
  (void)drain(fibers_.now() + drain_timeout);  // It saves the seal a repair.
  if (!ended_) {
    std::vector<std::string> in_flight = detach();
    Result<VersionedChain> chain = extend_own_chain(options, std::move(nodeset));
    const Result<void> done = chain
                                  ? continue_with(*std::move(chain), options, std::move(in_flight))
                                  : std::unexpected(chain.error());
    if (!done)
      end(done.error().code == Code::cancelled ? Error{Code::fenced, "its writer has stopped"}
                                               : done.error());
  }
  trimming_chain_ = false;
  if (ended_) return std::unexpected(*ended_);
  trace_.event(io::Level::info, "log.renewed",
               {{"partition", partition_.raw()}, {"loglet", open().id.raw()}});
  (void)drop_whole_loglets();  // An idle log may not be trimmed again.
  return {};
}

// Stops writing to the open loglet, and returns the records that are not committed. Parks.
std::vector<std::string> Log::detach() {
  std::vector<std::string> in_flight;
  for (Offset at = sequencer_.committed().next(); at < sequencer_.next(); at = at.next())
    in_flight.emplace_back(sequencer_.record(at));
  CHECK(committed_.next() + in_flight.size() == next_);
  sequencer_.sealed(open().nodeset.front().node);
  store_.unwatch(open().id, *this);
  timed_append_ = timed_commit_ = std::nullopt;
  if (chain_watch_) chain_watch_->stop();
  if (replicator_) replicator_->stop();
  replicator_.reset();
  return in_flight;
}

Result<void> Log::continue_with(VersionedChain chain, const Options& options,
                                std::vector<std::string> in_flight) {
  if (ended_) return std::unexpected(*ended_);
  // No other writer's loglet lies between the old one and the new one.
  CHECK(std::ranges::count_if(chain.chain.loglets,
                              [this](const Loglet& each) { return each.id > open().id; }) == 1);
  const Lsn base = chain.chain.loglets.back().base;
  if (base <= committed_ || base > next_) {
    return fail(Code::corrupt, "loglet " + std::to_string(open().id.raw()) + " was sealed at LSN " +
                                   std::to_string(base.raw()) +
                                   ", but its writer had committed LSN " +
                                   std::to_string(committed_.raw()));
  }
  if (base == open().base)
    forget_elsewhere(open().id, open().nodeset, chain.chain.loglets.back().id);
  CHECK(committed_.next() + in_flight.size() == next_);
  const std::size_t kept = base - committed_.next();
  PROBE_IF(kept > 0, "log.committed_by_renewal");
  PROBE_IF(kept < in_flight.size(), "log.appended_again");
  chain_ = std::move(chain);
  attach(options);
  if (ended_) return std::unexpected(*ended_);
  for (std::size_t i = kept; i < in_flight.size(); ++i)
    TRY_VOID(sequencer_.submit(std::move(in_flight[i])));
  CHECK(lsn_of(open(), sequencer_.next()) == next_);
  committed_ = base.prev();
  draining_ = false;
  grew_.notify_all();
  if (kept > 0 && observer_ != nullptr) observer_->committed(committed_);
  pay(sequencer_.take_effects_of(node_));
  if (replicator_) replicator_->work();
  return {};
}

}  // namespace perdure::log
