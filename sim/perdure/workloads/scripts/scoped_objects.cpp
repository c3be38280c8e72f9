#include "sim/perdure/workloads/scripts/scoped_objects.h"

#include <fmt/format.h>

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Each client has a tenant. The scope "k" has the same partition key as the unscoped key "k".
constexpr std::string_view unscoped_tenant = "none";
constexpr std::array<std::string_view, 4> scoped_tenants = {unscoped_tenant, "k", "a", "ab"};
constexpr milliseconds tenant_promise_retention = seconds(4);
constexpr int rounds_per_tenant = 6;

sdk::Client of_tenant(const sdk::Client& client, const sdk::Bytes& tenant) {
  return tenant.content == unscoped_tenant ? client : client.in_scope(tenant.content);
}

sdk::Bytes tenant_of(const sdk::Context& context) {
  return {context.scope().value_or(std::string(unscoped_tenant))};
}

sdk::Bytes tenant_log(sdk::SharedObjectContext& context) {
  return context.get<sdk::Bytes>("log").value_or(sdk::Bytes());
}

sdk::Service tenant_box() {
  return sdk::object("Box")
      .exclusive(
          "append",
          [](sdk::ObjectContext& context) {
            const sdk::Bytes log{tenant_log(context).content + tenant_of(context).content + ";"};
            context.clear_all();
            context.set("log", log);
            return log;
          })
      .shared("read", [](sdk::SharedObjectContext& context) { return tenant_log(context); });
}

sdk::Service tenant_order() {
  using Shared = sdk::SharedWorkflowContext;
  return sdk::workflow("Order")
      .run("run",
           [](sdk::WorkflowContext& context) {
             return context.promise<sdk::Bytes>("owner").await();
           })
      .shared("claim", [](Shared& context) {
        context.promise<sdk::Bytes>("owner").resolve(tenant_of(context));
      });
}

// Its promises expire unless the workflow of the same scope runs.
sdk::Service tenant_lease() {
  using Shared = sdk::SharedWorkflowContext;
  return sdk::workflow("Lease")
      .run("run",
           [](sdk::WorkflowContext& context) { context.promise<sdk::Bytes>("never").await(); },
           {.workflow_retention = tenant_promise_retention})
      .shared(
          "claim",
          [](Shared& context) { context.promise<sdk::Bytes>("owner").resolve(tenant_of(context)); })
      .shared("peek", [](Shared& context) {
        return context.promise<sdk::Bytes>("owner").peek().value_or(sdk::Bytes());
      });
}

std::vector<sdk::Service> tenant_services() {
  return {
      tenant_box(), tenant_order(), tenant_lease(),
      sdk::object("Door")
          .exclusive(
              "hold",
              [](sdk::ObjectContext& context) { context.signal<sdk::Bytes>("never").await(); })
          .exclusive("pass", [](sdk::ObjectContext& context) { return tenant_of(context); }),
      sdk::service("Relay")
          .handler("append",
                   [](sdk::Context& context, const sdk::Bytes& tenant) {
                     return of_tenant(context.object("Box", "k"), tenant)
                         .call<sdk::Bytes>("append")
                         .await();
                   })
          .handler("attach", [](sdk::Context& context, const sdk::Bytes& tenant) {
            return of_tenant(context.workflow("Order", "k"), tenant).attach<sdk::Bytes>().await();
          })};
}

class TenantClients final : public SdkWorkload {
  void configure(node::Options& options) override { options.protocol_v7 = true; }

  void start() override {
    for (const std::string_view name : scoped_tenants) {
      run_on(fmt::format("tenant-{}", name), [this, tenant = std::string(name)](io::World& world) {
        if (!wait_for_scopes(world, tenant)) return;
        if (tenant == "k") call(world, tenant, "send/Door/k/hold", "once");
        use_workflows(world, tenant);
        patch_box(world, tenant);
        use_box(world, tenant);
      });
    }
  }

  void start_final_reads() override {
    run_on("reader", [this](io::World& world) {
      if (!world.fibers.sleep_until(world.fibers.now() + 2 * tenant_promise_retention)) return;
      for (const auto& [tenant, log] : logs_) {
        expect(tenant, "Box/k", call(world, tenant, "call/Box/k/read"), log);
        expect(tenant, "Box/patched", call(world, tenant, "call/Box/patched/read"), tenant);
        expect(tenant, "Lease/k", call(world, tenant, "call/Lease/k/peek"), tenant);
        if (tenant != "k")
          expect(tenant, "Door/k", call(world, tenant, "call/Door/k/pass"), tenant);
      }
      query_boxes(world);
    });
  }

  // Scopes are refused until the last node is upgraded, which some runs never do.
  bool wait_for_scopes(io::World& world, const std::string& tenant) {
    const Nanos give_up = now() + nanos(seconds(40));
    while (!post(world, 8080, path_of(tenant, "call/Box/k/read"))) {
      if ((has_older_release() && now() > give_up) || !pause(world, seconds(1))) return false;
    }
    return true;
  }

  void use_box(io::World& world, const std::string& tenant) {
    std::string& log = logs_[tenant];
    for (int round = 0; round < rounds_per_tenant && pause(world, seconds(3)); ++round) {
      log += tenant + ";";
      const std::string once = std::to_string(round);
      expect(tenant, "Box/k",
             round % 2 == 0 ? call(world, tenant, "call/Box/k/append", once)
                            : relay(world, tenant, "append", once),
             log);
    }
  }

  void use_workflows(io::World& world, const std::string& tenant) {
    for (const char* workflow : {"Order", "Lease"}) {
      call(world, tenant, fmt::format("send/{}/k/run", workflow));
      call(world, tenant, fmt::format("call/{}/k/claim", workflow), "once");
    }
    expect(tenant, "Order/k", relay(world, tenant, "attach", "once"), tenant);
  }

  void patch_box(io::World& world, const std::string& tenant) {
    const std::string scope = tenant == unscoped_tenant ? "null" : '"' + tenant + '"';
    retry(world, 9070, "/services/Box/state", {{"content-type", "application/json"}},
          fmt::format(R"({{"object_key":"patched","scope":{},"new_state":{{"log":"{}"}}}})", scope,
                      tenant));
  }

  // The query names no scope, so it must find the key in all of them.
  void query_boxes(io::World& world) {
    const auto rows =
        retry(world, 9070, "/query",
              {{"content-type", "application/json"}, {"accept", "application/json"}},
              R"({"query":"SELECT coalesce(scope, 'none') || '=' || value_utf8 AS line FROM state )"
              R"(WHERE service_name = 'Box' AND service_key = 'k'"})");
    for (const auto& [tenant, log] : logs_) {
      const std::string line = fmt::format(R"("{}={}")", tenant, log);
      if (rows && !rows->contains(line)) expect(tenant, "the table state", rows, line);
    }
  }

  static std::string path_of(const std::string& tenant, std::string_view route) {
    if (tenant == unscoped_tenant) return fmt::format("/restate/{}", route);
    return fmt::format("/restate/scope/{}/{}", tenant, route);
  }

  std::optional<std::string> call(io::World& world, const std::string& tenant,
                                  std::string_view route, const std::string& idempotency_key = "") {
    io::Headers headers;
    if (!idempotency_key.empty()) headers.push_back({"idempotency-key", idempotency_key});
    return retry(world, 8080, path_of(tenant, route), headers, "");
  }

  std::optional<std::string> relay(io::World& world, const std::string& tenant,
                                   std::string_view handler, const std::string& idempotency_key) {
    return retry(world, 8080, fmt::format("/Relay/{}", handler),
                 {{"idempotency-key", tenant + "-" + idempotency_key},
                  {"content-type", "application/octet-stream"}},
                 tenant);
  }

  // Retries until there is a response. Nothing: the run is over.
  std::optional<std::string> retry(io::World& world, int port, const std::string& target,
                                   const io::Headers& headers, const std::string& body) {
    for (;;) {
      auto response = post(world, port, target, headers, body);
      if (response || !pause(world, milliseconds(200))) return response;
    }
  }

  void expect(const std::string& tenant, std::string_view what,
              const std::optional<std::string>& seen, const std::string& expected) {
    if (!seen) return;
    if (tenant != unscoped_tenant) experiment().universe().recorder.count("check.scoped_reads", 1);
    if (*seen == expected) return;
    experiment().report({.check = "scope-isolation",
                         .subject = "scope",
                         .detail = fmt::format("tenant {} read '{}' from {}, expected '{}'", tenant,
                                               *seen, what, expected)});
  }

  std::map<std::string, std::string> logs_;  // what each tenant has appended to Box/k
};

}  // namespace

Verdict scoped_objects(const Config& config) {
  using enum faults::Kind;
  return TenantClients().run(config, tenant_services, {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim
