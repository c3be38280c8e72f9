#include "engine/registry/registry.h"

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/registry/cloud_address.h"
#include "engine/registry/support.h"
#include "engine/wire/features.h"
#include "engine/wire/packed_revisions.h"

namespace perdure::registry {
namespace {

constexpr Duration metadata_within = std::chrono::seconds(10);
// Each conflict is another node's success, so only an endless stream of changes reaches this.
constexpr Duration conflicts_within = std::chrono::minutes(1);
// The controller raises the feature level shortly after the last node has been upgraded.
constexpr Duration features_within = std::chrono::seconds(3);
constexpr Duration features_poll = std::chrono::milliseconds(50);

std::unexpected<SchemaError> no_metadata(const Error& error) {
  const int status = error.code == Code::invalid || error.code == Code::full ? 400 : 503;
  return refuse(status, "", "cannot write the change to the metadata store: " + error.detail);
}

Result<std::vector<metadata::Write>> write_of_whole(const wire::Schema& schema) {
  std::string value = wire::encode(schema);
  if (value.size() > undivided_schema_bytes_max) {
    return fail(Code::full, "the deployments, services and rules would take " +
                                std::to_string(value.size()) +
                                " bytes, which exceeds the limit of " +
                                std::to_string(undivided_schema_bytes_max >> 20) +
                                " MiB; upgrade every node, or remove old deployments");
  }
  return std::vector<metadata::Write>{
      {.key = std::string(schema_key), .expected = schema.version - 1, .value = std::move(value)}};
}

OrSchemaError<std::string> normalised_address(const std::string& address, bool is_lambda) {
  if (!is_lambda) return normalised_uri(address);
  const Result<std::string> region = wire::region_of_function(address);
  if (region) return address;
  return refuse(400, "",
                "The request field 'arn' is invalid. Reason: " + region.error().detail + ".");
}

// `wanted.uri` is normalised, and stands for an ARN too.
OrSchemaError<Address> address_after(const wire::Deployment& known,
                                     const DeploymentUpdate& wanted) {
  using enum wire::UsedHttp;
  const wire::UsedHttp as_before = wanted.uri ? http2 : known.http;  // of another place: unknown
  Address address{
      .uri = wanted.uri.value_or(known.uri),
      .http = wanted.use_http_11 ? (*wanted.use_http_11 ? http1 : http2) : as_before,
      .additional_headers = wanted.additional_headers.value_or(known.additional_headers)};
  if (wire::is_lambda(address.uri)) {
    if (wanted.use_http_11.value_or(false)) {
      return refuse(400, "", "'use_http_11' does not apply to a Lambda deployment");
    }
    address.cloud.assume_role_arn =
        wanted.assume_role_arn.value_or(wanted.uri ? "" : known.cloud.assume_role_arn);
    return address;
  }
  if (!wanted.assume_role_arn.value_or("").empty()) {
    return refuse(400, "", "'assume_role_arn' does not apply to an HTTP deployment; give an 'arn'");
  }
  address.cloud.google = known.cloud.google;
  // The new host must not receive tokens that the old one accepts.
  if (address.cloud.google && address.cloud.google->audience == origin_of(known.uri)) {
    address.cloud.google->audience.clear();
  }
  return address;
}

OrSchemaError<void> ask_guard(const wire::DeploymentGuard& guard, const wire::Schema& schema,
                              wire::DeploymentId id) {
  const wire::Deployment* const deployment = schema.find_deployment(id);
  return guard && deployment != nullptr ? guard(*deployment) : OrSchemaError<void>();
}

// This comes first, because the rules' own refusals would describe the services of others.
OrSchemaError<void> ask_guard(const wire::DeploymentGuard& guard, const Declared& declared) {
  if (!guard) return {};
  return guard({.services = declared.manifest.services});
}

}  // namespace

class Registry::Turns {
 public:
  struct End {
    void operator()(Turns* turns) const {
      turns->is_taken_ = false;
      turns->ended_.notify_all();
    }
  };
  using Turn = std::unique_ptr<Turns, End>;

