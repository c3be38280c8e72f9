#include "engine/backup/coordinator.h"

#include <algorithm>
#include <utility>

#include "engine/backup/cleanup.h"
#include "engine/backup/heartbeat.h"
#include "engine/backup/ownership.h"
#include "engine/backup/parallel.h"
#include "engine/backup/window.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/registry/registry.h"
#include "engine/wire/features.h"

namespace perdure::backup {
namespace {

constexpr Duration bucket_timeout = std::chrono::seconds(10);
constexpr Duration leader_timeout = std::chrono::seconds(2);
constexpr Duration metadata_timeout = std::chrono::seconds(5);
constexpr Duration busy_pause = std::chrono::milliseconds(250);  // while an operator waits
constexpr Duration error_pause = std::chrono::seconds(2);        // at most
constexpr Duration upload_poll_min = std::chrono::milliseconds(10);
constexpr Duration upload_poll_max = std::chrono::milliseconds(250);
constexpr Duration long_poll = std::chrono::seconds(1);
constexpr Duration request_lifetime = std::chrono::seconds(30);  // after its last poll
constexpr Duration delay_max = std::chrono::minutes(1);          // Then it counts as an error.
constexpr std::size_t requests_max = 64;
constexpr std::size_t leaders_at_a_time = 256;

// Failovers and rolling upgrades cause these. They delay a point, and are not reported as errors.
bool is_delay(Code code) { return code == Code::retry_later || code == Code::retry_elsewhere; }

std::string about(std::size_t partition, std::string_view what) {
  return "partition " + std::to_string(partition) + ": " + std::string(what);
}

}  // namespace

Coordinator::Coordinator(const Parts& parts)
    : parts_(parts),
      keys_(parts.layout.fingerprint),
      repository_(parts.bucket, parts.world.fibers, bucket_timeout),
      token_(parts.world.random.draw("backup.writer") | 1),
      requested_(parts.world.fibers),
      attempted_(parts.world.fibers),
      group_(parts.world.fibers) {}

void Coordinator::start() {
  parts_.rpc.serve(rpc::Verb::backup_control,
                   [this](std::string_view bytes) { return serve(bytes); });
  group_.start("backup.coordinator", [this] { run(); }, io::Stack::large);
  group_.start("backup.verify", [this] { verify_in_background(); }, io::Stack::large);
  group_.start("backup.verify_request", [this] { verify_for_requests(); }, io::Stack::large);
  group_.start("backup.cleanup", [this] { clean_up(); }, io::Stack::large);
  const auto beat = [this] {
    keep_beating(
        parts_.world, parts_.bucket, parts_.layout.fingerprint, parts_.options.archive_every,
        [this] { return parts_.metadata.leads() && seen_id_ != 0 && !status_.error_is_final; });
  };
  group_.start("backup.heartbeat", beat, io::Stack::large);
}

void Coordinator::stop() { group_.stop(); }

// --- operators' requests -------------------------------------------------------------------------

Result<std::string> Coordinator::serve(std::string_view bytes) {
  TRY(asked, wire::decode<CreateRequest>(bytes));
  if (!parts_.metadata.leads()) return fail(Code::retry_elsewhere, "it is not the coordinator");
  const Instant now = parts_.world.clock.steady();
  if (asked.id != 0 && !requests_.contains(asked.id)) {
    if (pending_requests().size() >= requests_max) {
      return fail(Code::full,
                  std::to_string(requests_max) + " backup requests are already waiting");
    }
    requests_[asked.id] = {.asked = asked};
    has_new_request_ = true;
    status_.error_is_final = false;  // the operator may have fixed it, so try once more
    requested_.notify_all();
  }
  if (asked.id != 0) requests_[asked.id].last_polled = now;
  const auto is_waiting = [&, id = asked.id] {
    const auto found = requests_.find(id);
    return found != requests_.end() && found->second.created.empty() && !status_.error_is_final;
  };
  while (is_waiting() && attempted_.wait(now + long_poll)) {
  }

  Status status = status_;
  status.coordinator = parts_.layout.node;
  if (status.error.empty()) status.error = repository_.why_hung();
  if (status.error.empty()) status.error = snapshot_error_;
  if (status.error.empty()) status.error = verify_error_;
  const bool is_stuck =
      delayed_since_ && now - *delayed_since_ >= delay_max && status.snapshot_bytes_left == 0;
  if (status.error.empty() && is_stuck && !status.waiting_for.empty())
    status.error = "no restore point for over a minute: " + status.waiting_for;
  status.damage = damage_.problem;
  if (const auto found = requests_.find(asked.id); found != requests_.end()) {
    status.created = found->second.created;
    if (!found->second.is_verified && status.waiting_for.empty())
      status.waiting_for = "the backup is being verified";
    if (stored_) status.snapshots_left = snapshots_left(found->second, stored_->catalog);
  }
  return wire::encode(status);
}

std::set<std::uint64_t> Coordinator::pending_requests() {
  const Instant oldest = parts_.world.clock.steady() - request_lifetime;
  std::erase_if(requests_,
                [oldest](const auto& entry) { return entry.second.last_polled < oldest; });
  std::set<std::uint64_t> pending;
  for (const auto& [id, request] : requests_) {
    if (request.created.empty()) pending.insert(id);
  }
  return pending;
}

void Coordinator::want_snapshots(const std::set<std::uint64_t>& pending, const Responses& leaders) {
  for (auto& [id, request] : requests_) {
    const bool wants = request.asked.snapshot || request.asked.full;
    if (!pending.contains(id) || !wants || !request.wanted.empty()) continue;
    for (std::size_t p = 0; p < leaders.size(); ++p) {
      const auto newest = stored_->catalog.newest_snapshot(PartitionId(p));
      request.wanted.push_back({.lsn = leaders[p].applied,
                                .full = request.asked.full,
                                .after_sequence = newest ? newest->sequence : 0});
    }
  }
}

std::size_t Coordinator::snapshots_left(const Request& request, const Catalog& catalog) const {
  IMPLIES(!request.wanted.empty(), request.asked.snapshot || request.asked.full);
  CHECK(request.wanted.empty() || request.wanted.size() == catalog.partitions());
  const Cut repaired = intact_from(catalog);
  std::size_t left = 0;
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const auto meets = [&](const SnapshotRef& one) { return request.wanted[p].is_met_by(one); };
    const bool is_wanted =
        !request.wanted.empty() && std::ranges::none_of(catalog.snapshots[p].kept, meets);
    if (is_wanted || (damage_.snapshots.contains(PartitionId(p)) && repaired[p] == Lsn(0))) ++left;
  }
  return left;
}

