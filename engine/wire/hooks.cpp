#include "engine/wire/hooks.h"

#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/pattern.h"
#include "engine/wire/command.h"
#include "engine/wire/json.h"
#include "engine/wire/labels.h"
#include "engine/wire/scope.h"
#include "engine/wire/time_text.h"

namespace perdure::wire {
namespace {

constexpr std::size_t reported_text_bytes_max = 4 << 10;

// Every replica writes these bytes into its outbox, so they can change only with a feature level.
std::string report_json(const Hook& hook, const HookReport& report) {
  std::string json = "{";
  const auto add = [&json](std::string_view name, std::string_view text) {
    json.append("\"").append(name).append("\":");
    append_json(json, text);
    json += ',';
  };
  const auto shortened = [](std::string_view text) {
    return text.substr(0, reported_text_bytes_max);
  };
  add("hook", hook.name);
  add("event", name_of(report.event));
  add("at", instant_text(std::min(report.at, instant_text_max), 3, "Z"));
  add("id", report.id.text());
  add("target", report.target.text());
  add("service", report.target.service);
  if (report.target.service_type != ServiceType::service) add("key", report.target.key);
  add("handler", report.target.handler);
  if (!report.target.scope.empty()) add("scope", report.target.scope);
  json += "\"labels\":" + labels_json(report.labels) + ",\"error\":";
  if (report.error != nullptr) {
    json += "{\"code\":" + std::to_string(report.error->code) + ",\"message\":";
    append_json(json, shortened(report.error->message));
  }
  json += report.error != nullptr ? "},\"step\":" : "null,\"step\":";
  if (report.step.empty()) return json + "null,\"step_index\":null}";
  append_json(json, shortened(report.step));
  return json +
         ",\"step_index\":" + (report.step_index ? std::to_string(*report.step_index) : "null") +
         "}";
}

}  // namespace

std::string_view name_of(HookEvent event) {
  switch (event) {
    case HookEvent::failed: return "failed";
    case HookEvent::paused: return "paused";
    case HookEvent::killed: return "killed";
    case HookEvent::overdue: return "overdue";
  }
  return "unknown";
}

bool Hook::watches(std::string_view service_name, std::string_view handler_name) const {
  return matches_pattern(service, service_name) && matches_pattern(handler, handler_name);
}

Invoke hook_call(const Hook& hook, const HookReport& report, std::uint64_t seq) {
  const std::string source = report.id.bytes();
  const std::uint64_t low = hash64(source, seq);
  const bool is_keyed = hook.target.service_type != ServiceType::service;
  const InvocationId id{
      .partition_key = is_keyed ? partition_key_of("", hook.target.key) : report.id.partition_key,
      .uuid = ulid(report.at, hash64(hook.name, low), low)};
  return {.id = id,
          .target = hook.target,
          .headers = {{.key = "content-type", .value = "application/json"}},
          .input = report_json(hook, report),
          .retention = hook.retention,
          .random_seed = hash64(id.bytes()),
          .trigger = Trigger{.kind = hook_trigger, .name = hook.name},
          .is_hook_work = true};
}

}  // namespace perdure::wire