  explicit Turns(io::Fibers& fibers) : fibers_(fibers), ended_(fibers) {}

  // Parks for as long as the store answers the changes ahead. Errors: timed_out, cancelled.
  Result<Turn> take() {
    const Instant began = fibers_.now();
    while (is_taken_) {
      const Instant deadline = std::max(began, answered_) + metadata_within;
      if (fibers_.now() >= deadline) return fail(Code::timed_out, "an earlier change still waits");
      const Result<void> woken = ended_.wait(deadline);
      if (!woken && woken.error().code == Code::cancelled) return std::unexpected(woken.error());
    }
    is_taken_ = true;
    return Turn(this);
  }
  void note_answer() { answered_ = fibers_.now(); }

 private:
  io::Fibers& fibers_;
  io::Event ended_;
  bool is_taken_ = false;
  Instant answered_;
};

Registry::Registry(Needs needs)
    : needs_(std::move(needs)), turns_(std::make_unique<Turns>(needs_.fibers)) {}

Registry::Registry(const Registry& other) : Registry(other.needs_) {}

Registry::~Registry() = default;

OrSchemaError<wire::Schema> Registry::current() {
  const Result<void> refreshed = copy_.refresh(needs_.fibers.now() + metadata_within);
  if (!refreshed) return no_metadata(refreshed.error());
  return copy_.schema();
}

OrSchemaError<void> Registry::read(const std::function<void(const wire::Schema&)>& see) {
  const Result<void> refreshed = copy_.refresh(needs_.fibers.now() + metadata_within);
  if (!refreshed) return no_metadata(refreshed.error());
  see(copy_.schema());
  return {};
}

Result<wire::Schema> Registry::wait_newer(std::uint64_t version, Instant deadline) {
  TRY_VOID(copy_.wait_newer(version, deadline));
  return copy_.schema();
}

OrSchemaError<Declared> Registry::discover(Address address) {
  if (auto sendable = check_additional_headers(address.additional_headers); !sendable) {
    return std::unexpected(sendable.error());
  }
  if (auto valid = complete_cloud_access(address); !valid) return std::unexpected(valid.error());
  const bool is_serverless = wire::is_lambda(address.uri) || address.cloud.google;
  if (is_serverless && !wait_for_features(wire::release_6)) {
    return refuse(409, "",
                  "a serverless deployment needs feature level 6; upgrade every node, then "
                  "register again");
  }
  OrSchemaError<Declared> declared = needs_.discovery.discover(address);
  if (!declared) return declared;
  if (auto spoken = check_protocol_offered(declared->manifest, needs_.protocol_offered); !spoken) {
    return std::unexpected(spoken.error());
  }
  const std::optional<std::string> newer = needs_release_3(*declared);
  if (newer && !wait_for_features(wire::release_3)) {
    return refuse(409, "",
                  *newer + " needs feature level 3; upgrade every node, then register again");
  }
  return declared;
}

bool Registry::wait_for_features(std::uint32_t level) {
  const Instant deadline = needs_.fibers.now() + features_within;
  while (needs_.features && needs_.features() < level) {
    const Instant next = needs_.fibers.now() + features_poll;
    if (next > deadline || !needs_.fibers.sleep_until(next)) return false;
  }
  return true;
}

// A node may see a divided schema before it sees the feature level that allowed it.
OrSchemaError<Registry::Written> Registry::write(wire::Schema& after, bool has_only_flow) {
  const wire::Schema& before = copy_.schema();
  CHECK(after.version == before.version + 1);
  const bool is_divided = !copy_.root().parts.empty();
  if (has_only_flow && !is_divided) {
    wire::Schema whole = before;
    whole.version = after.version;
    whole.flow = after.flow;
    return write(whole, /*has_only_flow=*/false);
  }
  const bool divides = is_divided || !needs_.features || needs_.features() >= wire::schema_parts;
  if (divides && needs_.packs_revisions)
    wire::pack_revisions(
        after, knob("registry.packed_revision_bytes_min", wire::packed_revision_bytes_min));
  const wire::Schema flow =
      has_only_flow ? wire::Schema{.version = before.version, .flow = before.flow} : wire::Schema();
  auto writes = divides ? writes_of_change(copy_.root(), has_only_flow ? flow : before, after)
                        : write_of_whole(after);
  if (!writes) return no_metadata(writes.error());
  metadata::Proposal proposal{.id = {.high = needs_.random.draw("control.proposal"),
                                     .low = needs_.random.draw("control.proposal")},
                              .writes = std::move(*writes)};
  const auto written =
      needs_.metadata.compare_and_set(std::move(proposal), needs_.fibers.now() + metadata_within);
  if (written) return Written::done;
  if (written.error().code == Code::conflict) return Written::somebody_was_faster;
  return no_metadata(written.error());
}

template <class Decide>
OrSchemaError<wire::Schema> Registry::change(Decide decide, bool has_only_flow) {
  const Result<Turns::Turn> turn = turns_->take();
  if (!turn) return no_metadata(turn.error());
  for (const Instant began = needs_.fibers.now(); needs_.fibers.now() < began + conflicts_within;) {
    const Result<void> refreshed = copy_.refresh(needs_.fibers.now() + metadata_within);
    if (!refreshed) return no_metadata(refreshed.error());
    const std::uint64_t version = copy_.schema().version;
    OrSchemaError<wire::Schema> after = decide(copy_.schema());
    if (copy_.schema().version != version) continue;  // `decide` has parked.
    if (!after || after->version == version) {
      turns_->note_answer();
      return after;
    }
    const auto written = write(*after, has_only_flow);
    if (!written) return std::unexpected(written.error());
    turns_->note_answer();
    if (*written == Written::done) return after;
    PROBE("registry.change_conflicted");
  }
  return refuse(503, "", "the change kept conflicting with concurrent schema changes; try again");
}

OrSchemaError<Changed> Registry::add(Registration wanted) {
  auto uri = normalised_address(wanted.address.uri, wanted.is_lambda);
  if (!uri) return std::unexpected(uri.error());
  wanted.address.uri = *uri;
  if (wanted.options.routing_headers.empty())
    wanted.options.routing_headers = needs_.routing_headers;

  std::optional<Changed> existing;
  const auto looked = read([&](const wire::Schema& schema) {
    const wire::Deployment* known =
        wanted.options.force ? nullptr
                             : find_by_uri(schema, *uri, wanted.address.additional_headers,
                                           wanted.options.routing_headers);
    if (known != nullptr) existing = {.schema = schema, .deployment = known->id, .created = false};
  });
  if (!looked) return std::unexpected(looked.error());
  if (existing) {
    TRY_VOID(ask_guard(wanted.guard, existing->schema, existing->deployment));
    return *std::move(existing);
  }
  if (wanted.options.traffic_share && !wait_for_features(wire::release_6)) {
    return refuse(
        409, "",
        "'traffic_percent' needs feature level 6; upgrade every node, then register again");
  }
  auto declared = discover(wanted.address);
  if (!declared) return std::unexpected(declared.error());
  TRY_VOID(ask_guard(wanted.guard, *declared));
  declared->metadata = wanted.metadata;

  const WallTime now = needs_.clock.wall();
  const std::uint64_t low = needs_.random.draw("control.deployment");
  const wire::DeploymentId fresh{wire::ulid(now, needs_.random.draw("control.deployment"), low)};
  Changed changed;
  auto written = change([&](const wire::Schema& schema) -> OrSchemaError<wire::Schema> {
    auto decided = register_deployment(schema, *declared, wanted.options, fresh, now);
    if (!decided) return std::unexpected(decided.error());
    TRY_VOID(ask_guard(wanted.guard, schema, decided->deployment));
    changed = std::move(*decided);
    if (wanted.dry_run) return wire::Schema{.version = schema.version};
    return std::move(changed.schema);
  });
  if (!written) return std::unexpected(written.error());
  if (!wanted.dry_run) changed.schema = std::move(*written);
  return changed;
}

OrSchemaError<wire::Schema> Registry::update(wire::DeploymentId id, DeploymentUpdate wanted) {
  if (wanted.arn) wanted.uri = wanted.arn;
  if (wanted.uri) {
    auto uri = normalised_address(*wanted.uri, wanted.arn.has_value());
    if (!uri) return std::unexpected(uri.error());
    wanted.uri = std::move(*uri);
  }
  const auto before = current();
  if (!before) return before;
  const wire::Deployment* known = before->find_deployment(id);
  if (!known) {
    return refuse(404, "", "The requested deployment '" + id.text() + "' does not exist");
  }
  const auto address = address_after(*known, wanted);
  if (!address) return std::unexpected(address.error());
  auto declared = discover(*address);
  if (!declared) return std::unexpected(declared.error());
  TRY_VOID(ask_guard(wanted.guard, *declared));
  const DeploymentPatch patch{.declared = std::move(*declared), .overwrite = wanted.overwrite};
  wire::Schema after;
  const auto written = change([&](const wire::Schema& schema) -> OrSchemaError<wire::Schema> {
    TRY_VOID(ask_guard(wanted.guard, schema, id));
    auto decided = update_deployment(schema, id, patch);
    if (!decided) return decided;
    after = std::move(*decided);
    return wanted.dry_run ? schema : after;
  });
  if (!written) return written;
  return after;
}

OrSchemaError<wire::Schema> Registry::remove(wire::DeploymentId id) {
  return change([&](const wire::Schema& schema) { return remove_deployment(schema, id); });
}

OrSchemaError<wire::Schema> Registry::remove_all(const std::vector<wire::DeploymentId>& ids,
                                                 std::vector<wire::DeploymentId>& removed) {
  return change([&](const wire::Schema& schema) -> OrSchemaError<wire::Schema> {
    removed.clear();
    for (const wire::DeploymentId id : ids) {
      if (schema.find_deployment(id) != nullptr) removed.push_back(id);
    }
    return without_deployments(schema, removed);
  });
}

OrSchemaError<wire::Schema> Registry::modify(std::string_view service, const ServicePatch& patch) {
  if (patch.state_ttl && !wait_for_features(wire::release_6)) {
    return refuse(
        409, "",
        "a time to live for state needs feature level 6; upgrade every node, then try again");
  }
  return change([&](const wire::Schema& schema) { return modify_service(schema, service, patch); });
}

OrSchemaError<void> Registry::require_edits(std::string_view feature) {
  if (wait_for_features(wire::release_6)) return {};
  return refuse(
      409, "", std::string(feature) + " needs feature level 6; upgrade every node, then try again");
}

OrSchemaError<wire::Schema> Registry::edit(
    std::string_view feature, const std::function<OrSchemaError<void>(wire::Schema&)>& apply) {
  TRY_VOID(require_edits(feature));
  return change([&](const wire::Schema& before) -> OrSchemaError<wire::Schema> {
    const std::uint64_t version = before.version;
    wire::Schema after = before;
    TRY_VOID(apply(after));
    CHECK(after.version == version);
    if (!is_same_schema(after, before)) ++after.version;
    return after;
  });
}

OrSchemaError<std::uint64_t> Registry::edit_flow(std::string_view feature, const FlowEdit& apply) {
  TRY_VOID(require_edits(feature));
  const auto decide = [&](const wire::Schema& before) -> OrSchemaError<wire::Schema> {
    wire::Schema after{.version = before.version, .flow = before.flow};
    TRY_VOID(apply(before, after.flow));
    if (!is_same_flow(after.flow, before.flow)) ++after.version;
    return after;
  };
  TRY(after, change(decide, /*has_only_flow=*/true));
  return after.version;
}

}  // namespace perdure::registry
