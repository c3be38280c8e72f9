#include "sim/perdure/workloads/scripts/expiring_state.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <vector>

#include "engine/io/random.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds session_ttl = seconds(4);
// Clocks drift, so the last quarter of the time to live is not checked.
constexpr milliseconds surely_kept_for = session_ttl * 3 / 4;
constexpr int sessions_per_client = 6;
constexpr int draft_services = 4;

// An object has either no entries or two.
sdk::Service session_service(const std::string& name) {
  const auto write = [](sdk::ObjectContext& context) {
    context.set("first", sdk::Bytes{"1"});
    context.set("second", sdk::Bytes{"2"});
  };
  const auto count = [](sdk::SharedObjectContext& context) {
    return sdk::Bytes{std::to_string(context.state_keys().size())};
  };
  return sdk::object(name)
      .exclusive("write", write)
      .exclusive("read", count)
      .exclusive("hold",
                 [=](sdk::ObjectContext& context) {
                   write(context);
                   context.sleep(2 * session_ttl);
                 })
      .shared("peek", count)
      .with({.lazy_state = true});
}

// "Session" has a time to live from the start, "Archive" gets one late, and each "Draft" loses it.
std::vector<sdk::Service> session_services() {
  std::vector<sdk::Service> services = {session_service("Session"), session_service("Archive"),
                                        session_service("Plain")};
  for (int number = 1; number <= draft_services; ++number) {
    services.push_back(session_service(fmt::format("Draft{}", number)));
  }
  return services;
}

class SessionClients final : public SdkWorkload {
  using Use = void (SessionClients::*)(io::World&, const std::string& key);
  enum class Set { refused, done, done_after_retries };

