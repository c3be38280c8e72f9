#include "sim/tools/service_test/handler_activity.h"

#include <gtest/gtest.h>

#include <vector>

namespace perdure::sim::service_test {
namespace {

using wire::MessageType;

class Handler : public testing::Test {
 protected:
  Activity receive(MessageType type, const auto& message) {
    const std::string payload = wire::encode(message);
    watched.received({{.type = type}, payload});
    return watched.activity();
  }
  Activity step(MessageType type, std::uint32_t id) {
    return receive(type, wire::CompletableCommand{.result_completion_id = id});
  }
  Activity await(const std::vector<std::uint32_t>& ids) {
    return receive(MessageType::awaiting_on,
                   wire::AwaitingOnMessage{.awaiting_on = {.completions = ids}});
  }
  Activity complete(MessageType type, std::uint32_t id) {
    const std::string payload =
        wire::encode(wire::Notification::of_completion(id, wire::Failure()));
    watched.sent({{.type = type}, payload});
    return watched.activity();
  }

  HandlerActivity watched;
};

TEST_F(Handler, WaitsOnlyOnceItAwaitsAllOfItsSteps) {
  EXPECT_EQ(step(MessageType::sleep_command, 1), Activity::has_open_steps);
  step(MessageType::sleep_command, 2);
  EXPECT_EQ(await({1}), Activity::probably_waiting);
  EXPECT_EQ(complete(MessageType::sleep_completion, 1), Activity::has_open_steps);
  EXPECT_EQ(await({2}), Activity::waiting);
  EXPECT_EQ(complete(MessageType::sleep_completion, 2), Activity::working);
  EXPECT_FALSE(watched.has_several_tasks());
}

TEST_F(Handler, IsInAClosureUntilItProposesTheResult) {
  EXPECT_EQ(step(MessageType::run_command, 1), Activity::in_closure);
  EXPECT_EQ(await({1}), Activity::in_closure);
  receive(MessageType::propose_run_completion,
          wire::ProposeRunCompletionMessage{.result_completion_id = 1});
  EXPECT_EQ(await({1}), Activity::waiting);
}

TEST_F(Handler, HasNotStartedAClosureThatItDoesNotAwait) {
  step(MessageType::run_command, 1);
  step(MessageType::sleep_command, 2);
  EXPECT_EQ(await({2}), Activity::probably_waiting);
}

TEST_F(Handler, DoesNotWaitForAResultThatIsOnItsWay) {
  step(MessageType::sleep_command, 1);
  await({1});
  complete(MessageType::sleep_completion, 1);
  EXPECT_EQ(await({1}), Activity::working);
}

TEST_F(Handler, HasSeveralTasksIfItAwaitsTwoStepsApart) {
  step(MessageType::sleep_command, 1);
  step(MessageType::sleep_command, 2);
  await({1});
  await({2});
  EXPECT_TRUE(watched.has_several_tasks());
}

}  // namespace
}  // namespace perdure::sim::service_test
