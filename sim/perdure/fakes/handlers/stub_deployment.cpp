#include "sim/perdure/fakes/handlers/stub_deployment.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <span>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/streams.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim {
namespace {

constexpr std::string_view listen_address = "0.0.0.0:9080";

std::string manifest_of(const StubOptions& options) {
  const auto millis = [](Duration span) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(span).count();
  };
  return fmt::format(
      R"({{"protocolMode":"REQUEST_RESPONSE","minProtocolVersion":5,"maxProtocolVersion":7,)"
      R"("services":[{{"name":"{}","ty":"SERVICE","handlers":[{{"name":"call"}}],)"
      R"("retryPolicyMaxAttempts":{},"retryPolicyOnMaxAttempts":"KILL",)"
      R"("retryPolicyInitialInterval":{},"abortTimeout":{}}}]}})",
      options.service, options.max_attempts, millis(options.retry_interval),
      millis(options.abort_timeout));
}

class Stub final : public Guest {
 public:
  Stub(const io::World& world, StubOptions options) : world_(world), options_(std::move(options)) {}

  void run(std::uint32_t /*shard*/) override {
    auto server = world_.http.serve(listen_address, options_.limits, [this](io::Exchange& asked) {
      if (asked.request().target != "/discover") return options_.invoke(world_, asked);
      asked.respond(
          {.headers = {{"content-type", "application/vnd.restate.endpointmanifest.v5+json"}}},
          manifest_of(options_));
    });
    CHECK(server.has_value());
    server_ = *std::move(server);
  }

 private:
  io::World world_;
  const StubOptions options_;
  std::unique_ptr<io::HttpServer> server_;
};

Result<void> relay_all(io::Stream& to, std::span<const std::byte> bytes) {
  while (!bytes.empty()) {
    TRY(written, to.write(bytes, io::never));
    bytes = bytes.subspan(written);
  }
  return {};
}

class GoawayRelay final : public Guest {
 public:
  GoawayRelay(const io::World& world, std::string target, bool& is_due)
      : world_(world), target_(std::move(target)), is_due_(is_due), relays_(world.fibers) {}

  void run(std::uint32_t /*shard*/) override {
    const auto listener = world_.streams.listen(listen_address);
    CHECK(listener.has_value());
    while (auto accepted = (*listener)->accept(io::never)) {
      auto dialed = world_.streams.connect(target_, io::never);
      if (!dialed) continue;
      const auto ends = std::make_shared<Ends>(Ends{*std::move(accepted), *std::move(dialed)});
      relays_.start("relay", [ends] { relay_requests(*ends); });
      relays_.start("relay", [this, ends] { relay_responses(*ends); });
    }
  }

 private:
  struct Ends {
    std::unique_ptr<io::Stream> client, server;
    bool sent_goaway = false;
  };

  static void relay_requests(Ends& ends) {
    std::array<std::byte, 4096> buffer{};
    while (const std::size_t count = ends.client->read(buffer, io::never).value_or(0)) {
      if (ends.sent_goaway || !relay_all(*ends.server, {buffer.data(), count})) break;
    }
    ends.client->reset();
    ends.server->reset();
  }

  void relay_responses(Ends& ends) {
    // It accepts all streams, and has no error code.
    constexpr std::string_view goaway("\0\0\x08\x07\0\0\0\0\0\x7F\xFF\xFF\xFF\0\0\0\0", 17);
    std::array<std::byte, 4096> buffer{};
    while (const std::size_t count = ends.server->read(buffer, io::never).value_or(0)) {
      if (std::exchange(is_due_, false)) {
        ends.sent_goaway = relay_all(*ends.client, as_bytes(goaway)).has_value();
        return;
      }
      if (!relay_all(*ends.client, {buffer.data(), count})) return;
    }
    ends.client->finish();
  }

  io::World world_;
  const std::string target_;
  bool& is_due_;
  io::Group relays_;
};

class Firewall final : public Guest {
 public:
  Firewall(const io::World& world, std::function<std::string()> target, const std::uint32_t& cuts)
      : world_(world), target_(std::move(target)), cuts_(cuts), relays_(world.fibers) {}

  void run(std::uint32_t /*shard*/) override {
    const auto listener = world_.streams.listen(listen_address);
    CHECK(listener.has_value());
    while (auto accepted = (*listener)->accept(io::never)) {
      auto dialed = world_.streams.connect(target_(), io::never);
      if (!dialed) continue;
      const std::shared_ptr<io::Stream> client = *std::move(accepted);
      const std::shared_ptr<io::Stream> server = *std::move(dialed);
      relays_.start("relay", [=, this, opened = cuts_] { relay(*client, *server, opened); });
      relays_.start("relay", [=, this, opened = cuts_] { relay(*server, *client, opened); });
    }
  }

 private:
  void relay(io::Stream& from, io::Stream& to, std::uint32_t cuts_when_opened) const {
    std::array<std::byte, 4096> buffer{};
    while (const std::size_t count = from.read(buffer, io::never).value_or(0)) {
      if (cuts_ == cuts_when_opened && !relay_all(to, {buffer.data(), count})) return;
    }
    if (cuts_ == cuts_when_opened) to.finish();
  }

  io::World world_;
  const std::function<std::string()> target_;
  const std::uint32_t& cuts_;
  io::Group relays_;
};

}  // namespace

Factory stub_deployment(StubOptions options) {
  return [options = std::move(options)](std::span<const io::World> worlds) {
    return std::make_unique<Stub>(worlds.front(), options);
  };
}

void complete_invocation(io::Exchange& exchange) {
  while (!exchange.read(io::never).value_or("").empty()) {
  }
  std::string frames;
  wire::put_message(frames, wire::MessageType::output_command,
                    wire::OutputCommand{.result = wire::Value()});
  wire::put_frame(frames, wire::MessageType::end, "");
  const std::string* type = io::find_header(exchange.request().headers, "content-type");
  CHECK(type != nullptr);
  exchange.respond({.headers = {{"content-type", *type}}}, std::move(frames));
}

Factory firewall(std::string target, const std::uint32_t& cuts) {
  return [target = std::move(target), &cuts](std::span<const io::World> worlds) {
    return std::make_unique<Firewall>(worlds.front(), [target] { return target; }, cuts);
  };
}

Factory silent_after_goaway(std::string target, bool& is_due) {
  return [target = std::move(target), &is_due](std::span<const io::World> worlds) {
    return std::make_unique<GoawayRelay>(worlds.front(), target, is_due);
  };
}

Factory balancer(const std::vector<std::string>& targets) {
  return [&targets](std::span<const io::World> worlds) {
    static constexpr std::uint32_t no_cuts = 0;
    auto next = [&targets, turn = std::size_t{0}]() mutable {
      return targets[turn++ % targets.size()];
    };
    return std::make_unique<Firewall>(worlds.front(), next, no_cuts);
  };
}

}  // namespace perdure::sim
