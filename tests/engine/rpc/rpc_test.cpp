// Questions and messages between two simulated nodes, and what becomes of them when the
// connection is lost.
#include "engine/rpc/rpc.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "engine/io/clock.h"
#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"
#include "sim/framework/world/universe.h"

namespace perdure::rpc {
namespace {

using namespace std::chrono_literals;
using sim::millisecond;
using sim::second;

constexpr io::ShardAddress node_1 = {.node = NodeId(1)};
constexpr io::ShardAddress node_2 = {.node = NodeId(2)};

// A guest with an Rpc, and what the test lets it do.
class Speaker final : public sim::Guest {
 public:
  using Body = std::function<void(io::World&, Rpc&)>;
  Speaker(const io::World& world, RpcLimits limits, Body prepare, Body body)
      : world_(world), rpc_(world_, limits), body_(std::move(body)) {
    prepare(world_, rpc_);
  }
  void run(std::uint32_t) override {
    if (body_) body_(world_, rpc_);
  }

 private:
  io::World world_;
  Rpc rpc_;
  const Body body_;
};

class RpcBetweenNodes : public testing::Test {
 protected:
  RpcBetweenNodes()
      : one_(universe_.add_host({.name = "n1"})), two_(universe_.add_host({.name = "n2"})) {}

  void start(sim::Host& host, Speaker::Body prepare, Speaker::Body body = {}) {
    host.start([limits = limits_, prepare = std::move(prepare),
                body = std::move(body)](std::span<const io::World> worlds) {
      return std::make_unique<Speaker>(worlds[0], limits, prepare, body);
    });
  }
  static void nothing(io::World&, Rpc&) {}

  // Answers "echo ..." after as long as it is asked to wait; counts what it was asked.
  Speaker::Body echo(Duration after = 0ms) {
    return [this, after](io::World& world, Rpc& rpc) {
      rpc.serve(Verb::look, [this, after, &world](std::string_view text) -> Result<std::string> {
        ++asked_;
        TRY_VOID(world.fibers.sleep_until(world.clock.steady() + after));
        return "echo " + std::string(text);
      });
    };
  }

  // The same, but whoever asks `await` waits for an hour.
  Speaker::Body waits() {
    return [this](io::World& world, Rpc& rpc) {
      echo()(world, rpc);
      rpc.serve_long(Verb::await, [this, &world, &rpc](std::string_view, const Asker& asker) {
        if (!rpc.may_wait(asker)) return Result<std::string>(fail(Code::retry_later, "too many"));
        const Rpc::Waiting waiting(rpc, asker);
        ++waiting_;
        const Result<void> waited = world.fibers.sleep_until(world.clock.steady() + 1h);
        --waiting_;
        return waited ? Result<std::string>("waited") : std::unexpected(waited.error());
      });
    };
  }

  sim::Universe universe_{{.seed = 3}};
  sim::Host &one_, &two_;
  RpcLimits limits_;  // of those started from now on
  int asked_ = 0, waiting_ = 0;
};

TEST_F(RpcBetweenNodes, AQuestionIsAnswered) {
  std::optional<Result<std::string>> answer;
  start(two_, echo());
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    answer = rpc.ask(node_2, Verb::look, "hi", world.clock.steady() + 10s);
  });
  EXPECT_TRUE(universe_.run_until(20 * second, [&] { return answer.has_value(); }));
  EXPECT_EQ(answer->value_or(""), "echo hi");
}

// As when the plan has taken partition 1 from a node that is slow to say so.
TEST_F(RpcBetweenNodes, WhoHasAskedTheWrongOneIsHurried) {
  std::map<std::uint64_t, std::string> heard;
  start(two_, echo(500ms));
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    io::Group asking(world.fibers);
    for (const std::uint64_t partition : {1, 2, 3}) {
      asking.start("asks", [&, partition] {
        const auto answer = rpc.ask(node_2, Verb::look, "hi", io::never, PartitionId(partition));
        heard[partition] = answer ? *answer : std::string(name_of(answer.error().code));
      });
    }
    const Instant begun = world.clock.steady();
    EXPECT_TRUE(world.fibers.sleep_until(begun + 100ms));
    rpc.hurry([](io::ShardAddress, PartitionId about) { return about.raw() == 1; }, begun + 200ms);
    rpc.hurry([](io::ShardAddress, PartitionId about) { return about.raw() <= 2; }, begun + 900ms);
    asking.join();
  });
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return heard.size() == 3; }));
  EXPECT_EQ(heard[1], "timed_out");
  EXPECT_EQ(heard[2], "echo hi") << "its answer came in time";
  EXPECT_EQ(heard[3], "echo hi");
}

