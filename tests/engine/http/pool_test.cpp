// The client's pool against servers that limit streams, refuse them, or fall silent.
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "tests/engine/http/frames.h"
#include "tests/engine/http/harness.h"

namespace perdure::http::test {
namespace {

using io::HttpVersion;

// Returns the status, or the name of the error. A displaced call is marked.
std::string outcome(House& house, const io::HttpTarget& target, Duration timeout = 5s) {
  const Instant deadline = house.in(timeout);
  auto call = house.http.call(target, {.method = "POST", .target = "/"}, deadline);
  if (!call) return std::string(name_of(call.error().code));
  (*call)->finish();
  const auto response = (*call)->response(deadline);
  if (!response) {
    return std::string(name_of(response.error().code)) + ((*call)->displaced() ? " displaced" : "");
  }
  return std::to_string(response->status) + read_all(house, **call);
}

std::multiset<std::string> outcomes(House& house, const io::HttpTarget& target, int calls) {
  std::multiset<std::string> all;
  io::Group callers(house.loop.fibers);
  for (int i = 0; i < calls; ++i)
    callers.start("call", [&] { all.insert(outcome(house, target)); });
  callers.join();
  return all;
}

io::Http::Serve answer_after(House& house, Duration delay) {
  return [&house, delay](io::Exchange& exchange) {
    if (house.loop.fibers.sleep_until(house.in(delay))) exchange.respond(plain(), "");
  };
}

bool write_all(House& house, io::Stream& stream, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto some = stream.write(as_bytes(bytes), house.in(1s));
    if (!some) return false;
    bytes.remove_prefix(*some);
  }
  return true;
}

// Runs `serve` in a fiber of its own for each connection.
class Listening {
 public:
  using Serve = std::function<void(io::Stream&)>;
  Listening(House& house, Serve serve)
      : listener_(house.pipes.listen("127.0.0.1:0").value()),
        serve_(std::move(serve)),
        fibers_(house.loop.fibers) {
    fibers_.start("accept", [this] {
      while (auto stream = listener_->accept(io::never)) {
        ++connections;
        fibers_.start("connection", [this, owned = std::move(*stream)] { serve_(*owned); });
      }
    });
  }
  io::HttpTarget target(HttpVersion version = HttpVersion::http2) const {
    return {.scheme = "http", .authority = listener_->address(), .version = version};
  }
  void stop() { fibers_.stop(); }

  int connections = 0;

 private:
  std::unique_ptr<io::Listener> listener_;
  Serve serve_;
  io::Group fibers_;
};

// Relays to the house's server. After cut(), existing connections drop all bytes but stay open.
class Firewall {
 public:
  explicit Firewall(House& house)
      : listening(house, [this, &house](io::Stream& client) {
          const auto server = house.pipes.connect(house.address, house.in(1s)).value();
          const int opened_in = cuts_;
          io::Group back(house.loop.fibers);
          back.start("back", [&] { relay(house, *server, client, opened_in); });
          relay(house, client, *server, opened_in);
          back.stop();
          ++closed;
        }) {}
  void cut() { ++cuts_; }

  Listening listening;
  int closed = 0;

