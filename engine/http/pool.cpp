#include "engine/http/pool.h"

#include <algorithm>
#include <utility>

#include "engine/http/dial.h"
#include "engine/http/h1_client.h"
#include "engine/http/h2_client.h"

namespace perdure::http {
namespace {

// How long a refused stream lowers the limit of a server that advertises a higher one.
constexpr Duration refusal_memory = std::chrono::seconds(10);
// Only for connections that no call waits for.
constexpr Duration pause_after_failed_connect = std::chrono::seconds(1);

}  // namespace

Pool::Pool(Context& context, ClientContext& client, io::HttpTarget target)
    : context_(context),
      client_(client),
      target_(std::move(target)),
      proxy_(client.proxies.proxy_for(target_)),
      changed_(context.fibers) {}

Pool::~Pool() = default;

Result<std::unique_ptr<io::HttpCall>> Pool::call(io::Request request, Instant deadline) {
  const Result<Member*> member = wait_for_room(deadline);
  std::unique_ptr<io::HttpCall> call;
  if (member) {
    if ((*member)->forwarded) address_to_proxy(request, target_, *proxy_);
    call = (*member)->connection->open(std::move(request));
    note_call(**member);
  }
  // Waiting calls are woken one at a time, so each passes on the capacity that it leaves.
  if (waiting_ > 0 && with_room() != nullptr) {
    changed_.notify_one();
  } else if (waiting_ > 0 && member) {
    connect_if_needed();
  }
  if (!member) return std::unexpected(member.error());
  return call;
}

Result<Pool::Member*> Pool::wait_for_room(Instant deadline) {
  while (true) {
    if (client_.group.cancelled()) return fail(Code::cancelled, "the HTTP client is shutting down");
    if (Member* const member = choose()) return member;
    const std::uint64_t failures = failures_;
    ++waiting_;
    connect_if_needed();
    // A connection that allows no streams stalls without any event.
    const Instant review_at = context_.fibers.now() + client_.limits.stalled_after;
    auto woken = changed_.wait(std::min(deadline, review_at));
    --waiting_;
    if (!woken && woken.error().code == Code::timed_out && review_at < deadline) woken = {};
    const bool reached = connecting_ < members_.size();
    if (!woken && woken.error().code == Code::timed_out && full() && reached) {
      return fail(Code::retry_later, "all connections to " + target_.authority + " are in use");
    }
    if (!woken) return std::unexpected(woken.error());
    if (failures_ != failures && with_room() == nullptr) return std::unexpected(last_failure_);
  }
}

Pool::Member* Pool::with_room() {
  for (const auto& [number, member] : members_) {
    if (member->connection != nullptr && member->connection->has_room()) return member.get();
  }
  return nullptr;
}

void Pool::connect_if_needed() {
  const bool shared = target_.version == io::HttpVersion::http2;
  const std::size_t each = shared ? assumed_streams() : 1;
  std::size_t expected = connecting_ * each;
  if (waiting_ <= expected || full()) return;
  for (const auto& [number, member] : members_) {
    if (member->connection == nullptr) continue;
    const bool another_would_not_help = shared && !member->connection->busy();
    if (another_would_not_help) return;
    expected += member->connection->expected_capacity();
  }
  for (; expected < waiting_ && !full(); expected += each) add_member();
}

void Pool::add_member() {
  auto made = std::make_unique<Member>();
  Member& member = *made;
  member.number = ++numbers_;
  members_.emplace(member.number, std::move(made));
  ++connecting_;
  calls_at_connect_ = calls_;
  client_.group.start("http.connect", [this, &member] { connect(member); });
}

void Pool::connect(Member& member) {
  Result<Dialed> dialed =
      dial(context_.streams, target_, proxy_, context_.fibers.now() + client_.limits.connect);
  --connecting_;
  if (!dialed) {
    // Nothing was sent, so even a connect that timed out leaves nothing in doubt.
    ++failures_;
    next_spare_connect_ = context_.fibers.now() + pause_after_failed_connect;
    const std::string route = proxy_ != nullptr ? " through the proxy " + proxy_->address : "";
    last_failure_ = {
        dialed.error().code == Code::conflict ? Code::conflict : Code::failed,
        "cannot connect to " + target_.authority + route + ": " + dialed.error().detail};
    context_.trace.count("http.connects.failed");
    changed_.notify_all();
    return forget(member);
  }
  context_.trace.count("http.connects");
  auto link = std::make_unique<Link>(context_, client_.group, std::move(dialed->stream),
                                     client_.limits.idle);
  member.forwarded = dialed->forwarded;
  member.connected_at = context_.fibers.now();
  auto over = [this, &member] { forget(member); };
  if (target_.version == io::HttpVersion::http2) {
    member.connection = std::make_unique<H2Client>(context_, client_, *this, target_,
                                                   std::move(link), std::move(over));
  } else {
    member.connection = std::make_unique<H1Client>(context_, client_, *this, target_,
                                                   std::move(link), std::move(over));
  }
  changed_.notify_one();
  member.connection->run();  // member may be gone afterwards
}

void Pool::forget(Member& member) {
  if (current_ == &member) current_ = nullptr;
  members_.erase(member.number);
  changed_.notify_all();  // whoever waits for room must look for another
}

void Pool::distrust_silent_connections(Instant since) {
  for (const auto& [number, member] : members_) {
    if (member->connection != nullptr) member->connection->distrust_if_silent(since);
  }
}

void Pool::stream_limit_advertised(std::uint32_t streams) {
  advertised_streams_ = streams;
  room_came();
}

void Pool::stream_refused_beyond(std::size_t accepted) {
  refused_beyond_ = accepted;
  refusal_forgotten_ = context_.fibers.now() + refusal_memory;
}

std::size_t Pool::streams_max() const {
  const std::size_t ours = client_.limits.streams_per_connection;
  const bool lowered = refused_beyond_ > 0 && context_.fibers.now() < refusal_forgotten_;
  return lowered ? std::min(ours, refused_beyond_) : ours;
}

std::size_t Pool::assumed_streams() const {
  const std::size_t advertised = advertised_streams_.value_or(UINT32_MAX);
  return std::max<std::size_t>(std::min(streams_max(), advertised), 1);
}

void Pool::say_goodbye() {
  for (const auto& [number, member] : members_) {
    if (member->connection != nullptr) member->connection->say_goodbye();
  }
}

}  // namespace perdure::http