TEST_F(RpcBetweenNodes, SilenceEndsOnlyRequestsThatCanGoElsewhere) {
  std::map<std::string, Duration> failed_after;
  std::set<std::string> answered;
  std::vector<bool> reported;
  start(two_, echo(500ms));
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    const Instant begun = world.clock.steady();
    io::Group callers(world.fibers);
    const auto call = [&](std::string name, std::function<Result<std::string>()> ask) {
      callers.start("caller", [&, name, ask] {
        const Result<std::string> response = ask();
        if (response) return void(answered.insert(name));
        EXPECT_EQ(response.error().detail, "node 2 does not respond");
        failed_after[name] =
            std::chrono::floor<std::chrono::milliseconds>(world.clock.steady() - begun);
      });
    };
    const auto plain = [&] { return rpc.ask(node_2, Verb::look, "", io::never); };
    rpc.watch_silence([&](NodeId, bool silent) { reported.push_back(silent); });
    call("pending", plain);
    call("transfer", [&] { return rpc.ask_despite_silence(node_2, Verb::look, "", io::never); });
    call("kept", [&] { return rpc.ask(node_2, Verb::look, "", io::never, PartitionId(1)); });
    call("moved", [&] { return rpc.ask(node_2, Verb::look, "", io::never, PartitionId(2)); });
    EXPECT_TRUE(world.fibers.sleep_until(begun + 50ms));
    rpc.set_silent({node_2.node});
    rpc.set_silent({node_2.node});
    call("later", plain);
    EXPECT_TRUE(world.fibers.sleep_until(begun + 200ms));
    rpc.hurry([](io::ShardAddress, PartitionId about) { return about.raw() == 2; }, begun + 1s);
    EXPECT_TRUE(world.fibers.sleep_until(begun + 300ms));
    rpc.set_silent({});
    call("after its return", plain);
    callers.join();
  });
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return answered.size() == 3; }));
  EXPECT_EQ(answered, (std::set<std::string>{"transfer", "kept", "after its return"}));
  EXPECT_EQ(failed_after, (std::map<std::string, Duration>{
                              {"pending", 50ms}, {"later", 150ms}, {"moved", 200ms}}));
  EXPECT_EQ(reported, (std::vector{true, false}));
}

TEST_F(RpcBetweenNodes, ANodeThatIsFirstReportedAliveIsDialedAgain) {
  start(two_, echo());
  two_.crash(sim::Death::power_loss);
  std::vector<bool> answered;
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    const auto ask = [&] {
      answered.push_back(rpc.ask(node_2, Verb::look, "", world.clock.steady() + 200ms).has_value());
    };
    ask();  // Its dial hangs.
    ask();
    rpc.set_alive({node_2.node});
    ask();
  });
  (void)universe_.run_until(100 * millisecond, [] { return false; });
  two_.restart();
  EXPECT_TRUE(universe_.run_until(second, [&] { return answered.size() == 3; }));
  EXPECT_EQ(answered, (std::vector{false, false, true}));
}

TEST_F(RpcBetweenNodes, AQuestionDoesNotOutwaitItsConnection) {
  std::optional<Result<std::string>> answer;
  start(two_, echo(1h));
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    answer = rpc.ask(node_2, Verb::look, "hi", world.clock.steady() + 1h);
  });
  EXPECT_TRUE(universe_.run_until(second, [&] { return asked_ == 1; }));
  const sim::Nanos broken = universe_.loop.now();
  universe_.network().reset_connections(one_, two_);
  EXPECT_TRUE(universe_.run_until(broken + second, [&] { return answer.has_value(); }));
  ASSERT_FALSE(*answer);
  EXPECT_EQ(answer->error().code, Code::failed);
  EXPECT_NE(answer->error().detail.find("connection to node 2 was lost"), std::string::npos)
      << answer->error().detail;
}

