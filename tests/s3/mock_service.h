// An HTTP server on loopback that records its requests, and answers them from a script.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "engine/s3/round_trip.h"
#include "tests/s3/real_host.h"

namespace perdure::net {

struct MockService : RealHost {
  struct Seen {
    io::Request request;
    std::string body;
    std::string header(std::string_view name) const {
      return s3::Reply{.headers = request.headers}.header(name);
    }
  };
  struct Reply {
    int status = 0;  // 0 breaks the connection.
    std::string body = {};
    io::Headers headers = {};
    std::function<void(Reply&)> adjust = nullptr;  // runs when the request has arrived
  };

  // Once. `body` gets the server's URL, and must use up the `replies`.
  void serve(const std::function<void(const std::string& url)>& body) {
    run([&] {
      const auto server =
          http.serve("127.0.0.1:0", {}, [this](auto& each) { answer(each); }).value();
      body("http://" + server->address());
      server->stop(loop.clock.steady());
    });
    EXPECT_TRUE(replies.empty());
  }

  std::deque<Reply> replies;
  std::vector<Seen> seen;

 private:
  void answer(io::Exchange& exchange) {
    std::string body, piece;
    while (!(piece = exchange.read(soon()).value_or("")).empty()) body += piece;
    seen.push_back({exchange.request(), std::move(body)});
    ASSERT_FALSE(replies.empty()) << exchange.request().method << " " << exchange.request().target;
    Reply reply = std::move(replies.front());
    replies.pop_front();
    if (reply.adjust) reply.adjust(reply);
    if (reply.status == 0) return exchange.reset();
    exchange.respond({reply.status, reply.headers}, reply.body);
  }
};

}  // namespace perdure::net
