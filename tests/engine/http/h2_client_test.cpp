// What our client says to a server that counts, frame by frame.
#include <gtest/gtest.h>

#include "tests/engine/http/frames.h"
#include "tests/engine/http/harness.h"

namespace perdure::http::test {
namespace {

// Answers every request as soon as its head is there, and keeps what it heard.
class EarlyServer {
 public:
  explicit EarlyServer(House& house)
      : house_(house),
        listener_(house.pipes.listen("127.0.0.1:0").value()),
        fibers_(house.loop.fibers) {
    fibers_.start("early server", [this] { serve(); });
  }
  io::HttpTarget target() const {
    return {.scheme = "http", .authority = listener_->address(), .version = io::HttpVersion::http2};
  }
  // All that the client said, without what is there for flow control.
  std::string stop() {
    fibers_.stop();
    std::string_view frames = heard_;
    if (frames.starts_with(h2_preface)) frames.remove_prefix(h2_preface.size());
    return shown(frames);
  }

 private:
  void serve() {
    auto accepted = listener_->accept(house_.in(60s));
    if (!accepted) return;
    io::Stream& stream = **accepted;
    say(stream, frame(settings, 0, 0));
    std::size_t answered = 0;
    std::byte room[4096];
    while (true) {
      const auto some = stream.read(room, house_.in(60s));
      if (!some || *some == 0) return;
      heard_.append(reinterpret_cast<const char*>(room), *some);
      if (heard_.size() < h2_preface.size()) continue;
      std::vector<std::uint32_t> asked;
      for (const Frame& each : frames_of(std::string_view(heard_).substr(h2_preface.size()))) {
        if (each.type == headers) asked.push_back(each.stream);
      }
      for (; answered < asked.size(); ++answered) {
        say(stream, frame(headers, end_headers, asked[answered], block({{":status", "200"}})) +
                        frame(data, end_stream, asked[answered], "early"));
      }
    }
  }
  void say(io::Stream& stream, std::string_view bytes) {
    while (!bytes.empty()) {
      const auto some = stream.write(as_bytes(bytes), house_.in(1s));
      if (!some) return;
      bytes.remove_prefix(*some);
    }
  }

  House& house_;
  std::unique_ptr<io::Listener> listener_;
  io::Group fibers_;
  std::string heard_;
};

// Opens a call, says a little, and hears the whole answer.
std::unique_ptr<io::HttpCall> heard_to_its_end(House& house, const EarlyServer& server) {
  auto call =
      house.http
          .call(server.target(), {.method = "POST", .target = "/", .authority = "", .headers = {}},
                house.in(5s))
          .value();
  EXPECT_TRUE(call->write("x", house.in(5s)));
  EXPECT_EQ(call->response(house.in(5s)).value().status, 200);
  EXPECT_EQ(read_all(house, *call), "early");
  return call;
}

// Servers on nghttp2, Node's among them, end a connection after a thousand resets.
TEST(H2Client, ACallThatWasHeardToItsEndIsNotReset) {
  House house;
  std::string said;
  EXPECT_TRUE(house.run(echo(house), [&] {
    EarlyServer server(house);
    for (int i = 0; i < 2; ++i) {
      const auto call = heard_to_its_end(house, server);
      call->finish();  // and let go in the same turn, with our last frame still to be sent
    }
    EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(1s)));
    said = server.stop();
  }));
  // The end of the first call may come before or after the head of the second.
  EXPECT_NE(said.find("DATA(1,END)"), said.npos) << said;
  EXPECT_NE(said.find("DATA(3,END)"), said.npos) << said;
  EXPECT_EQ(said.find("RST"), said.npos) << said;
}

// Whoever has not said all he announced must tell the server not to wait for it.
TEST(H2Client, ACallThatWasNotSaidToItsEndIsReset) {
  House house;
  std::string said;
  EXPECT_TRUE(house.run(echo(house), [&] {
    EarlyServer server(house);
    {
      const auto call = heard_to_its_end(house, server);
    }
    EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(1s)));
    said = server.stop();
  }));
  EXPECT_EQ(said, "HEADERS(1) DATA(1) RST(1,cancel)");
}

// One open call, whose server the test plays frame by frame.
class ScriptedCall {
 public:
  explicit ScriptedCall(House& house)
      : house_(house),
        listener_(house.pipes.listen("127.0.0.1:0").value()),
        call_(house.http
                  .call({.scheme = "http",
                         .authority = listener_->address(),
                         .version = io::HttpVersion::http2},
                        {.method = "POST", .target = "/"}, house.in(5s))
                  .value()),
        server_(listener_->accept(house.in(5s)).value()) {
    call_->finish();
    receive_for(100ms);
    send(frame(settings, 0, 0));
    receive_for(100ms);
  }

  void send(std::string_view bytes) {
    while (!bytes.empty())
      bytes.remove_prefix(server_->write(as_bytes(bytes), house_.in(1s)).value());
  }
  void send_goaway(std::uint32_t last_stream) {
    send(frame(goaway, 0, 0, number(last_stream) + number(0)));
  }
  void close() { server_->finish(); }
  std::string receive_for(Duration span) {
    std::string received;
    std::byte buffer[4096];
    const Instant deadline = house_.in(span);
    while (const std::size_t count = server_->read(buffer, deadline).value_or(0))
      received.append(reinterpret_cast<const char*>(buffer), count);
    return received;
  }
  Result<io::Response> response_within(Duration span) { return call_->response(house_.in(span)); }

 private:
  House& house_;
  std::unique_ptr<io::Listener> listener_;
  std::unique_ptr<io::HttpCall> call_;
  std::unique_ptr<io::Stream> server_;
};

std::string ping_frame(std::uint8_t flags = 0) {
  return frame(ping, flags, 0, std::string(8, '\0'));
}

TEST(H2Client, SilenceAfterAGoawayIsProbed) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    ScriptedCall call(house);
    call.send_goaway(1);
    EXPECT_EQ(call.receive_for(150ms), ping_frame());
    call.close();  // as Hypercorn does at any frame
    EXPECT_EQ(call.response_within(1ms).error().code, Code::failed);
  }));
}

TEST(H2Client, APingAfterAGoawayGetsTheUsualTimeForItsAnswer) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    ScriptedCall call(house);
    call.send_goaway(1);
    EXPECT_EQ(call.response_within(20s).error().code, Code::timed_out);
    EXPECT_EQ(call.response_within(1s).error().code, Code::failed);
  }));
}

// RFC 9113, section 6.8, recommends two GOAWAY frames.
TEST(H2Client, AServerThatDrainsGetsOnePingForEachGoawayAndFinishesItsCall) {
  House house;
  EXPECT_TRUE(house.run(echo(house), [&] {
    ScriptedCall call(house);
    for (const std::uint32_t last_stream : {0x7FFF'FFFFu, 1u}) {
      call.send_goaway(last_stream);
      EXPECT_EQ(call.receive_for(10s), ping_frame());
      call.send(ping_frame(ack));
      EXPECT_EQ(call.receive_for(35s), "");
    }
    call.send(frame(headers, end_headers | end_stream, 1, block({{":status", "200"}})));
    EXPECT_EQ(call.response_within(1s).value().status, 200);
  }));
}

}  // namespace
}  // namespace perdure::http::test