// A node that stops cancels its fibers, not ours; and what it had begun may have happened.
TEST_F(RpcBetweenNodes, WhoWasCancelledOverThereDoesNotCancelUs) {
  std::optional<Result<std::string>> answer;
  start(two_, [](io::World&, Rpc& rpc) {
    rpc.serve(Verb::look, [](std::string_view) -> Result<std::string> {
      return fail(Code::cancelled, "stops");
    });
  });
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    answer = rpc.ask(node_2, Verb::look, "hi", world.clock.steady() + 10s);
  });
  EXPECT_TRUE(universe_.run_until(20 * second, [&] { return answer.has_value(); }));
  ASSERT_FALSE(*answer);
  EXPECT_EQ(answer->error().code, Code::failed);
}

// A queue that is full of one of them has no room for the other.
TEST_F(RpcBetweenNodes, LargeAnswersAreAllGiven) {
  std::vector<std::size_t> sizes;
  start(two_, [](io::World&, Rpc& rpc) {
    rpc.serve(Verb::look,
              [](std::string_view) -> Result<std::string> { return std::string(20 << 20, 'x'); });
  });
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    io::Group asking(world.fibers);
    for (int i = 0; i < 2; ++i) {
      asking.start("ask", [&] {
        const auto answer = rpc.ask(node_2, Verb::look, "", world.clock.steady() + 10s);
        sizes.push_back(answer ? answer->size() : 0);
      });
    }
    asking.join();
  });
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return sizes.size() == 2; }));
  EXPECT_EQ(sizes, (std::vector<std::size_t>{20 << 20, 20 << 20}));
}

TEST_F(RpcBetweenNodes, AnAnswerThatFitsIntoNoFrameIsAnError) {
  std::optional<Result<std::string>> answer;
  start(two_, [](io::World&, Rpc& rpc) {
    rpc.serve(Verb::look, [](std::string_view) -> Result<std::string> {
      return std::string(io::Peers::frame_bytes_max, 'x');
    });
  });
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    answer = rpc.ask(node_2, Verb::look, "", world.clock.steady() + 10s);
  });
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return answer.has_value(); }));
  ASSERT_FALSE(*answer);
  EXPECT_EQ(answer->error().code, Code::invalid);
}

TEST_F(RpcBetweenNodes, ThoseWhoWaitTakeNoPlaceFromWork) {
  std::optional<Result<std::string>> refused, worked;
  limits_ = {.work = 1, .waits = 2};
  start(two_, waits());
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    const auto ask = [&](Verb verb) {
      return rpc.ask(node_2, verb, "hi", world.clock.steady() + 1h);
    };
    io::Group asking(world.fibers);
    for (int i = 0; i < 2; ++i) {
      asking.start("ask", [&] { (void)ask(Verb::await); });
      (void)world.fibers.sleep_until(world.clock.steady() + 200ms);
    }
    refused = ask(Verb::await);
    worked = ask(Verb::look);
    asking.join();
  });
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return worked.has_value(); }));
  EXPECT_EQ(waiting_, 2);
  EXPECT_EQ(refused->error().code, Code::retry_later);
  EXPECT_EQ(worked->value_or(""), "echo hi");
}

TEST_F(RpcBetweenNodes, NobodyWaitsForThoseWhoGaveUp) {
  start(two_, waits());
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    (void)rpc.ask(node_2, Verb::await, "", world.clock.steady() + 1s);
  });
  EXPECT_TRUE(universe_.run_until(second, [&] { return waiting_ == 1; }));
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return waiting_ == 0; }));
}

