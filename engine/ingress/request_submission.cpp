// Submits a record to its partition and awaits the result, with retries.
#include <algorithm>
#include <utility>

#include "engine/ingress/request.h"
#include "engine/ingress/request_common.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"

namespace perdure::ingress {
namespace {

// After these nothing of the submission can be in the log.
bool is_surely_refused(Code code) {
  return code == Code::retry_later || code == Code::retry_elsewhere || code == Code::full ||
         code == Code::overloaded;
}

std::unexpected<Error> unknown_outcome() {
  return fail(Code::retry_later,
              "the partition is not available: the request may have been accepted, retry it only "
              "if it is idempotent");
}

}  // namespace

// Under an id of its own.  The clock of a partition's leader may have been far from ours
// when it last looked: then we go by its time.
Result<Admitted> Request::submit_once(Submission submission, wire::Record record) {
  io::Random& random = needs_.random;
  WallTime time = needs_.clock.wall();
  for (int tries = 0; tries < 3; ++tries) {
    record.producer = wire::RequestProducer{.high = random.draw("ingress.request"),
                                            .low = random.draw("ingress.request"),
                                            .first_attempt = time};
    TRY(admitted, submit(submission, std::move(record)));
    if (!admitted.refused_at) return std::move(admitted);
    TRY(again, wire::decode<wire::Record>(submission.record));
    record = std::move(again);
    needs_.trace.event(io::Level::info, "ingress.request.renamed",
                       {{"to_ms", admitted.refused_at->time_since_epoch().count()}});
    time = *admitted.refused_at;
  }
  return fail(Code::retry_later,
              "the clocks of the cluster's nodes disagree: it is safe to retry the request");
}

Result<Admitted> Request::submit(Submission& submission, wire::Record record) {
  submission.record = wire::encode(record);
  submission.decoded = &record;
  const bool early = needs_.trace.rarely("ingress.gives_up_early");
  Instant give_up = now() + (early ? 2 * options_.retry_pause_max : options_.give_up_after);
  const Instant give_up_when_full = now() + options_.give_up_when_full;
  Duration span = options_.retry_pause;
  bool surely_refused = true;
  for (;;) {
    const Instant deadline = std::min(give_up, now() + options_.try_for);
    Result<Admitted> admitted = needs_.partitions.submit(submission, deadline);
    submission.unseen = false;
    submission.decoded = nullptr;
    record = {};
    // An earlier submission may have taken effect before its id was forgotten.
    if (admitted && admitted->refused_at && !surely_refused) return unknown_outcome();
    if (admitted || !is_worth_retrying(admitted.error().code)) return admitted;
    surely_refused = surely_refused && is_surely_refused(admitted.error().code);
    if (surely_refused && is_overload(admitted.error())) return admitted;
    const bool full = admitted.error().code == Code::full;
    if (full) give_up = std::min(give_up, give_up_when_full);
    if (now() + span >= give_up) {
      needs_.trace.event(
          io::Level::warn, "ingress.submit.given_up",
          {{"code", name_of(admitted.error().code)}, {"detail", admitted.error().detail}});
      if (!surely_refused) return unknown_outcome();
      return fail(Code::retry_later, std::string(full ? "the server's disk is full"
                                                      : "the partition is not available") +
                                         ": the request was not accepted, it is safe to retry it");
    }
    TRY_VOID(pause(span));
  }
}

// Until it has ended, however long that takes.
Result<Answer> Request::await(const wire::InvocationId& id) {
  Duration span = options_.retry_pause;
  for (;;) {
    Result<Answer> answer = needs_.partitions.await(id, now() + options_.ask_again_after);
    if (answer || !is_worth_retrying(answer.error().code)) return answer;
    if (answer.error().code == Code::timed_out) continue;
    TRY_VOID(pause(span));
  }
}

Result<void> Request::pause(Duration& span) {
  const Instant until = now() + span;
  span = std::min(span * 2, options_.retry_pause_max);
  return needs_.fibers.sleep_until(until);
}

}  // namespace perdure::ingress
