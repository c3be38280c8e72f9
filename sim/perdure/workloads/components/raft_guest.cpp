#include "sim/perdure/workloads/components/raft_guest.h"

#include <memory>
#include <optional>

#include "engine/base/check.h"
#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "engine/metadata/group_members.h"
#include "engine/rpc/rpc.h"
#include "engine/wal/wal.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/raft_disk.h"
#include "sim/perdure/cluster/close_trace.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;

constexpr const char* wal_folder = "wal/0";

// A message is the number of the group and an envelope (engine/metadata/raft_driver.cpp).
constexpr std::size_t group_bytes = sizeof(std::uint64_t);

raft::Envelope envelope_in(std::string_view message) {
  auto envelope = wire::decode<raft::Envelope>(message.substr(group_bytes));
  CHECK(envelope.has_value());  // nobody damages what is under way
  return std::move(*envelope);
}

std::string with_envelope(std::string_view message, const raft::Envelope& envelope) {
  return std::string(message.substr(0, group_bytes)) + wire::encode(envelope);
}

// Hears of a WAL that has failed for good.
class Failure final : public wal::Listener {
 public:
  explicit Failure(io::Fibers& fibers) : heard_(fibers) {}
  void durable(LogletId, Offset) override {}
  void failed(const Error& why) override {
    why_ = why;
    heard_.notify_all();
  }
  Error wait() {
    while (!why_) {
      if (const Result<void> waited = heard_.wait(); !waited) return waited.error();
    }
    return *why_;
  }

 private:
  std::optional<Error> why_;
  io::Event heard_;
};

// Shows what a member says to the others before it leaves; `leaves` may change it, or say no.
class HeardMembers final : public metadata::Members {
 public:
  HeardMembers(rpc::Rpc& rpc, std::function<bool(raft::Envelope&)> leaves)
      : below_(rpc), leaves_(std::move(leaves)) {}

  void send(NodeId to, std::string message) override {
    raft::Envelope envelope = envelope_in(message);
    if (leaves_(envelope)) below_.send(to, with_envelope(message, envelope));
  }
  Result<std::string> ask(NodeId to, std::string_view question, Instant deadline) override {
    return below_.ask(to, question, deadline);
  }

 private:
  metadata::GroupMembers below_;
  const std::function<bool(raft::Envelope&)> leaves_;
};

class RaftGuest final : public Guest {
 public:
  RaftGuest(Universe& universe, Host& host, RaftWitnesses& witnesses, RaftPost& post,
            RaftGuestOptions options, const io::World& world)
      : host_(host),
        witnesses_(witnesses),
        post_(post),
        options_(std::move(options)),
        world_(world),
        disk_(host.disk(), wal_folder),
        trace_(universe, host, witnesses.group, world.trace, [this] { look(); }),
        rpc_(world_),
        members_(rpc_, [this](raft::Envelope& envelope) { return say(envelope); }),
        failure_(world_.fibers) {}

  ~RaftGuest() override {
    witnesses_.rules.ends(host_.node());
    witnesses_.states.erase(host_.node());
  }

  void run(std::uint32_t) override {
    const Result<void> opened = open();
    const Error why = opened ? failure_.wait() : opened.error();
    world_.trace.event(io::Level::warn, "process.exits", {{"why", why.detail}});
    host_.exit_with_turn(nanos(milliseconds(200)));
  }