  void start() override {
    run_on("setter", [this](io::World& world) {
      is_session_set_ = set_ttl(world, "Session", ttl_text()) != Set::refused;
      // A new revision must keep the setting.
      (void)post(world, 9070, "/deployments", {{"content-type", "application/json"}},
                 R"({"uri":"http://handlers:9080","force":true})");
    });
    start_client("idle", &SessionClients::leave_idle);
    start_client("busy", &SessionClients::keep_busy);
    start_client("held", &SessionClients::hold_lock);
    start_client("patched", &SessionClients::patch);
    run_on("archiver", [this](io::World& world) { expire_older_objects(world); });
    run_on("drafter", [this](io::World& world) {
      for (int number = 1; number <= draft_services; ++number) withdraw_setting(world, number);
    });
  }

  void start_final_reads() override {
    run_on("reader", [this](io::World& world) {
      if (!sleep(world, 2 * session_ttl)) return;
      if (is_session_set_) expiring_.insert(expiring_.end(), sessions_.begin(), sessions_.end());
      for (const std::string& object : expiring_) expect_expiry(world, object);
      for (const std::string& object : lasting_) {
        if (call(world, object, "peek") != "0") continue;
        report("state-expired-early", object, "no time to live applies to it");
      }
    });
  }

  void start_client(const std::string& name, Use use) {
    run_on(name, [this, name, use](io::World& world) {
      for (int number = 1; number <= sessions_per_client && pause(world, seconds(2)); ++number) {
        const std::string key = fmt::format("{}{}", name, number);
        (this->*use)(world, key);
        sessions_.push_back("Session/" + key);
      }
    });
  }

  static std::string ttl_text() { return fmt::format(R"("{}ms")", session_ttl.count()); }
  static bool sleep(io::World& world, Duration span) {
    return world.fibers.sleep_until(world.fibers.now() + span).has_value();
  }

  void report(std::string check, const std::string& object, std::string_view why) {
    experiment().report({.check = std::move(check),
                         .subject = "state",
                         .detail = fmt::format("the state of {}: {}", object, why)});
  }

  // Retries until there is a response. Returns nothing if the run is over.
  std::optional<std::string> call(io::World& world, const std::string& object,
                                  std::string_view handler) {
    const io::Headers once = {{"idempotency-key", std::to_string(++calls_)}};
    while (true) {
      auto body = post(world, 8080, fmt::format("/{}/{}", object, handler),
                       handler == "peek" ? io::Headers() : once);
      if (body == "1") report("state-expired-partly", object, "one of two entries is left");
      if (body || !pause(world, milliseconds(200))) return body;
    }
  }

  // A cluster in which a node is not upgraded yet refuses the setting.
  Set set_ttl(io::World& world, const std::string& service, const std::string& value) {
    for (Set result = Set::done; pause(world, milliseconds(200));
         result = Set::done_after_retries) {
      const Host& node = *hosts()[world.random.below("operator.node", hosts().size())];
      const Result<Answered> answer = ask(world,
                                          {.authority = node.name() + ":9070",
                                           .method = "PATCH",
                                           .target = "/services/" + service,
                                           .headers = {{"content-type", "application/json"}},
                                           .body = fmt::format(R"({{"state_ttl":{}}})", value)},
                                          world.fibers.now() + seconds(10));
      if (answer && answer->status == 200) return result;
      if (answer && answer->status == 409 && has_older_release()) break;
    }
    return Set::refused;
  }

  // `used` is a time before the object's time to live last started.
  void expect_state(io::World& world, const std::string& object, Nanos used) {
    if (call(world, object, "peek") == "0" && now() - used < nanos(surely_kept_for)) {
      report("state-expired-early", object, "its time to live has not passed");
    }
  }

  void leave_idle(io::World& world, const std::string& key) {
    const Nanos used = now();
    if (!call(world, "Session/" + key, "write") || !pause(world, session_ttl)) return;
    expect_state(world, "Session/" + key, used);
  }

  // An exclusive handler restarts the time although it only reads.
  void keep_busy(io::World& world, const std::string& key) {
    const std::string object = "Session/" + key;
    if (!call(world, object, "write")) return;
    for (int round = 0; round < 4 && pause(world, session_ttl / 2); ++round) {
      const Nanos used = now();
      if (call(world, object, "read") != "2" || !pause(world, session_ttl / 2)) return;
      expect_state(world, object, used);
    }
  }

  // The read waits for the lock, so the object is never idle between the two.
  void hold_lock(io::World& world, const std::string& key) {
    const std::string object = "Session/" + key;
    if (!call(world, object, "write")) return;
    const Nanos sent = now();
    if (!call(world, object, "hold/send")) return;
    const std::optional<std::string> entries = call(world, object, "read");
    if (entries == "0" && now() - sent < nanos(3 * surely_kept_for)) {
      report("state-expired-locked", object, "an invocation held its lock");
    }
  }

  // The second patch must restart the time. It is not retried, because a late copy would do so too.
  void patch(io::World& world, const std::string& key) {
    const std::string body =
        fmt::format(R"({{"object_key":"{}","new_state":{{"first":"1","second":"2"}}}})", key);
    for (int round = 0; round < 2; ++round) {
      const Nanos used = now();
      if (!post(world, 9070, "/services/Session/state", {{"content-type", "application/json"}},
                body) ||
          !sleep(world, session_ttl * 2 / 3)) {
        return;
      }
      expect_state(world, "Session/" + key, used);
    }
  }

  // Their time starts with the setting, however long ago they were written.
  void expire_older_objects(io::World& world) {
    std::vector<std::string> objects;
    for (int number = 1; number <= sessions_per_client; ++number) {
      if (!call(world, objects.emplace_back(fmt::format("Archive/{}", number)), "write")) return;
      const std::string plain = fmt::format("Plain/{}", number);
      if (call(world, plain, "write")) lasting_.push_back(plain);
    }
    if (!sleep(world, session_ttl)) return;
    const Nanos set = now();
    if (set_ttl(world, "Archive", ttl_text()) == Set::refused) return;
    if (pause(world, session_ttl / 2)) expect_state(world, objects.front(), set);
    expiring_.insert(expiring_.end(), objects.begin(), objects.end());
  }

  void withdraw_setting(io::World& world, int number) {
    const std::string service = fmt::format("Draft{}", number);
    // A request that timed out may take effect later, and bring the setting back.
    if (set_ttl(world, service, ttl_text()) != Set::done) return;
    const Nanos used = now();
    if (!call(world, service + "/key", "write") || !pause(world, surely_kept_for)) return;
    if (set_ttl(world, service, number % 2 == 0 ? "null" : R"("1 day")") == Set::refused) return;
    if (now() - used < nanos(surely_kept_for)) lasting_.push_back(service + "/key");
  }

  // A new leader needs a moment to find what is due.
  void expect_expiry(io::World& world, const std::string& object) {
    const Nanos deadline = now() + nanos(seconds(60));
    while (call(world, object, "peek") == "2" && pause(world, seconds(2))) {
      if (now() > deadline) return report("state-not-expired", object, "it is idle");
    }
    experiment().universe().recorder.count("check.state_expired", 1);
  }

  std::uint64_t calls_ = 0;
  bool is_session_set_ = false;
  std::vector<std::string> sessions_, expiring_, lasting_;
};

}  // namespace

Verdict expiring_state(const Config& config) {
  using enum faults::Kind;
  return SessionClients().run(config, session_services, {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim
