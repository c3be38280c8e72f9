// engine/wire/schema.h
//
// What is registered: deployments, the services they serve, and how each handler wants
// to be treated.  One value with one version; it lives in the metadata store, changes
// by compare-and-set, and every node keeps the latest it has seen.
//
// Options are kept as they were *said* (absent: not said); effective() in this header
// resolves them: handler, then service, then the server's defaults.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/wire/cloud_access.h"
#include "engine/wire/flow_rules.h"
#include "engine/wire/hooks.h"
#include "engine/wire/invocation.h"
#include "engine/wire/kafka.h"
#include "engine/wire/rollout.h"
#include "engine/wire/shared_vector.h"
#include "engine/wire/state_ttl.h"

namespace perdure::wire {

enum class OnMaxAttempts : std::uint8_t { pause = 0, kill = 1 };
enum class ProtocolMode : std::uint8_t { bidi_stream = 0, request_response = 1 };
enum class UsedHttp : std::uint8_t { http2 = 0, http1 = 1 };

struct HandlerOptions {  // also those of a service
  std::optional<std::chrono::milliseconds> inactivity_timeout, abort_timeout;
  std::optional<std::chrono::milliseconds> journal_retention, idempotency_retention;
  std::optional<std::chrono::milliseconds> workflow_completion_retention;
  std::optional<bool> enable_lazy_state, ingress_private;
  std::optional<std::chrono::milliseconds> retry_initial_interval, retry_max_interval;
  std::optional<std::uint64_t> retry_max_attempts;  // counts the first attempt
  std::optional<std::uint64_t> retry_factor_milli;  // 2000 is a factor of 2.0
  std::optional<OnMaxAttempts> retry_on_max_attempts;
  std::vector<std::string> eager_state_keys = {};  // Preloaded although state is lazy. Feature 3.
  static constexpr auto fields = list(
      field(1, "inactivity_timeout", &HandlerOptions::inactivity_timeout),
      field(2, "abort_timeout", &HandlerOptions::abort_timeout),
      field(3, "journal_retention", &HandlerOptions::journal_retention),
      field(4, "idempotency_retention", &HandlerOptions::idempotency_retention),
      field(5, "workflow_completion_retention", &HandlerOptions::workflow_completion_retention),
      field(6, "enable_lazy_state", &HandlerOptions::enable_lazy_state),
      field(7, "ingress_private", &HandlerOptions::ingress_private),
      field(8, "retry_initial_interval", &HandlerOptions::retry_initial_interval),
      field(9, "retry_max_interval", &HandlerOptions::retry_max_interval),
      field(10, "retry_max_attempts", &HandlerOptions::retry_max_attempts),
      field(11, "retry_factor_milli", &HandlerOptions::retry_factor_milli),
      field(12, "retry_on_max_attempts", &HandlerOptions::retry_on_max_attempts),
      field(13, "eager_state_keys", &HandlerOptions::eager_state_keys));
};

struct InputRules {
  bool required = false;
  std::optional<std::string> content_type;  // "*/*", "a/*", "a/b"; absent: no body allowed
  std::string json_schema;                  // JSON text, empty: none
  static constexpr auto fields = list(field(1, "required", &InputRules::required),
                                      field(2, "content_type", &InputRules::content_type),
                                      field(3, "json_schema", &InputRules::json_schema));
};
struct OutputRules {
  std::optional<std::string> content_type;
  bool set_content_type_if_empty = false;
  std::string json_schema;
  static constexpr auto fields =
      list(field(1, "content_type", &OutputRules::content_type),
           field(2, "set_content_type_if_empty", &OutputRules::set_content_type_if_empty),
           field(3, "json_schema", &OutputRules::json_schema));
};

struct Handler {
  std::string name;
  HandlerType type = HandlerType::plain;
  HandlerOptions options;
  InputRules input;
  OutputRules output;
  std::string documentation;
  std::vector<KeyValue> metadata;
  static constexpr auto fields =
      list(field(1, "name", &Handler::name), field(2, "type", &Handler::type),
           field(3, "options", &Handler::options), field(4, "input", &Handler::input),
           field(5, "output", &Handler::output), field(6, "documentation", &Handler::documentation),
           field(7, "metadata", &Handler::metadata));
};

// What operators have patched, and later revisions take over. Needs `kept_patches`.
struct KeptPatch {
  HandlerOptions options;
  std::optional<std::chrono::milliseconds> failure_retention;
  static constexpr auto fields = list(field(1, "options", &KeptPatch::options),
                                      field(2, "failure_retention", &KeptPatch::failure_retention));
};

struct Service {
  std::string name;
  ServiceType type = ServiceType::service;
  std::uint32_t revision = 0;
  DeploymentId deployment;  // of this revision; see also `split`
  HandlerOptions options;   // from the manifest, then patched by people
  std::vector<Handler> handlers;
  std::string documentation;
  std::vector<KeyValue> metadata;
  std::optional<StateTtl> state_ttl = {};  // only in Schema::services
  std::optional<Rollout> rollout = {};     // only in Deployment::services
  std::optional<TrafficSplit> split = {};  // only in Schema::services
  // In place of `handlers`, in a large revision that has been replaced; see packed_revisions.h.
  SharedVector<Handler> packed_handlers = {};
  std::string packed_texts = {};          // a PackedTexts::digest
  std::optional<KeptPatch> kept = {};     // only in Schema::services
  std::vector<std::string> patched = {};  // The options that the next revision resets.
  static constexpr auto fields = list(
      field(1, "name", &Service::name), field(2, "type", &Service::type),
      field(3, "revision", &Service::revision), field(4, "deployment", &Service::deployment),
      field(5, "options", &Service::options), field(6, "handlers", &Service::handlers),
      field(7, "documentation", &Service::documentation), field(8, "metadata", &Service::metadata),
      field(9, "state_ttl", &Service::state_ttl), field(10, "rollout", &Service::rollout),
      field(11, "split", &Service::split), field(12, "packed_handlers", &Service::packed_handlers),
      field(13, "packed_texts", &Service::packed_texts), field(14, "kept", &Service::kept),
      field(15, "patched", &Service::patched));
};

struct Deployment {
  DeploymentId id;
  std::string uri;  // "http://h:9080/api/?a=b". The path ends in a slash; a query needs feature 3.
  ProtocolMode mode = ProtocolMode::bidi_stream;
  UsedHttp http = UsedHttp::http2;
  std::uint32_t min_protocol_version = 0, max_protocol_version = 0;
  std::string sdk_version;  // x-restate-server of its discovery answer
  WallTime created_at;
  std::vector<KeyValue> additional_headers;
  std::vector<KeyValue> metadata;
  std::vector<Service> services;  // as this deployment declared them, with their revisions
  CloudAccess cloud = {};         // Feature 6, like an ARN in `uri`.
  static constexpr auto fields =
      list(field(1, "id", &Deployment::id), field(2, "uri", &Deployment::uri),
           field(3, "mode", &Deployment::mode), field(4, "http", &Deployment::http),
           field(5, "min_protocol_version", &Deployment::min_protocol_version),
           field(6, "max_protocol_version", &Deployment::max_protocol_version),
           field(7, "sdk_version", &Deployment::sdk_version),
           field(8, "created_at", &Deployment::created_at),
           field(9, "additional_headers", &Deployment::additional_headers),
           field(10, "metadata", &Deployment::metadata),
           field(11, "services", &Deployment::services), field(12, "cloud", &Deployment::cloud));
};

// See packed_revisions.h.
struct PackedTexts {
  std::string digest;               // the first bytes of their SHA-256
  std::uint64_t size = 0;           // of the texts
  SharedVector<std::string> block;  // One element, which copies share: the texts as an LZ4 block.
  static constexpr auto fields =
      list(field(1, "digest", &PackedTexts::digest), field(2, "size", &PackedTexts::size),
           field(3, "block", &PackedTexts::block));
};

struct Schema {
  std::uint64_t version = 0;            // 0: nothing was ever registered
  std::vector<Deployment> deployments;  // by id, which is by age
  std::vector<Service> services;        // by name; what new invocations see
  FlowRules flow = {};
  std::vector<KafkaCluster> kafka_clusters = {};  // by name
  std::vector<Subscription> subscriptions = {};   // in the order of creation
  std::vector<PackedTexts> packed_texts = {};     // by digest
  // The cluster was imported from one of Restate before 1.7, and goes on deriving ids as that did.
  bool has_older_ids = false;
  std::vector<Hook> hooks = {};  // by name
  static constexpr auto fields =
      list(field(1, "version", &Schema::version), field(2, "deployments", &Schema::deployments),
           field(3, "services", &Schema::services), field(4, "flow", &Schema::flow),
           field(5, "kafka_clusters", &Schema::kafka_clusters),
           field(6, "subscriptions", &Schema::subscriptions),
           field(7, "packed_texts", &Schema::packed_texts),
           field(8, "has_older_ids", &Schema::has_older_ids), field(9, "hooks", &Schema::hooks));

  const Service* find_service(std::string_view name) const;
  const Deployment* find_deployment(DeploymentId) const;
};
const Handler* find_handler(const Service&, std::string_view name);

// What a handler really gets.  Defaults are the reference server's.
struct EffectiveOptions {
  std::chrono::milliseconds inactivity_timeout = std::chrono::minutes(1);
  std::chrono::milliseconds abort_timeout = std::chrono::minutes(10);
  std::chrono::milliseconds journal_retention = std::chrono::hours(24);
  std::chrono::milliseconds idempotency_retention = std::chrono::hours(24);
  std::chrono::milliseconds workflow_completion_retention = std::chrono::hours(24);
  bool enable_lazy_state = false;
  bool ingress_private = false;
  std::chrono::milliseconds retry_initial_interval{500};
  std::chrono::milliseconds retry_max_interval = std::chrono::minutes(1);
  std::optional<std::uint64_t> retry_max_attempts = 70;  // absent: no end
  std::uint64_t retry_factor_milli = 2000;
  OnMaxAttempts retry_on_max_attempts = OnMaxAttempts::pause;
  std::chrono::milliseconds failure_retention{0};  // effective() leaves it; see failure_retention.h
};
// `defaults` are the server's own settings; service and handler override them in turn.
EffectiveOptions effective(const Service&, const Handler&, EffectiveOptions defaults = {});

// The state that is sent at the start of an attempt. The handler fetches other keys on demand.
struct StatePreload {
  bool all = true;
  std::span<const std::string> keys = {};  // Used unless `all`. Points into the options.
};
// What one service or handler declares, if anything. A handler's choice replaces its service's.
std::optional<StatePreload> state_preload(const HandlerOptions&);

}  // namespace perdure::wire

WIRE_CODEC_ELSEWHERE(perdure::wire::Schema);