 private:
  void relay(House& house, io::Stream& from, io::Stream& to, int opened_in) const {
    std::array<char, 4096> buffer{};
    while (const std::size_t count =
               from.read(std::as_writable_bytes(std::span(buffer)), io::never).value_or(0)) {
      if (opened_in == cuts_ && !write_all(house, to, {buffer.data(), count})) return;
    }
  }
  int cuts_ = 0;
};

// An HTTP/2 server that sends `greeting`, then what `respond` returns for each request's stream id.
Listening::Serve scripted(House& house, std::string greeting,
                          std::function<std::string(std::uint32_t)> respond) {
  return [&house, greeting = std::move(greeting),
          respond = std::move(respond)](io::Stream& stream) {
    write_all(house, stream, greeting);
    std::string received;
    std::uint32_t answered = 0;
    std::array<char, 4096> buffer{};
    while (const std::size_t count =
               stream.read(std::as_writable_bytes(std::span(buffer)), io::never).value_or(0)) {
      received.append(buffer.data(), count);
      if (received.size() < h2_preface.size()) continue;
      for (const Frame& each : frames_of(std::string_view(received).substr(h2_preface.size()))) {
        if (each.type != headers || each.stream <= answered) continue;
        answered = each.stream;
        write_all(house, stream, respond(each.stream));
      }
    }
  };
}

std::string no_settings() { return frame(settings, 0, 0); }
std::string ok(std::uint32_t id) {
  return frame(headers, end_headers | end_stream, id, block({{":status", "200"}}));
}
std::string refuse(std::uint32_t id) { return frame(rst_stream, 0, id, number(7)); }

TEST(Pool, OpensEnoughConnectionsForTheServersStreamLimit) {
  for (const std::uint32_t limit : {1U, 3U, 50U}) {
    House house;
    house.limits.streams_per_connection = limit;
    EXPECT_TRUE(house.run(answer_after(house, 1s), [&] {
      const Instant late = house.in(1100ms);
      EXPECT_EQ(outcomes(house, house.target(HttpVersion::http2), 100).count("200"), 100U);
      EXPECT_LT(house.loop.fibers.now(), late);
      EXPECT_EQ(house.pipes.connects, (100 + limit - 1) / limit);
    }));
  }
}

TEST(Pool, DoesNotWaitLongForSettings) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    // A server that is still starting sends nothing until the third request is there.
    Listening server(house, scripted(house, "", [](std::uint32_t id) {
                       return id == 5 ? no_settings() + ok(1) + ok(3) + ok(5) : "";
                     }));
    EXPECT_EQ(outcomes(house, server.target(), 3).count("200"), 3U);
    server.stop();
  }));
}

TEST(Pool, LearnsAStreamLimitFromRefusals) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    Listening server(house, scripted(house, no_settings(),
                                     [](std::uint32_t id) { return id > 3 ? refuse(id) : ""; }));
    const auto first = outcomes(house, server.target(), 10);
    EXPECT_EQ(first.count("timed_out"), 2U);
    EXPECT_EQ(first.count("retry_later displaced"), 8U);
    EXPECT_EQ(outcomes(house, server.target(), 10).count("timed_out"), 10U);
    server.stop();
  }));
}

TEST(Pool, ARefusalOfEveryStreamDisplacesNone) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    Listening server(house, scripted(house, no_settings(), refuse));
    EXPECT_EQ(outcomes(house, server.target(), 10).count("retry_later"), 10U);
    EXPECT_EQ(server.connections, 1);
    server.stop();
  }));
}

TEST(Pool, GoawayDisplacesOnlyIfItAcceptsAStream) {
  for (const std::uint32_t last : {0U, 1U}) {
    House house;
    EXPECT_TRUE(house.run(echo(house), [&] {
      Listening server(house, scripted(house, no_settings(), [last](std::uint32_t id) {
                         return id == 3 ? frame(goaway, 0, 0, number(last) + number(0)) + ok(1)
                                        : "";
                       }));
      const std::multiset<std::string> all_refused = {"retry_later", "retry_later"};
      const std::multiset<std::string> one_served = {"200", "retry_later displaced"};
      EXPECT_EQ(outcomes(house, server.target(), 2), last == 0 ? all_refused : one_served);
      server.stop();
    }));
  }
}

TEST(Pool, ReplacesAConnectionBeforeItsStreamIdsRunOut) {
  House house({.stream_id_max = 9});  // Five calls on each connection.
  EXPECT_TRUE(house.run(answer_after(house, 1ms), [&] {
    Firewall firewall(house);
    const io::HttpTarget target = firewall.listening.target();
    for (int i = 0; i < 7; ++i) EXPECT_EQ(outcome(house, target), "200");
    EXPECT_EQ(outcomes(house, target, 23).count("200"), 23U);
    EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(1s)));
    EXPECT_EQ(firewall.listening.connections, 6);
    EXPECT_EQ(firewall.closed, 6);
    firewall.listening.stop();
  }));
}

