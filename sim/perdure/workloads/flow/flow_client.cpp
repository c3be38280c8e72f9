#include "sim/perdure/workloads/flow/flow_client.h"

#include <fmt/format.h>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {
namespace {

constexpr Duration flow_request_timeout = std::chrono::seconds(5);
constexpr Duration flow_retry_pause = std::chrono::milliseconds(400);

}  // namespace

std::uint64_t FlowClient::below(std::uint64_t n) { return world_.random.below("flow.client", n); }

bool FlowClient::sleep(Duration span) {
  return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
}

bool FlowClient::sleep_up_to(Duration longest) {
  return sleep(Duration(below(nanos(longest) + 1)));
}

Result<Answered> FlowClient::request_once(std::uint16_t port, Asked asked) {
  asked.authority = fmt::format("{}:{}", nodes_[below(nodes_.size())]->name(), port);
  return ask(world_, asked, world_.fibers.now() + flow_request_timeout);
}

std::optional<Answered> FlowClient::invoke(const GateRequest& request, std::string_view verb) {
  const wire::Target& target = request.target;
  const std::string scope = target.scope.empty() ? "" : "/scope/" + target.scope;
  Asked asked{
      .method = "POST",
      .target = fmt::format("/restate{}/{}/{}", scope, verb, target.text()),
      .headers = {{"content-type", "text/plain"}, {"idempotency-key", request.idempotency_key}},
      .body = request.steps};
  if (!target.limit_key.empty()) asked.headers.push_back({"x-restate-limit-key", target.limit_key});
  if (!request.tag.empty()) asked.headers.push_back({"x-tag", request.tag});
  do {
    Result<Answered> response = request_once(8080, asked);
    // A node that lags refuses a scope or an unknown service, and names no invocation then.
    if (response && !response->is_for_now() && !response->invocation.empty()) return *response;
  } while (sleep_up_to(flow_retry_pause));
  return std::nullopt;
}

bool FlowClient::send(const GateRequest& request) { return invoke(request, "send").has_value(); }

std::optional<Answered> FlowClient::call(const GateRequest& request) {
  return invoke(request, "call");
}

int FlowClient::admin(std::string method, std::string target, std::string body) {
  const Result<Answered> response =
      request_once(9070, {.method = std::move(method),
                          .target = std::move(target),
                          .headers = {{"content-type", "application/json"}},
                          .body = std::move(body)});
  return response ? response->status : 0;
}

bool FlowClient::admin_until_done(const std::string& method, const std::string& target,
                                  const std::string& body) {
  while (admin(method, target, body) / 100 != 2) {
    if (!sleep_up_to(flow_retry_pause)) return false;
  }
  return true;
}

}  // namespace perdure::sim