 private:
  Result<void> open() {
    TRY(wal, wal::Wal::open(world_.disk, world_.fibers, world_.trace,
                            {.folder = wal_folder,
                             .stream_id = 0x5EED'0000 + host_.number(),
                             .segment_bytes = options_.segment_bytes,
                             .first_segment_bytes = options_.segment_bytes}));
    wal_ = std::move(wal);
    wal_->listen(LogletId(1), failure_);
    TRY(store, metadata::RaftMetadata::open({.fibers = world_.fibers,
                                             .random = world_.random,
                                             .trace = trace_,
                                             .wal = *wal_,
                                             .members = members_},
                                            options_.metadata));
    store_ = std::move(store);
    metadata::serve_group(rpc_, *store_);
    if (!host_.dying()) witnesses_.rules.begins(host_.node(), store_->raft());
    witnesses_.states[host_.node()] = &store_->state();
    rpc_.hear(rpc::Verb::group,
              [this](const io::Origin&, std::string_view message) { receive(message); });
    rpc_.serve(rpc::Verb::group_ask, [this](std::string_view question) { return serve(question); });
    return {};
  }

  void look() {
    witnesses_.rules.looks(host_.node());
    if (store_) must_not_lack(disk_.lacks_entry(store_->raft()));
  }

  void must_not_lack(std::string what) {
    if (!what.empty()) witnesses_.rules.fail("raft-durability", host_.node(), std::move(what));
  }

  bool say(raft::Envelope& envelope) {
    if (host_.dying()) return true;
    witnesses_.rules.says(host_.node(), envelope);
    must_not_lack(disk_.lacks_ballot(envelope));
    return post_.carries(store_->raft(), envelope);
  }

  void receive(std::string_view message) {
    const raft::Raft& raft = store_->raft();
    const std::pair before(raft.role(), raft.term());
    const raft::Envelope envelope = envelope_in(message);
    post_.brings(host_, raft, envelope);
    hear(envelope, message);
    const bool changed = before != std::pair(raft.role(), raft.term());
    for (const raft::Envelope& old : post_.echoes(host_.node(), changed)) {
      hear(old, with_envelope(message, old));
    }
  }

  void hear(const raft::Envelope& envelope, std::string_view message) {
    if (!host_.dying()) witnesses_.rules.hears(host_.node(), envelope);
    store_->receive(envelope.from, message);
    if (!host_.dying() && store_->works()) witnesses_.rules.heard(host_.node(), envelope);
  }

  Result<std::string> serve(std::string_view question) {
    const auto decoded = wire::decode<metadata::MetadataQuestion>(question);
    const auto* const get = decoded ? std::get_if<metadata::GetWords>(&decoded->is) : nullptr;
    const auto* const swap = decoded ? std::get_if<metadata::SwapWords>(&decoded->is) : nullptr;
    // A follower that relays a read need not have applied anything. The leader is checked for that.
    const bool relays = decoded && decoded->may_relay && !store_->leads();
    const std::uint64_t applied_most = relays ? 0 : witnesses_.group.applied_most();
    const std::uint64_t newest = get != nullptr ? witnesses_.newest(get->key) : 0;
    Result<std::string> answer = store_->serve(question);
    if (!answer || host_.dying()) return answer;
    if (get != nullptr) {
      witnesses_.group.answered_read(host_.name(),
                                     {.applied_most = applied_most,
                                      .newest = newest,
                                      .version = metadata::versioned_of(*answer).value().version});
    }
    if (swap != nullptr) {
      for (const auto& write : swap->writes) (void)witnesses_.newest(write.key);
    }
    return answer;
  }

  Host& host_;
  RaftWitnesses& witnesses_;
  RaftPost& post_;
  const RaftGuestOptions options_;
  io::World world_;
  RaftDisk disk_;
  CloseTrace trace_;
  rpc::Rpc rpc_;
  HeardMembers members_;
  Failure failure_;
  std::unique_ptr<wal::Wal> wal_;
  std::unique_ptr<metadata::RaftMetadata> store_;
};

}  // namespace

Factory raft_guest(Universe& universe, Host& host, RaftWitnesses& witnesses, RaftPost& post,
                   const RaftGuestOptions& options) {
  return [&universe, &host, &witnesses, &post, options](std::span<const io::World> worlds) {
    return std::make_unique<RaftGuest>(universe, host, witnesses, post, options, worlds[0]);
  };
}

}  // namespace perdure::sim