TEST_F(RpcBetweenNodes, NobodyWaitsForThoseWhoseConnectionIsLost) {
  start(two_, waits());
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    (void)rpc.ask(node_2, Verb::await, "", world.clock.steady() + 1h);
  });
  EXPECT_TRUE(universe_.run_until(second, [&] { return waiting_ == 1; }));
  universe_.network().reset_connections(one_, two_);
  EXPECT_TRUE(universe_.run_until(2 * second, [&] { return waiting_ == 0; }));
}

TEST_F(RpcBetweenNodes, WhatNeverLeftMayBeAskedAgain) {
  std::vector<Code> codes;
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    for (int i = 0; i < 2; ++i) {
      codes.push_back(rpc.ask(node_2, Verb::look, "hi", world.clock.steady() + 1h).error().code);
    }
  });
  EXPECT_TRUE(universe_.run_until(10 * second, [&] { return codes.size() == 2; }));
  EXPECT_EQ(codes, (std::vector<Code>{Code::retry_later, Code::retry_later}));
}

TEST_F(RpcBetweenNodes, ACutThatLastsEndsQuestionsWithinSeconds) {
  std::optional<Result<std::string>> answer;
  start(two_, echo(1h));
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    answer = rpc.ask(node_2, Verb::look, "hi", world.clock.steady() + 1h);
  });
  EXPECT_TRUE(universe_.run_until(second, [&] { return asked_ == 1; }));
  universe_.network().cut(two_, one_, 60 * second, /*both_ways=*/false, /*breaking=*/false);
  EXPECT_TRUE(universe_.run_until(6 * second, [&] { return answer.has_value(); }));
  EXPECT_EQ(answer->error().code, Code::failed);
}

TEST_F(RpcBetweenNodes, MessagesComeInOrderAndWatchersHearOfLinks) {
  std::vector<std::string> heard, story;
  bool answered = false;
  start(two_, [&](io::World&, Rpc& rpc) {
    rpc.hear(Verb::look, [&](const io::Origin& from, std::string_view message) {
      EXPECT_EQ(from.shard, node_1);
      heard.emplace_back(message);
    });
  });
  start(
      one_,
      [&](io::World&, Rpc& rpc) {
        rpc.watch([&](const io::Link& link) {
          story.push_back(link.now == io::Link::Now::up ? "up" : "down");
        });
      },
      [&](io::World& world, Rpc& rpc) {
        for (int i = 0; i < 100; ++i) EXPECT_TRUE(rpc.tell(node_2, Verb::look, std::to_string(i)));
        const auto lost =
            rpc.ask(node_2, Verb::await, "nobody serves it", world.clock.steady() + 5s);
        EXPECT_EQ(lost.error().code, Code::retry_later);
        answered = true;
      });
  EXPECT_TRUE(universe_.run_until(10 * second, [&] { return heard.size() == 100 && answered; }));
  for (std::size_t i = 0; i < heard.size(); ++i) EXPECT_EQ(heard[i], std::to_string(i));
  universe_.network().reset_connections(one_, two_);
  EXPECT_TRUE(universe_.run_until(20 * second, [&] { return story.size() == 3; }));
  EXPECT_EQ(story, (std::vector<std::string>{"up", "down", "up"}));
}

// An answer that was meant for the process before is nobody's.
TEST_F(RpcBetweenNodes, ANewProcessIsNotGivenAnswersOfTheOldOne) {
  std::vector<std::string> answers;
  start(two_, echo(300ms));
  start(one_, nothing, [&](io::World& world, Rpc& rpc) {
    const std::string question = "life " + std::to_string(one_.incarnation());
    const auto answer = rpc.ask(node_2, Verb::look, question, world.clock.steady() + 10s);
    if (answer) answers.push_back(*answer);
  });
  EXPECT_TRUE(universe_.run_until(second, [&] { return asked_ == 1; }));
  one_.crash(sim::Death::process_crash);
  one_.restart();
  EXPECT_TRUE(universe_.run_until(10 * second, [&] { return !answers.empty(); }));
  EXPECT_EQ(answers, std::vector<std::string>{"echo life 2"});
}

}  // namespace
}  // namespace perdure::rpc
