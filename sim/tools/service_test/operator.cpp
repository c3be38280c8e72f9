#include "sim/tools/service_test/operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

struct AdminResponse : Answered {
  std::string ignored_fields;  // that the request has and the server does not know
};

Result<AdminResponse> call_admin(io::World& world, const AdminRequest& request, Instant deadline) {
  const io::HttpTarget admin = {.scheme = "http", .authority = "n1:9070"};
  const io::Request head = {.method = request.method,
                            .target = request.target,
                            .authority = admin.authority,
                            .headers = {{"content-type", "application/json"}}};
  TRY(call, world.http.call(admin, head, deadline));
  if (!request.body.empty())
    (void)call->write(request.body, deadline);  // A refusal may come first.
  call->finish();
  TRY(received, call->response(deadline));
  AdminResponse response;
  response.status = received.status;
  if (const auto* fields = io::find_header(received.headers, "x-perdure-ignored-fields"))
    response.ignored_fields = *fields;
  while (true) {
    TRY(piece, call->read(deadline));
    if (piece.empty()) return response;
    response.body += piece;
  }
}

// Empty if the whole request was applied.
std::string admin_problem(const AdminRequest& request, const Result<AdminResponse>& response) {
  const std::string what =
      request.method == "POST" && request.target == "/deployments"
          ? "the endpoint's services"
          : fmt::format("--admin '{} {}'", request.method, printable(request.target, 200));
  if (!response)
    return fmt::format("the server does not respond to {}: {}", what, response.error().detail);
  if (response->status / 100 == 2) {
    if (response->ignored_fields.empty()) return "";
    return fmt::format("{} has unknown fields: {}", what, printable(response->ignored_fields, 400));
  }
  const bool lacks_route =
      response->body.empty() && (response->status == 404 || response->status == 405);
  return fmt::format(
      "the server refuses {} with status {}: {}", what, response->status,
      lacks_route ? "check the method and the path" : printable(response->body, 400));
}

}  // namespace

Operator::Operator(Universe& universe, const Workload& workload, Timeline& timeline,
                   double cancel_chance)
    : universe_(universe), workload_(workload), timeline_(timeline), cancel_chance_(cancel_chance) {
  universe_.add_host({.name = "operator", .helper = true})
      .start(on_shard_0([this](io::World& world) { (void)run(world); }));
}

void Operator::register_endpoint(std::string_view uri) {
  requests_.push_back({.http = {"POST", "/deployments", fmt::format(R"({{"uri":"{}"}})", uri)}});
}

void Operator::configure() {
  for (const AdminRequest& request : workload_.admin) requests_.push_back({.http = request});
}

// A second cancellation in one chain of calls could interrupt the compensation of the first.
void Operator::see_step(const Invocation& invocation) {
  const auto names_it = [&](const std::string& pattern) {
    return matches(pattern, invocation.target);
  };
  if (std::ranges::none_of(workload_.cancel, names_it) || has_affected(invocation)) return;
  if (!universe_.mishaps.befalls(cancel_fault, invocation.fault_site(), cancel_chance_)) return;
  cancelled_.push_back(&invocation);
  requests_.push_back({.http = {"PATCH", "/invocations/" + invocation.id.text() + "/cancel", ""},
                       .cancels = &invocation});
}

bool Operator::has_affected(const Invocation& invocation) const {
  return std::ranges::any_of(cancelled_, [&](const Invocation* each) {
    return invocation.descends_from(*each) || each->descends_from(invocation);
  });
}

Result<void> Operator::run(io::World& world) {
  const std::chrono::milliseconds poll{workload_.cancel.empty() ? 100 : 2};
  while (true) {
    for (; busy(); requests_.pop_front()) {
      const Request& request = requests_.front();
      if (request.cancels != nullptr) {
        cancel(world, request.http);
      } else {
        TRY_VOID(send(world, request.http));
      }
    }
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + poll));
  }
}

// A cancellation that seems to have failed may have arrived, so it is not repeated.
void Operator::cancel(io::World& world, const AdminRequest& request) {
  const auto response = call_admin(world, request, world.fibers.now() + std::chrono::seconds(5));
  if (response && response->status / 100 == 2) universe_.recorder.count(cancel_mark, 1);
}

// No fault has begun yet, so an error that lasts is due to the request, whatever its status.
Result<void> Operator::send(io::World& world, const AdminRequest& request) {
  constexpr std::chrono::seconds retry_for{30}, timeout{120};
  const Instant last_try = world.fibers.now() + retry_for;
  Result<AdminResponse> response = call_admin(world, request, world.fibers.now() + timeout);
  while ((!response || response->is_for_now()) && world.fibers.now() < last_try) {
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(50)));
    response = call_admin(world, request, world.fibers.now() + timeout);
  }
  if (response && !workload_.strict_admin) response->ignored_fields.clear();
  if (std::string problem = admin_problem(request, response); !problem.empty())
    timeline_.report(
        {.check = "harness.request", .subject = request.target, .detail = std::move(problem)});
  return {};
}

}  // namespace perdure::sim::service_test