TEST(Pool, OneTimeoutRetiresAllSilentConnections) {
  for (const HttpVersion version : {HttpVersion::http1, HttpVersion::http2}) {
    House house;
    house.limits.streams_per_connection = 1;
    EXPECT_TRUE(house.run(answer_after(house, 1ms), [&] {
      Firewall firewall(house);
      const io::HttpTarget target = firewall.listening.target(version);
      EXPECT_EQ(outcomes(house, target, 5).count("200"), 5U);
      firewall.cut();
      EXPECT_EQ(outcome(house, target, 2s), "timed_out");
      EXPECT_EQ(outcomes(house, target, 5).count("200"), 5U);
      EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(61s)));
      EXPECT_EQ(firewall.closed, 5);
      firewall.listening.stop();
    }));
  }
}

TEST(Pool, ShortCallsAddUpToSilence) {
  House house;
  EXPECT_TRUE(house.run(answer_after(house, 1ms), [&] {
    Firewall firewall(house);
    const io::HttpTarget target = firewall.listening.target();
    EXPECT_EQ(outcome(house, target), "200");
    firewall.cut();
    for (int i = 0; i < 3; ++i) EXPECT_EQ(outcome(house, target, 400ms), "timed_out");
    EXPECT_EQ(outcome(house, target, 400ms), "200");
    firewall.listening.stop();
  }));
}

TEST(Pool, KeepsAConnectionThatAnswersThePing) {
  House house;
  EXPECT_TRUE(house.run(answer_after(house, 3s), [&] {
    const io::HttpTarget target = house.target(HttpVersion::http2);
    EXPECT_EQ(outcome(house, target, 2s), "timed_out");
    EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(10ms)));
    EXPECT_EQ(outcome(house, target), "200");
    EXPECT_EQ(house.pipes.connects, 1U);
  }));
}

TEST(Pool, DeploymentsBehindOneHostShareNoConnection) {
  House house;
  EXPECT_TRUE(house.run(answer_after(house, 1ms), [&] {
    io::HttpTarget target = house.target(HttpVersion::http2);
    for (const char* path : {"/blue", "/green", "/blue"}) {
      target.deployment = path;
      EXPECT_EQ(outcome(house, target), "200");
    }
    EXPECT_EQ(house.pipes.connects, 2U);
  }));
}

io::HttpTarget deployment_at(const Listening& server, HttpVersion version = HttpVersion::http2) {
  io::HttpTarget target = server.target(version);
  target.deployment = "/";
  return target;
}

TEST(Pool, ReplacesAConnectionThatDoesNoUsefulWork) {
  const auto calm_down = [](std::uint32_t id) { return frame(rst_stream, 0, id, number(11)); };
  const auto unavailable = [](std::uint32_t id) {
    return frame(headers, end_headers | end_stream, id, block({{":status", "503"}}));
  };
  const auto ignore = [](std::uint32_t id) { return frame(window_update, 0, id, number(1)); };
  const std::string no_streams = frame(settings, 0, 0, std::string("\0\3", 2) + number(0));
  const std::vector<std::pair<std::string, std::function<std::string(std::uint32_t)>>> ways = {
      {no_settings(), calm_down}, {no_settings(), unavailable}, {no_settings(), refuse},
      {no_settings(), ignore},    {no_streams, refuse},         {"", ignore}};
  for (const auto& [greeting, respond] : ways) {
    House house;
    EXPECT_TRUE(house.run(echo(house), [&] {
      int accepted = 0;
      Listening server(house, [&](io::Stream& stream) {
        (++accepted == 1 ? scripted(house, greeting, respond)
                         : scripted(house, no_settings(), ok))(stream);
      });
      const Instant late = house.in(7s);
      while (outcome(house, deployment_at(server), 500ms) != "200" &&
             house.loop.fibers.now() < late)
        ASSERT_TRUE(house.loop.fibers.sleep_until(house.in(100ms)));
      ASSERT_TRUE(house.loop.fibers.sleep_until(late));
      for (int i = 0; i < 20; ++i) EXPECT_EQ(outcome(house, deployment_at(server)), "200");
      server.stop();
    }));
  }
}

