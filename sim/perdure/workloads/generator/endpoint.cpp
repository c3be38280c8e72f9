#include "sim/perdure/workloads/generator/endpoint.h"

#include <nlohmann/json.hpp>

namespace perdure::sim::generator {
namespace {

nlohmann::json declaration(const std::string& name, const text::HandlerOptions& options) {
  nlohmann::json json = {{"name", name}};
  const auto put = [&json](const char* key, bool is_set, const nlohmann::json& value) {
    if (is_set) json[key] = value;
  };
  put("journalRetention", options.has_journal_retention_ms(), options.journal_retention_ms());
  put("idempotencyRetention", options.has_idempotency_retention_ms(),
      options.idempotency_retention_ms());
  put("inactivityTimeout", options.has_inactivity_timeout_ms(), options.inactivity_timeout_ms());
  put("abortTimeout", options.has_abort_timeout_ms(), options.abort_timeout_ms());
  put("retryPolicyInitialInterval", options.has_retry_interval_ms(), options.retry_interval_ms());
  put("retryPolicyMaxAttempts", options.has_max_attempts(), options.max_attempts());
  put("retryPolicyOnMaxAttempts", options.has_kill_at_max_attempts(),
      options.kill_at_max_attempts() ? "KILL" : "PAUSE");
  put("eagerStateKeysWhitelist", options.has_eager_key(),
      nlohmann::json::array({options.eager_key()}));
  put("enableLazyState", options.has_lazy_state(), options.lazy_state());
  if (options.has_failure_retention_ms())
    json["metadata"]["perdure.failure_retention"] =
        std::to_string(options.failure_retention_ms()) + "ms";
  return json;
}

nlohmann::json declaration(const DeclaredHandler& declared) {
  const text::Handler& handler = declared.handler;
  nlohmann::json json = declaration(handler.name(), handler.options());
  if (declared.is_keyed()) json["ty"] = declared.is_workflow_run() ? "WORKFLOW" : "EXCLUSIVE";
  if (handler.shared()) json["ty"] = "SHARED";
  if (!handler.reads().empty()) json["metadata"]["perdure.reads"] = handler.reads();
  if (handler.has_workflow_retention_ms()) {
    json["workflowCompletionRetention"] = handler.workflow_retention_ms();
  }
  return json;
}

std::string manifest_of(const Endpoint& endpoint) {
  auto manifest = nlohmann::json::parse(
      R"({"minProtocolVersion":5,"maxProtocolVersion":7,)"
      R"("services":[{"name":"Echo","ty":"SERVICE","handlers":[{"name":"echo"}]}]})");
  const bool streams = endpoint.options.mode == sdk::Mode::bidirectional;
  manifest["protocolMode"] = streams ? "BIDI_STREAM" : "REQUEST_RESPONSE";
  for (const text::Service& service : endpoint.application.service()) {
    nlohmann::json json = declaration(service.name(), service.options());
    json["ty"] = service.kind() == text::Service::OBJECT ? "VIRTUAL_OBJECT"
                                                         : text::Service::Kind_Name(service.kind());
    for (const text::Handler& handler : service.handler()) {
      json["handlers"].push_back(declaration({service, handler}));
    }
    manifest["services"].push_back(std::move(json));
  }
  return manifest.dump();
}

// For an attempt that may run on a follower, where its journal is never durable.
class OnlyMismatches final : public HandlerWatch {
 public:
  explicit OnlyMismatches(HandlerWatch& watch) : watch_(watch) {}

  void mismatched(std::string_view invocation, std::string_view detail) override {
    watch_.mismatched(invocation, detail);
  }
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}

 private:
  HandlerWatch& watch_;
};

void answer(io::World& world, io::Exchange& exchange, Endpoint& endpoint) {
  std::string_view path = exchange.request().target;
  const std::string_view release = path.starts_with("/v2/") ? "/v2" : "";
  path.remove_prefix(release.size());
  if (path == "/discover") {
    return exchange.respond(
        {.status = 200,
         .headers = {{"content-type", "application/vnd.restate.endpointmanifest.v3+json"}}},
        manifest_of(endpoint));
  }
  path.remove_prefix(std::string_view("/invoke/").size());
  const std::size_t slash = path.find('/');
  const auto declared =
      find_handler(endpoint.application, path.substr(0, slash), path.substr(slash + 1));
  OnlyMismatches only_mismatches(endpoint.watch);
  const bool may_run_on_follower = declared && !declared->handler.reads().empty();
  Dialogue dialogue(world, exchange, endpoint.options.mischief,
                    may_run_on_follower ? only_mismatches : endpoint.watch, release);
  if (!dialogue.begin()) return;
  if (release.empty() != (io::find_header(exchange.request().headers, "x-first") != nullptr)) {
    endpoint.watch.mismatched(dialogue.start().debug_id,
                              "the attempt lacks the headers of its deployment");
  }
  if (declared) {
    endpoint.audit.check_start(*declared, dialogue.start(), dialogue.version());
    run_program(world, dialogue, *declared, endpoint.audit, endpoint.errors);
  } else {
    CHECK(path == "Echo/echo");
    (void)dialogue.output(dialogue.input());
  }
}

class EndpointGuest final : public Guest {
 public:
  EndpointGuest(const io::World& world, Endpoint& endpoint) : world_(world), endpoint_(endpoint) {}

  void run(std::uint32_t /*shard*/) override {
    const auto on_request = [this](io::Exchange& exchange) { answer(world_, exchange, endpoint_); };
    server_ = world_.http.serve(endpoint_.options.address, {}, on_request).value_or(nullptr);
  }

 private:
  io::World world_;
  Endpoint& endpoint_;
  std::unique_ptr<io::HttpServer> server_;
};

}  // namespace

Factory serve(Endpoint& endpoint) {
  return [&endpoint](std::span<const io::World> worlds) {
    return std::make_unique<EndpointGuest>(worlds.front(), endpoint);
  };
}

}  // namespace perdure::sim::generator
