// engine/admin/admin.h
//
// The operator's verbs, over HTTP: what the `restate` command line and web UI call.
//
//     request ─► routes.cpp: method, path ─► one function in <resource>.cpp ─► reply
//
// The same routes answer at /, /v2, /v3 and /v4; /v1 is refused.  What a route does is a
// question to the Registry (deployments, services) or to Partitions (invocations, state).
//
// In      requests of operators, as io::Exchange
// Out     changes of the schema; commands to partitions; SQL to engine/query
// Not     the web console, which engine/console serves
// Read    routes.cpp is the table of contents
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/authz/permissions.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/base/usage.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/wire/command.h"
#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"
#include "engine/wire/schema.h"
#include "engine/wire/schema_change.h"

namespace perdure::admin {

using Refused = wire::Refused;
template <class T>
using OrRefused = std::expected<T, Refused>;

struct Registration {
  std::string uri;
  bool use_http_11 = false;
  std::vector<wire::KeyValue> additional_headers, metadata;
  bool force = false, breaking = false, dry_run = false;
  bool is_lambda = false;  // `uri` is an ARN
  wire::CloudAccess cloud = {};
  std::optional<std::uint32_t> traffic_share = {};
  wire::DeploymentGuard guard = {};
};
struct Registered {
  wire::Schema schema;  // in which it stands
  wire::DeploymentId deployment;
  bool created = false;
};
struct DeploymentUpdate {
  std::optional<std::string> uri;
  std::optional<bool> use_http_11;
  std::optional<std::vector<wire::KeyValue>> additional_headers;
  bool overwrite = false, dry_run = false;
  std::optional<std::string> arn = {}, assume_role_arn = {};
  wire::DeploymentGuard guard = {};
};
using ServicePatch = wire::ServicePatch;

// What this room needs of the schema's keeper.  All park; what they return is durable,
// and the schema they return is the one after the change.
class Registry {
 public:
  virtual ~Registry() = default;
  virtual OrRefused<wire::Schema> current() = 0;
  virtual OrRefused<Registered> add(Registration) = 0;
  virtual OrRefused<wire::Schema> update(wire::DeploymentId, DeploymentUpdate) = 0;
  virtual OrRefused<wire::Schema> remove(wire::DeploymentId) = 0;
  virtual OrRefused<wire::Schema> modify(std::string_view service, const ServicePatch&) = 0;
  // Returns those of `ids` that existed.  This default removes them one at a time.
  virtual OrRefused<std::vector<wire::DeploymentId>> remove_all(
      const std::vector<wire::DeploymentId>& ids);
  // See schema_edit.h. This default refuses.
  virtual OrRefused<wire::Schema> edit(std::string_view feature,
                                       const std::function<OrRefused<void>(wire::Schema&)>&) {
    return std::unexpected(Refused{
        .status = 501, .code = "", .message = "This server does not have " + std::string(feature)});
  }
  // Like current() and edit(), but without a copy of all deployments, unless these defaults are
  // used. Their functions must not park.
  virtual OrRefused<void> read(const std::function<void(const wire::Schema&)>& see) {
    const OrRefused<wire::Schema> schema = current();
    if (!schema) return std::unexpected(schema.error());
    see(*schema);
    return {};
  }
  using FlowEdit = std::function<OrRefused<void>(const wire::Schema&, wire::FlowRules&)>;
  virtual OrRefused<void> edit_flow(std::string_view feature, const FlowEdit& apply) {
    const auto edited =
        edit(feature, [&apply](wire::Schema& schema) { return apply(schema, schema.flow); });
    if (!edited) return std::unexpected(edited.error());
    return {};
  }
};

// Where an invocation is in its life, as far as the verbs care.
enum class Stage { scheduled, inboxed, running, suspended, paused, completed };
struct Look {
  Stage stage = Stage::running;  // ready, running and backing off are all "running"
  std::optional<wire::DeploymentId> pinned;
  std::uint32_t protocol_version = 0;  // pinned with it; 0: none yet
  std::string service;                 // that it calls
  bool has_failed = false;
  std::optional<wire::Repair> repair = {};
  std::optional<wire::InvocationId> invoked_by = {}, restarted_from = {};  // if it has completed
  static constexpr auto fields = wire::list(
      wire::field(1, "stage", &Look::stage), wire::field(2, "pinned", &Look::pinned),
      wire::field(3, "protocol_version", &Look::protocol_version),
      wire::field(4, "service", &Look::service), wire::field(5, "has_failed", &Look::has_failed),
      wire::field(6, "repair", &Look::repair), wire::field(7, "invoked_by", &Look::invoked_by),
      wire::field(8, "restarted_from", &Look::restarted_from));
};

// What is kept of a completed one, for who restarts it as another.
struct Past {
  wire::Target target;
  wire::Retention retention;
  std::optional<wire::DeploymentId> pinned;
  std::uint32_t protocol_version = 0;  // pinned with it
  std::uint64_t random_seed = 0;
  std::string traceparent;
  std::string journal;  // frames; empty: not kept
  std::vector<wire::KeyValue> labels = {};
  bool is_hook_work = false;
  // These are set only with `whole_journal`. The last three are those of processor::ObjectFacts.
  Lsn born = {};
  std::optional<wire::Failure> failure = {};
  std::string stacktrace = {};
  std::vector<std::uint64_t> entry_times = {};  // as in wire::Retry
  std::vector<wire::StateDigest> state = {};
  std::uint64_t state_keys = 0;
  bool is_locked = false;
  static constexpr auto fields = wire::list(
      wire::field(1, "target", &Past::target), wire::field(2, "retention", &Past::retention),
      wire::field(3, "pinned", &Past::pinned),
      wire::field(4, "protocol_version", &Past::protocol_version),
      wire::field(5, "random_seed", &Past::random_seed),
      wire::field(6, "traceparent", &Past::traceparent), wire::field(7, "journal", &Past::journal),
      wire::field(8, "labels", &Past::labels), wire::field(9, "is_hook_work", &Past::is_hook_work),
      wire::field(10, "born", &Past::born), wire::field(11, "failure", &Past::failure),
      wire::field(12, "stacktrace", &Past::stacktrace), wire::field(13, "state", &Past::state),
      wire::field(14, "state_keys", &Past::state_keys),
      wire::field(15, "is_locked", &Past::is_locked),
      wire::field(16, "entry_times", &Past::entry_times));
};
inline constexpr std::uint64_t whole_journal = UINT64_MAX;  // as `from` of Partitions::past()

struct Submitted {
  // Set: nothing was done, since the time in the request's id is too far from this one, by
  // which its partition goes.  An id of that time would do.
  std::optional<WallTime> refused_at = {};
  bool began = false;  // This submission has started an invocation, or has retried one.
};

// What it needs of the partitions.
class Partitions {
 public:
  virtual ~Partitions() = default;
  // Errors: not_found; retry_*, timed_out, failed, cancelled.
  virtual Result<Look> look(const wire::InvocationId&, Instant deadline) = 0;
  // Of its journal at least what a restart from there takes along.  Errors: not_found when it
  // has not completed; invalid: that is too long; as above.
  virtual Result<Past> past(const wire::InvocationId&, std::uint64_t from, Instant deadline) = 0;
  // Parks until the record (an encoded wire::Record without its stamp) is committed and
  // applied.  May be submitted again.  Errors: retry_*: not in the log; timed_out, failed:
  // perhaps; full; cancelled.
  virtual Result<Submitted> submit(std::uint64_t partition_key, std::string_view record,
                                   Instant deadline) = 0;
};

// SQL, over all that the cluster holds.
class Queries {
 public:
  virtual ~Queries() = default;
  // Parks.  JSON, or an Arrow stream.  Errors: invalid, with what is wrong with the statement;
  // full; retry_later; timed_out; cancelled; those of partitions.
  virtual Result<std::string> query(std::string_view sql, bool as_json, Instant deadline) = 0;
  // The same over the rows that the caller may see. This default refuses a limited caller.
  virtual Result<std::string> query_as(authz::Caller caller, std::string_view sql, bool as_json,
                                       Instant deadline) {
    if (caller.permissions() == nullptr) return query(sql, as_json, deadline);
    return fail(Code::invalid, "this server runs queries only for the role 'admin'");
  }
};

struct Options {
  std::string version;           // of this server
  std::string ingress_endpoint;  // "http://127.0.0.1:8080/"; empty: not told
  std::string cluster_name;
  // Numbers of the nodes that keep the metadata, as of now.
  std::function<std::vector<std::uint64_t>()> metadata_members;
  wire::EffectiveOptions handler_defaults;
  std::size_t body_bytes_max = 4 << 20;
  std::size_t requests_max = 1000;                    // at once; more are answered 429
  Duration give_up_after = std::chrono::seconds(30);  // what a partition is asked
  Duration query_within = std::chrono::minutes(2);
  Duration retry_pause = std::chrono::milliseconds(100);
  Duration body_silence_max = std::chrono::seconds(30);
  bool protocol_v7 = true;  // reported by GET /version
  // The address that the ingress listens on, or "". It gives the port if `ingress_endpoint` has 0.
  std::function<std::string()> bound_ingress = {};
};

class Jobs;           // engine/admin/jobs.h
class Subscriptions;  // engine/admin/subscriptions.h
class Schedules;      // engine/admin/schedules.h

// All are borrowed, and outlive the Admin.
struct Needs {
  io::Clock& clock;
  io::Fibers& fibers;
  io::Random& random;
  io::Trace& trace;
  Registry& registry;
  Partitions& partitions;
  Queries& queries;
  Jobs* jobs = nullptr;                          // null: the routes under /jobs answer 501
  Schedules* schedules = nullptr;                // the same for /schedules
  Subscriptions* subscriptions = nullptr;        // null: Kafka clusters cannot be created
  std::function<std::uint32_t()> features = {};  // that the cluster uses; if empty, all

  bool uses(std::uint32_t feature) const { return !features || features() >= feature; }
};

class Admin {
 public:
  Admin(Needs needs, Options options) : needs_(needs), options_(std::move(options)) {}

  // One request, from its head to its answer.  Runs in the fiber of the exchange.
  void serve(io::Exchange&);

 private:
  Needs needs_;
  const Options options_;
  Usage<"admin.requests"> requests_;
};

}  // namespace perdure::admin