// --- making a point ------------------------------------------------------------------------------

void Coordinator::run() {
  const io::Clock& clock = parts_.world.clock;
  while (true) {
    const Instant began = clock.steady();
    has_new_request_ = false;
    Instant next = began + busy_pause;
    if (parts_.metadata.leads()) {
      if (!delayed_since_) delayed_since_ = began;
      const Result<void> done = attempt();
      if (done) delayed_since_.reset();
      if (group_.cancelled()) return;
      report(done);
      Duration pause = parts_.options.archive_every;
      if (!done)
        pause = std::min(pause, is_delay(done.error().code) ? busy_pause * 2 : error_pause);
      if (!pending_requests().empty() && !status_.error_is_final)
        pause = std::min(pause, busy_pause);
      next = std::max(began + pause, clock.steady() + pause / 4);
    } else {
      stored_.reset();
      status_ = {};
      covered_until_.reset();
      delayed_since_.reset();
      forget_verification();
    }
    if (has_new_request_) continue;
    const Result<void> woken = requested_.wait(next);
    if (!woken && woken.error().code == Code::cancelled) return;
  }
}

void Coordinator::report(const Result<void>& attempt) {
  const bool is_error = !attempt && !is_delay(attempt.error().code);
  const std::string error = is_error ? attempt.error().detail : "";
  if (is_error) parts_.world.trace.count("backup.errors");
  if (is_error && error != status_.error) {
    parts_.world.trace.event(io::Level::warn, "backup.failed", {{"why", error}});
  } else if (attempt && !status_.error.empty()) {
    parts_.world.trace.event(io::Level::info, "backup.resumed");
  }
  if (!attempt && !is_error && attempt.error().detail != status_.waiting_for) {
    parts_.world.trace.event(io::Level::debug, "backup.delayed", {{"why", attempt.error().detail}});
  }
  status_.error = error;
  status_.error_is_final = is_error && attempt.error().code == Code::invalid && !has_new_request_;
  status_.waiting_for = !attempt && !is_error ? attempt.error().detail : "";
  if (stored_ && stored_->catalog.latest) {
    status_.latest = point_name(parts_.layout.fingerprint, stored_->catalog.latest->number);
  }
  attempted_.notify_all();
}