TEST(Pool, ReplacesOldConnectionsWithoutFailingACall) {
  for (const HttpVersion version : {HttpVersion::http1, HttpVersion::http2}) {
    House house;
    EXPECT_TRUE(house.run(answer_after(house, 2s), [&] {
      Firewall relay(house);
      const io::HttpTarget target = deployment_at(relay.listening, version);
      for (int i = 0; i < 10; ++i) EXPECT_EQ(outcomes(house, target, 6).count("200"), 6U);
      const int first_generation = relay.listening.connections;
      EXPECT_EQ(relay.closed, 0);
      for (int i = 0; i < 20; ++i) EXPECT_EQ(outcomes(house, target, 6).count("200"), 6U);
      EXPECT_GE(relay.closed, first_generation);
      EXPECT_LE(relay.listening.connections - relay.closed, 8);
      relay.listening.stop();
    }));
  }
}

TEST(Pool, KeepsAnOldConnectionWhileNoNewOneCanBeOpened) {
  House house;
  EXPECT_TRUE(house.run(answer_after(house, 1s), [&] {
    io::HttpTarget target = house.target(HttpVersion::http2);
    target.deployment = "/";
    EXPECT_EQ(outcome(house, target), "200");
    house.pipes.unreachable = true;
    for (int i = 0; i < 100; ++i) EXPECT_EQ(outcome(house, target), "200");
  }));
}

TEST(Pool, NoConnectionOfADeploymentCarriesMoreThanAThousandCalls) {
  House house({.spread_connections_min = 1, .spread_connections_max = 1});
  EXPECT_TRUE(house.run(echo(house), [&] {
    Listening server(house, scripted(house, no_settings(), [](std::uint32_t id) {
                       return id < 2000 ? ok(id) : refuse(id);
                     }));
    for (int i = 0; i < 25; ++i)
      EXPECT_EQ(outcomes(house, deployment_at(server), 100).count("200"), 100U);
    EXPECT_EQ(server.connections, 3);
    server.stop();
  }));
}

TEST(Pool, AtAHighRateCallsShareAConnectionOnlyWhileItsServerKeepsUp) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    std::map<io::Stream*, int> calls;
    bool keeps_up = true;
    Listening server(house, [&](io::Stream& stream) {
      scripted(house, no_settings(), [&](std::uint32_t id) {
        ++calls[&stream];
        return keeps_up ? ok(id) : std::string();
      })(stream);
    });
    const auto call_for = [&](int ticks) {
      for (int i = 0; i < ticks; ++i) {
        const Instant next = house.in(10ms);
        EXPECT_EQ(outcomes(house, deployment_at(server), 20).count("200"), 20U);
        ASSERT_TRUE(house.loop.fibers.sleep_until(next));
      }
    };
    call_for(100);
    calls.clear();
    call_for(8);
    EXPECT_LE(calls.size(), 2U);
    calls.clear();
    keeps_up = false;
    EXPECT_EQ(outcomes(house, deployment_at(server), 256).count("200"), 0U);
    EXPECT_GE(calls.size(), 7U);
    server.stop();
  }));
}

TEST(Pool, AtAHighRateCallsThatStartTogetherShareAConnection) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    std::map<io::Stream*, int> calls;
    Listening server(house, [&](io::Stream& stream) {
      scripted(house, no_settings(), [&](std::uint32_t id) {
        ++calls[&stream];
        return ok(id);
      })(stream);
    });
    const auto connections_for = [&](int count, Duration period, int ticks) {
      for (int i = 0; i < ticks; ++i) {
        calls.clear();
        const Instant next = house.in(period);
        EXPECT_EQ(outcomes(house, deployment_at(server), count).count("200"),
                  static_cast<std::size_t>(count));
        EXPECT_TRUE(house.loop.fibers.sleep_until(next));
      }
      return calls.size();
    };
    EXPECT_LE(connections_for(24, 40ms, 25), 2U);
    EXPECT_GE(connections_for(8, 200ms, 5), 7U);
    server.stop();
  }));
}

