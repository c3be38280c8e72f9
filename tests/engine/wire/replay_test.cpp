#include "engine/wire/replay.h"

#include <gtest/gtest.h>

namespace perdure::wire {
namespace {

TEST(OpeningFrames, CarryEncodedStateAsTheCodecWould) {
  const std::vector<KeyValue> state = {{.key = "", .value = ""},
                                       {.key = "", .value = "no key"},
                                       {.key = "no value", .value = ""},
                                       {.key = std::string(128, 'k'), .value = "v"},
                                       {.key = "large", .value = std::string(70'000, 'v')}};
  std::vector<StateView> views;
  views.reserve(state.size());
  for (const KeyValue& entry : state) views.push_back({.key = entry.key, .value = entry.value});
  Replay replay;
  put_frame(replay.frames, MessageType::input_command, "input");
  encode_state(replay, views);
  const char* const buffer = replay.encoded_state.data();

  StartMessage start{.id = "id", .known_entries = 1, .key = "key"};
  const std::string bytes = opening_frames(start, replay);
  EXPECT_EQ(bytes.data(), buffer) << "the state was copied again";
  std::string_view rest = bytes;
  const std::optional<FrameView> frame = next_frame(rest);
  ASSERT_TRUE(frame);
  EXPECT_EQ(frame->header.type, MessageType::start);
  EXPECT_EQ(rest, replay.frames);
  start.state_map = state;
  EXPECT_EQ(encode(decode<StartMessage>(frame->payload).value()), encode(start));
}

TEST(OpeningFrames, AreTheStartMessageAndTheJournalWithoutEncodedState) {
  Replay replay;
  put_frame(replay.frames, MessageType::input_command, "input");
  const StartMessage start{.id = "id", .state_map = {{.key = "k", .value = "v"}}};
  std::string expected;
  put_message(expected, MessageType::start, start);
  EXPECT_EQ(opening_frames(start, replay), expected + replay.frames);
}

}  // namespace
}  // namespace perdure::wire