CatalogOwner Coordinator::owner() {
  return {.world = parts_.world,
          .metadata = parts_.metadata,
          .repository = repository_,
          .layout = parts_.layout,
          .cluster_name = parts_.cluster_name,
          .token = token_,
          .seen_id = seen_id_,
          .seen_generation = seen_generation_};
}

Result<void> Coordinator::open() {
  TRY(opened, open_catalog(owner()));
  if (std::exchange(seen_id_, opened.catalog.id) != opened.catalog.id) forget_verification();
  seen_generation_ = opened.catalog.generation;
  if (opened.catalog.is_behind) next_verification_ = parts_.world.clock.steady();
  stored_ = std::move(opened);
  return {};
}

// A single member of the metadata group has no rival, so it only warns.
Result<void> Coordinator::check_fencing() {
  const std::string unfenced =
      "the store ignores If-Match or If-None-Match, so two nodes could overwrite each other's "
      "catalog; use a store with conditional writes";
  const bool has_rivals = parts_.metadata.raft().configuration().voters.size() > 1;
  if (!is_fenced_ || (!*is_fenced_ && has_rivals)) {
    TRY(honours, repository_.honours_conditions(keys_));
    if (std::exchange(is_fenced_, honours) != honours && !honours) {
      parts_.world.trace.count("backup.errors");
      parts_.world.trace.event(io::Level::error, "backup.unfenced", {{"why", unfenced}});
    }
  }
  status_.warning = *is_fenced_ ? "" : unfenced;
  return *is_fenced_ || !has_rivals ? Result<void>() : fail(Code::invalid, unfenced);
}

// A cluster that was restored from this one supersedes it until this one makes another point.
Result<bool> Coordinator::has_new_neighbour() {
  TRY(clusters, repository_.clusters());
  for (const std::uint64_t other : clusters) {
    if (other != parts_.layout.fingerprint && neighbours_.insert(other).second) owes_point_ = true;
  }
  return owes_point_;
}

Result<void> Coordinator::attempt() {
  if (parts_.state.nodes().features < wire::release_3) {
    return fail(Code::retry_later, "not every node runs a release that supports backups");
  }
  if (std::exchange(must_reopen_, false)) stored_.reset();
  if (!stored_) TRY_VOID(open());
  TRY_VOID(check_fencing());
  const Now began{.steady = parts_.world.clock.steady(), .wall = parts_.world.clock.wall()};
  if (!covered_until_) {
    const std::optional<Point>& inherited = stored_->catalog.latest;
    if (inherited) status_.covered_until = inherited->at;
    covered_until_ =
        began.steady - (began.wall - std::min(began.wall, inherited ? inherited->at : began.wall));
  }
  // A request that arrives from here on needs a later cut.
  std::set<std::uint64_t> pending = pending_requests();
  std::erase_if(pending, [this](std::uint64_t id) { return !requests_.at(id).is_verified; });
  Point point{.at = began.wall};
  const auto read_schema = [this] {
    return parts_.metadata.get(registry::schema_key,
                               parts_.world.clock.steady() + metadata_timeout);
  };
  TRY(schema, read_schema());
  point.schema_version = schema.version;
  TRY(leaders, ask_leaders(LeaderStep::notify));
  want_snapshots(pending, leaders);
  const bool is_wanted = std::ranges::any_of(requests_, [&](const auto& entry) {
    return pending.contains(entry.first) && snapshots_left(entry.second, stored_->catalog) == 0;
  });
  if (!is_wanted && !scheduled_point_is_due() && !has_news(leaders, schema.version)) {
    covered(began);
    TRY(must_show_life, has_new_neighbour());
    if (!must_show_life) return {};
  }

  TRY(cut, find_cut());
  TimedPoint timed{
      .catalog_id = stored_->catalog.id,
      .until = parts_.world.clock.wall() + std::chrono::milliseconds(1),
      .previous_covered_until = status_.covered_until.value_or(WallTime()),
      .interval = std::chrono::ceil<std::chrono::milliseconds>(parts_.options.archive_every)};
  // The cut may use every deployment that existed at any time while it was taken.
  TRY(schema_after, read_schema());
  if (schema_after.version != schema.version)
    return fail(Code::retry_later, "a deployment changed");
  const std::optional<Point>& latest = stored_->catalog.latest;
  if (parts_.state.nodes().features >= wire::release_7) {
    TRY(claim, make_claim(owner()));
    stored_->catalog.claim = claim;
  }
  if (schema.version > 0 &&
      (damage_.schema || !latest || latest->schema_version != schema.version)) {
    TRY_VOID(upload_schema(schema));
    damage_.schema = false;
  }
  TRY(uploaded, upload_logs(cut));
  point.cut = std::move(cut);
  TRY_VOID(publish(std::move(point), began, uploaded, pending));
  const bool has_window = !stored_.value().catalog.window.empty();
  timed.point = stored_->catalog.latest.value();
  (void)ask_leaders(LeaderStep::notify);  // the next attempt repeats it
  if (!has_window) return {};
  // Without this object, a restore to a time would not find the point, so another one must follow.
  const Result<void> stored = put_timed_point(repository_, keys_, timed);
  if (!stored) owes_point_ = true;
  return stored;
}

Result<void> Coordinator::upload_schema(const metadata::Versioned& stored) {
  const std::string key = keys_.schema(stored.version);
  if (!registry::is_schema_root(stored.value)) return repository_.put(key, stored.value);
  registry::SchemaCopy own(parts_.metadata);
  registry::SchemaCopy& copy = parts_.schema != nullptr ? *parts_.schema : own;
  TRY_VOID(copy.wait_newer(stored.version - 1, parts_.world.clock.steady() + metadata_timeout));
  if (copy.schema().version != stored.version)
    return fail(Code::retry_later, "a deployment changed");
  stored_->catalog.features = std::max(stored_->catalog.features, wire::schema_parts);
  return repository_.put(key, wire::encode(copy.schema()));
}

void Coordinator::covered(const Now& began) {
  status_.covered_until = began.wall;
  covered_until_ = began.steady;
}

bool Coordinator::scheduled_point_is_due() const {
  const std::vector<Point>& points = stored_->catalog.points;
  const auto last = std::find_if(points.rbegin(), points.rend(), [](const Point& point) {
    return point.kind == PointKind::scheduled;
  });
  return last == points.rend() || damage_.catalog_copy ||
         std::chrono::abs(parts_.world.clock.wall() - last->at) >= parts_.options.point_every;
}

bool Coordinator::has_news(const Responses& leaders, std::uint64_t schema_version) const {
  const Catalog& catalog = stored_->catalog;
  if (!catalog.latest || catalog.latest->schema_version != schema_version) return true;
  if (catalog.is_behind || is_repairing()) return true;
  for (std::size_t p = 0; p < leaders.size(); ++p) {
    if (leaders[p].applied != catalog.latest->cut.at(p) || leaders[p].uploaded.snapshot)
      return true;
  }
  return false;
}

LeaderRequest Coordinator::request_for(LeaderStep step, PartitionId partition) const {
  const Catalog& catalog = stored_->catalog;
  LeaderRequest request{.step = step,
                        .partition = partition,
                        .catalog_id = catalog.id,
                        .archived = catalog.archived(partition),
                        .snapshot = catalog.newest_snapshot(partition),
                        .age = std::chrono::ceil<std::chrono::milliseconds>(
                            parts_.world.clock.steady() - *covered_until_)};
  // One at a time: the others follow when it is met.
  for (const auto& [id, pending] : requests_) {
    if (!pending.created.empty() || pending.wanted.empty()) continue;
    const SnapshotWanted& wanted = pending.wanted[partition.raw()];
    const auto meets = [&wanted](const SnapshotRef& one) { return wanted.is_met_by(one); };
    if (std::ranges::none_of(catalog.snapshots[partition.raw()].kept, meets))
      request.wanted = wanted;
  }
  if (const auto repair = damage_.snapshots.find(partition); repair != damage_.snapshots.end()) {
    request.wanted = repair->second;
  }
  return request;
}