// Replicas behind a TCP balancer. Each answers one call after another, in the order of arrival.
class Replicas {
 public:
  Replicas(House& house, std::size_t count, Duration each_call)
      : house_(house),
        free_at_(count),
        listening_(house, [this, each_call](io::Stream& stream) { serve(stream, each_call); }) {}

  // Returns how many calls were answered.
  int call_for(Duration period, int callers) {
    const Instant end = house_.in(period);
    int answered = 0;
    io::Group group(house_.loop.fibers);
    for (int i = 0; i < callers; ++i) {
      group.start("caller", [&] {
        while (house_.in(0s) < end)
          answered += outcome(house_, deployment_at(listening_), end - house_.in(0s) + 1s) == "200";
      });
    }
    group.join();
    return answered;
  }
  void stop() { listening_.stop(); }

  int changes_of_connection = 0;
  // The first connection that then gets a call after a second without any answers no more.
  Instant freezes_from = io::never;

 private:
  void serve(io::Stream& stream, Duration each_call) {
    const int number = connections_++;
    Instant& free_at = free_at_[static_cast<std::size_t>(number) % free_at_.size()];
    Instant last_call = house_.in(0s);
    bool is_frozen = false;
    io::Group answers(house_.loop.fibers);
    scripted(house_, no_settings(), [&](std::uint32_t id) {
      changes_of_connection += std::exchange(last_connection_, number) != number;
      const Instant now = house_.in(0s);
      if (now - std::exchange(last_call, now) > 1s && now >= freezes_from) {
        is_frozen = true;
        freezes_from = io::never;
      }
      if (is_frozen) return std::string();
      free_at = std::max(free_at, now) + each_call;
      answers.start("answer", [&, id, at = free_at] {
        if (house_.loop.fibers.sleep_until(at)) write_all(house_, stream, ok(id));
      });
      return std::string();
    })(stream);
    answers.stop();
  }

  House& house_;
  std::vector<Instant> free_at_;
  int connections_ = 0, last_connection_ = 0;
  Listening listening_;
};

TEST(Pool, CallsToOneBusyProcessStayOnAConnectionForLong) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    Replicas replicas(house, 1, 2ms);
    EXPECT_GE(replicas.call_for(8s, 32), 4000);
    EXPECT_LE(replicas.changes_of_connection, 8s / 10ms / 3);
    replicas.stop();
  }));
}

TEST(Pool, KeepsAllReplicasBusy) {
  for (const auto& [count, each_call] : {std::pair(2, 2ms), {4, 2ms}, {4, 20ms}, {8, 8ms}}) {
    House house;
    EXPECT_TRUE(house.run(echo(house), [&] {
      Replicas replicas(house, static_cast<std::size_t>(count), each_call);
      EXPECT_GE(replicas.call_for(20s, 64), count * (20s / each_call) * 3 / 4) << count;
      replicas.stop();
    }));
  }
}

TEST(Pool, ASilentConnectionGetsNoLongTurn) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    Replicas replicas(house, 1, 2ms);
    replicas.freezes_from = house.in(4s);
    EXPECT_GE(replicas.call_for(8s, 32), 3900);
    EXPECT_EQ(replicas.freezes_from, io::never);
    replicas.stop();
  }));
}

TEST(Pool, LongTurnsGoOnWhileANewConnectionIsBeingOpened) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    Replicas replicas(house, 1, 2ms);
    replicas.call_for(3s, 32);
    house.pipes.unreachable = true;
    EXPECT_GE(replicas.call_for(11s, 32), 5400);
    replicas.stop();
  }));
}

}  // namespace
}  // namespace perdure::http::test
