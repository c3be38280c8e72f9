// Our codec and libprotobuf must write the same bytes, accept the same bytes, and read the same
// values from them. Difference in oracle.h lists the exceptions.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/codec/inputs.h"
#include "tests/codec/oracle.h"

namespace perdure::wire::test {
namespace {

using namespace std::string_literals;

std::string shown(const std::string& bytes) {
  std::string text;
  detail::show_bytes(text, bytes);
  return text;
}

class Differential : public testing::Test {
 protected:
  std::unique_ptr<pb::Message> random_message() {
    auto message = oracle.empty_message();
    inputs.fill(*message);
    return message;
  }

  // Compares the two parsers on one input, and counts the outcome.
  testing::AssertionResult agree_on(const std::string& bytes) {
    const Result<Sample> ours = decode<Sample>(bytes);
    const Difference difference = oracle.difference_in(bytes);
    if (difference != Difference::none) {
      ++differences[difference];
      if (!ours || !must_be_rejected(difference)) return testing::AssertionSuccess();
      return testing::AssertionFailure() << "our codec must reject " << shown(bytes);
    }
    const std::optional<Sample> theirs = oracle.parse(bytes);
    ++(theirs ? accepted : rejected);
    if (ours ? theirs == *ours : !theirs) return testing::AssertionSuccess();
    return testing::AssertionFailure()
           << "input: " << shown(bytes) << "\nours: " << (ours ? show(*ours) : ours.error().detail)
           << "\nlibprotobuf: " << (theirs ? show(*theirs) : "rejected");
  }

  Oracle oracle;
  // The same inputs in every run, unless --gtest_random_seed=N asks for others.
  Inputs inputs{static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed))};
  int accepted = 0;
  int rejected = 0;
  std::map<Difference, int> differences;
};

TEST_F(Differential, BothWriteTheSameBytesAndReadTheValueBack) {
  for (int i = 0; i < 3000; ++i) {
    const auto message = random_message();
    const Sample value = to_sample(*message);
    const std::string theirs = message->SerializeAsString();
    const std::string ours = encode(value);
    ASSERT_EQ(shown(ours), shown(theirs)) << show(value);
    ASSERT_TRUE(oracle.parse(ours) == value) << show(value);
    const Result<Sample> decoded = decode<Sample>(theirs);
    ASSERT_TRUE(decoded && *decoded == value) << show(value);
  }
}

TEST_F(Differential, ReorderedRepeatedUnpackedAndUnknownFields) {
  constexpr int count = 3000;
  for (int i = 0; i < count; ++i) {
    // Two messages in a row merge, which also switches the oneof between its alternatives.
    std::string bytes = random_message()->SerializeAsString();
    if (i % 2 == 0) bytes += random_message()->SerializeAsString();
    ASSERT_TRUE(agree_on(inputs.rewritten(bytes, oracle.type())));
  }
  EXPECT_EQ(accepted, count);
}

TEST_F(Differential, EveryTruncation) {
  for (int i = 0; i < 40; ++i) {
    std::string bytes = inputs.rewritten(random_message()->SerializeAsString(), oracle.type());
    for (bytes.resize(std::min<std::size_t>(bytes.size(), 1000)); !bytes.empty();
         bytes.pop_back()) {
      ASSERT_TRUE(agree_on(bytes));
    }
  }
  EXPECT_TRUE(differences.empty());
  EXPECT_GT(accepted, 100);
  EXPECT_GT(rejected, 1000);
}

TEST_F(Differential, DamagedBytes) {
  for (int i = 0; i < 2000; ++i) {
    std::string bytes = random_message()->SerializeAsString();
    if (i % 2 == 0) bytes = inputs.rewritten(bytes, oracle.type());
    for (int j = 0; j < 15; ++j) ASSERT_TRUE(agree_on(inputs.damaged(bytes)));
  }
  // The known differences must leave enough inputs to compare.
  EXPECT_GT(accepted, 3000);
  EXPECT_GT(rejected, 3000);
}

std::string nested_children(int depth) {
  Sample sample{.part = {.count = 0}};  // an empty part is not written, so it adds no level
  for (int i = 0; i < depth; ++i) sample = Sample{.part = {.count = 0}, .children = {sample}};
  return encode(sample);
}

TEST_F(Differential, NestingUpToTheLimit) {
  EXPECT_TRUE(agree_on(nested_children(depth_max)));
  EXPECT_EQ(accepted, 1);
}

TEST_F(Differential, EachKnownDifferenceExists) {
  const std::vector<std::pair<Difference, std::string>> examples = {
      {Difference::wrong_wire_type, "\x0d\x01\x00\x00\x00"s},  // flag as a fixed32
      {Difference::group, "\x9b\x01\x9c\x01"},                 // an empty group, number 19
      {Difference::too_deep, nested_children(depth_max + 1)},
      {Difference::invalid_content, "\x62\x01\x01"},      // an id of one byte
      {Difference::invalid_content, "\x6a\x02\x05\x04"},  // the interval [5, 4]
      {Difference::field_zero, "\x00\x00"s},
      {Difference::overlong_prefix, "\x88\x80\x80\x80\x80\x00\x01"s},  // a tag of 6 bytes
      {Difference::overlong_prefix, "\x52\x80\x80\x80\x80\x80\x00"s},  // a length of 6 bytes
  };
  for (const auto& [difference, bytes] : examples) {
    SCOPED_TRACE(shown(bytes));
    EXPECT_EQ(oracle.difference_in(bytes), difference);
    EXPECT_EQ(decode<Sample>(bytes).has_value(), !must_be_rejected(difference));
    EXPECT_EQ(oracle.parse(bytes).has_value(), must_be_rejected(difference));
  }
}

// The one difference in values: libprotobuf has 32 bits for these fields.
TEST_F(Differential, NarrowFieldsKeepTheLowBits) {
  const Result<Sample> decoded = decode<Sample>("\x10\x82\x02\x30\x81\x02");  // 258 and 257
  ASSERT_TRUE(decoded);
  EXPECT_EQ(decoded->u8, 2);
  EXPECT_EQ(decoded->color, Color::red);
}

}  // namespace
}  // namespace perdure::wire::test