// Every leader is asked even if one fails, so that the others end their windows and trim.
Result<Coordinator::Responses> Coordinator::ask_leaders(LeaderStep step, const Fill& fill) {
  Responses responses(parts_.layout.partitions);
  std::optional<Error> error;
  const auto ask = [&](PartitionId partition) -> Result<LeaderResponse> {
    LeaderRequest request = request_for(step, partition);
    if (fill) fill(request);
    if (parts_.world.trace.rarely("backup.request_delayed")) {
      TRY_VOID(parts_.world.fibers.sleep_until(parts_.world.clock.steady() + busy_pause));
    }
    const std::optional<io::ShardAddress> leader = parts_.state.leader_of(partition);
    if (!leader) return fail(Code::retry_later, "it has no leader");
    const Result<std::string> bytes =
        parts_.rpc.ask(*leader, rpc::Verb::backup_leader, wire::encode(request),
                       parts_.world.clock.steady() + leader_timeout);
    if (bytes) return wire::decode<LeaderResponse>(*bytes);
    return fail(bytes.error().code,
                "node N" + std::to_string(leader->node.raw()) + ": " + bytes.error().detail);
  };
  TRY_VOID(for_each_index(parts_.world.fibers, "backup.ask", responses.size(), leaders_at_a_time,
                          [&](std::size_t p) -> Result<void> {
                            Result<LeaderResponse> response = ask(PartitionId(p));
                            if (response) {
                              responses[p] = std::move(*response);
                            } else if (!error || is_delay(error->code)) {
                              error = {response.error().code, about(p, response.error().detail)};
                            }
                            return {};
                          }));
  if (error && error->code == Code::conflict) stored_.reset();  // it may be ours that is outdated
  if (error) return std::unexpected(*error);
  status_.snapshot_bytes_left = 0;
  snapshot_error_.clear();
  for (std::size_t p = 0; p < responses.size(); ++p) {
    status_.snapshot_bytes_left += responses[p].snapshot_bytes_left;
    if (!responses[p].snapshot_error.empty())
      snapshot_error_ = about(p, responses[p].snapshot_error);
  }
  return responses;
}

// All windows are open at the instant between the two rounds. The leaders' states at that instant
// are a consistent cut, so the latest consistent cut within the windows is at least as late.
Result<Cut> Coordinator::find_cut() {
  const Result<Responses> opened = ask_leaders(LeaderStep::open);
  if (!opened) {
    PROBE("backup.window_not_opened");
    if (stored_) (void)ask_leaders(LeaderStep::notify);
    return std::unexpected(opened.error());
  }
  TRY(closed, ask_leaders(LeaderStep::close, [&opened](LeaderRequest& request) {
        request.window = (*opened)[request.partition.raw()].window;
      }));
  TRY_VOID(check_leaders(closed));
  std::vector<Timeline> timelines;
  timelines.reserve(closed.size());
  for (LeaderResponse& response : closed) timelines.push_back(std::move(response.timeline));
  TRY(cut, latest_consistent_cut(timelines));
  for (std::size_t p = 0; p < cut.size(); ++p) {
    if (cut[p] < timelines.at(p).last) parts_.world.trace.count("backup.cuts_moved_back");
  }
  return std::move(cut);
}

// A successor extends the chain before it commits anything.
Result<void> Coordinator::check_leaders(const Responses& leaders) {
  std::vector<PartitionId> all;
  all.reserve(leaders.size());
  for (std::size_t p = 0; p < leaders.size(); ++p) all.emplace_back(p);
  TRY(chains, parts_.chains.read(all));
  for (std::size_t p = 0; p < leaders.size(); ++p) {
    const std::vector<log::Loglet>& loglets = chains[p].chain.loglets;
    if (loglets.empty() || loglets.back().id != leaders[p].loglet) {
      PROBE("backup.leader_changed_in_window");
      return fail(Code::retry_later, about(p, "its leader changed"));
    }
  }
  return {};
}

Result<std::vector<Uploaded>> Coordinator::upload_logs(const Cut& cut) {
  const auto through_the_cut = [&cut](LeaderRequest& request) {
    request.through = cut[request.partition.raw()];
  };
  for (Duration pause = upload_poll_min;; pause = std::min(pause * 2, upload_poll_max)) {
    TRY(responses, ask_leaders(LeaderStep::upload, through_the_cut));
    std::vector<Uploaded> uploaded;
    for (std::size_t p = 0; p < responses.size(); ++p) {
      const LeaderResponse& response = responses[p];
      if (response.uploaded.through >= cut[p]) {
        uploaded.push_back(response.uploaded);
      } else if (response.applied < cut[p]) {
        return fail(Code::retry_later, about(p, "its leader changed"));
      } else if (!response.log_error.empty() && pause == upload_poll_max) {
        return fail(Code::failed, about(p, response.log_error));
      }
    }
    if (uploaded.size() == cut.size()) return uploaded;
    if (!parts_.metadata.leads()) return fail(Code::retry_elsewhere, "the coordinator changed");
    if (pause == upload_poll_max) status_.waiting_for = "the leaders are uploading their logs";
    TRY_VOID(parts_.world.fibers.sleep_until(parts_.world.clock.steady() + pause));
  }
}

