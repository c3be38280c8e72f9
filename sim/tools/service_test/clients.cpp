#include "sim/tools/service_test/clients.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "engine/base/bytes.h"
#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

Result<void> wait_a_little(io::World& world) {
  return world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(10));
}

}  // namespace

Caller::Caller(const Parts& parts, std::string name, std::vector<Step> steps)
    : parts_(parts), name_(std::move(name)), steps_(std::move(steps)) {}

void Caller::start(std::string check) {
  check_ = std::move(check);
  host_ = &parts_.universe.add_host({.name = name_, .helper = true});
  host_->start(on_shard_0([this](io::World& world) {
    for (const Step& step : steps_) {
      if (!take_step(world, step)) return;
    }
    done_ = true;
  }));
}

std::optional<WallTime> Caller::paused_until() const {
  return paused_until_ > parts_.timeline.now() ? std::optional(paused_until_) : std::nullopt;
}

bool Caller::busy() const {
  return host_ != nullptr && !done_ && !paused_until() && (awaited_ == nullptr || awaited_->ended);
}

Result<void> Caller::take_step(io::World& world, const Step& step) {
  if (!step.request) {
    paused_until_ = parts_.timeline.now() + step.pause;
    while (paused_until()) TRY_VOID(wait_a_little(world));
    return {};
  }
  parts_.universe.recorder.tell({.what = trace::What::invoke,
                                 .life = host_->life(),
                                 .name = step.request->name,
                                 .detail = printable(step.request->body, 100),
                                 .a = hash64(step.token) >> 32});
  TRY(invocation, submit(world, step));
  if (step.request->awaited) {
    awaited_ = invocation;
    while (!invocation->ended) TRY_VOID(wait_a_little(world));
    awaited_ = nullptr;
  }
  see_result(step, *invocation);
  return {};
}

// A retry could outlast a short idempotency retention, so it first looks whether the request has
// already arrived.
Result<const Invocation*> Caller::submit(io::World& world, const Step& step) {
  const Request& request = *step.request;
  Asked asked{.method = "POST", .target = request.target, .body = request.body};
  if (!request.body.empty()) asked.headers.push_back({"content-type", request.content_type});
  if (!request.starts_workflow) asked.headers.push_back({"idempotency-key", step.token});
  Dice dice = parts_.universe.dice("client.node", hash64(step.token));
  while (true) {
    asked.authority = parts_.nodes[dice.below(parts_.nodes.size())] + ":8080";
    const auto response = ask(world, asked, world.fibers.now() + std::chrono::seconds(2));
    if (const Invocation* const known = parts_.invocations.find_by_key(step.token)) return known;
    if (response && response->status / 100 == 2) {
      const std::size_t at = std::min(response->body.find("inv_"), response->body.size());
      const auto id = wire::InvocationId::from_text(
          std::string_view(response->body).substr(at, response->body.find('"', at) - at));
      if (const Invocation* const known = id ? parts_.invocations.find(*id) : nullptr) return known;
    } else if (response && !response->is_for_now()) {
      parts_.timeline.report(
          {.check = "harness.request",
           .subject = request.name,
           .detail = fmt::format("the ingress refuses the call to {} with status {}: {}",
                                 request.name, response->status, printable(response->body, 300))});
      return fail(Code::invalid, "the request was refused");
    }
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(50)));
  }
}

void Caller::see_result(const Step& step, const Invocation& invocation) {
  const bool awaited = step.request->awaited;
  const auto* failure = awaited ? std::get_if<wire::Failure>(&invocation.outcome) : nullptr;
  const auto* value = awaited ? std::get_if<wire::Value>(&invocation.outcome) : nullptr;
  parts_.universe.recorder.tell({.what = trace::What::answer,
                                 .life = host_->life(),
                                 .name = step.request->name,
                                 .detail = printable(failure ? failure->message
                                                     : value ? value->content
                                                             : "accepted",
                                                     100),
                                 .a = hash64(step.token) >> 32,
                                 .b = failure ? 1u : 0u});
  if (failure == nullptr || check_.empty()) return;
  if (check_ == "client-threw" && parts_.is_excused && parts_.is_excused(invocation)) return;
  std::string detail =
      fmt::format("{} threw: {}", step.request->name, printable(failure->message, 600));
  std::vector<const Invocation*> involved;
  const Invocation& origin = parts_.invocations.origin_of_failure(invocation);
  if (&origin != &invocation) detail += "\n  the error comes from " + origin.name();
  // What a check reads was usually broken earlier, by other invocations.
  for (const Invocation& each : parts_.invocations.all()) {
    if (check_ == "client-threw" && each.descends_from(origin)) involved.push_back(&each);
  }
  parts_.timeline.report(
      {.check = check_, .subject = invocation.handler(), .detail = std::move(detail)}, involved);
}

}  // namespace perdure::sim::service_test