Result<void> Coordinator::publish(Point point, const Now& began,
                                  const std::vector<Uploaded>& uploaded,
                                  std::set<std::uint64_t> requests) {
  const Retention& retention = parts_.options.retention;
  stored_->catalog.features = std::max(stored_->catalog.features, parts_.state.nodes().features);
  Result<Catalog> extended = with_point(stored_->catalog, point, uploaded, retention);
  if (!extended) {
    PROBE("backup.point_does_not_fit_catalog");
    stored_.reset();  // the leaders may have followed a newer one, written by a deposed coordinator
    return std::unexpected(extended.error());
  }
  Catalog& next = *extended;
  std::erase_if(requests, [&](std::uint64_t id) {
    const auto found = requests_.find(id);
    return found == requests_.end() || damage_.schema || snapshots_left(found->second, next) > 0;
  });
  if (!requests.empty() || scheduled_point_is_due()) {
    point.kind = requests.empty() ? PointKind::scheduled : PointKind::manual;
  }
  if (point.kind != PointKind::continuous || is_repairing()) {
    point.from = intact_from(next);
    TRY(revised, with_point(stored_->catalog, point, uploaded, retention));
    next = std::move(revised);
  }
  if (point.kind != PointKind::continuous) TRY_VOID(note_copy(owner(), next.generation));

  if (parts_.world.trace.rarely("backup.write_delayed")) {
    parts_.world.trace.event(io::Level::debug, "backup.write.delayed");
    TRY_VOID(parts_.world.fibers.sleep_until(parts_.world.clock.steady() + busy_pause));
  }
  CHECK(next.cluster == stored_->catalog.cluster);
  CHECK(next.generation > stored_->catalog.generation);
  CHECK(next.latest.has_value());
  CHECK(next.latest->cut.size() == next.partitions());
  // A write that fails may have taken effect, so the catalog must then be read again.
  const std::string etag = std::exchange(stored_, std::nullopt)->etag;
  const Result<std::string> new_etag = repository_.put_catalog(next, etag);
  if (!new_etag && new_etag.error().code == Code::conflict) {
    PROBE("backup.catalog_conflict");
    return fail(Code::retry_later, "another coordinator changed the catalog");
  }
  if (!new_etag) return std::unexpected(new_etag.error());
  stored_ = {.catalog = next, .etag = *new_etag};
  seen_generation_ = next.generation;
  owes_point_ = false;
  note_repairs(*next.latest);
  covered(began);

  const bool is_kept = point.kind != PointKind::continuous;
  const std::string name = point_name(next.cluster, next.generation);
  parts_.world.trace.count("backup.points");
  parts_.world.trace.event(is_kept ? io::Level::info : io::Level::debug, "backup.point.created",
                           {{"point", name}, {"kind", name_of(point.kind)}});
  // The point is complete without this copy. Another attempt would only push out an older point.
  const Result<void> copied =
      is_kept ? repository_.put(keys_.point(next.generation), wire::encode(next)) : Result<void>();
  for (const std::uint64_t id : requests) {
    if (const auto found = requests_.find(id); found != requests_.end())
      found->second.created = name;
  }
  attempted_.notify_all();
  return copied;
}

// --- garbage -------------------------------------------------------------------------------------

void Coordinator::clean_up() {
  io::Fibers& fibers = parts_.world.fibers;
  std::optional<Catalog> earlier;
  while (fibers.sleep_until(fibers.now() + parts_.options.cleanup_every)) {
    // The catalog is absent while it is being replaced.
    while (!stored_ && parts_.metadata.leads()) {
      if (!attempted_.wait()) return;
    }
    if (!stored_) continue;
    // A verification would take what is deleted under it for damage.
    const auto& verified = generations_being_verified_;
    if (earlier && !verified.empty() && *verified.begin() < earlier->generation) continue;
    const std::optional<Catalog> catalog = std::exchange(earlier, stored_->catalog);
    if (!catalog || catalog->id != earlier->id) continue;
    const Result<std::uint64_t> deleted = delete_garbage(
        repository_, *catalog, [&] { return seen_id_ != catalog->id || !parts_.metadata.leads(); });
    if (group_.cancelled()) return;
    if (!deleted) {
      parts_.world.trace.count("backup.errors");
      parts_.world.trace.event(io::Level::warn, "backup.cleanup.failed",
                               {{"why", deleted.error().detail}});
    } else if (*deleted > 0) {
      parts_.world.trace.event(io::Level::info, "backup.cleanup.done", {{"deleted", *deleted}});
    }
  }
}

}  // namespace perdure::backup
