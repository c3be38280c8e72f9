#include "engine/http/repeated_token.h"

#include <gtest/gtest.h>

#include "tests/engine/http/frames.h"
#include "tests/engine/http/harness.h"

namespace perdure::http::test {
namespace {

// The header as nghttp2 sends it: never indexed, with the name from the static table.
std::string token_field(const std::string& token) {
  return "\x1f\x08" + hpack_length(token.size()) + token;
}

std::string get_with(std::uint32_t stream, const std::string& fields) {
  return frame(headers, end_headers | end_stream, stream, block(a_get) + fields + field("x", "y"));
}

// Returns the values of `authorization` in each request.
std::vector<std::string> tokens_received(const std::string& bytes, std::size_t cut) {
  House house;
  house.pipes.cut = [cut](std::size_t available) { return std::min(cut, available); };
  std::vector<std::string> received;
  const auto serve = [&received](io::Exchange& exchange) {
    std::string& tokens = received.emplace_back();
    for (const io::Header& header : exchange.request().headers) {
      if (header.name == "authorization") tokens += header.value;
    }
    EXPECT_NE(io::find_header(exchange.request().headers, "x"), nullptr);
    exchange.respond(plain(), "");
  };
  EXPECT_TRUE(house.run(serve, [&] {
    RawClient client(house);
    client.say(hello() + bytes);
    (void)client.hear();
  }));
  return received;
}

TEST(RepeatedToken, EachRequestHasItsOwnTokenHoweverTheInputIsCut) {
  const std::string first(301, 'a'), second = std::string(300, 'a') + "b";
  const std::vector<std::string> sent = {first, first, "", second, second, "short", second, first};
  std::string bytes;
  for (std::uint32_t i = 0; i < sent.size(); ++i)
    bytes += get_with((2 * i) + 1, sent[i].empty() ? "" : token_field(sent[i]));
  for (std::size_t cut = 1; cut < bytes.size() + 100; cut += 7)
    ASSERT_EQ(tokens_received(bytes, cut), sent) << cut;
}

TEST(RepeatedToken, LearnsNothingFromAHeadWithTwoTokensOrAnInvalidOne) {
  const std::string token(200, 'a'), invalid = token + "\n";
  const std::string bytes = get_with(1, token_field(token) + field("authorization", "b")) +
                            get_with(3, token_field(token)) + get_with(5, token_field(invalid)) +
                            get_with(7, token_field(invalid)) + get_with(9, token_field(token));
  EXPECT_EQ(tokens_received(bytes, bytes.size()), (std::vector{token + "b", token, token}));
}

TEST(RepeatedToken, LeavesTheRepeatedFieldOutOfAHeadButNotOutOfABody) {
  const std::string token(200, 'a'), head = get_with(1, token_field(token));
  const std::string body = frame(data, 0, 1, head), all = hello() + head + body + head;
  std::string_view input = all;
  RepeatedToken filter;
  EXPECT_EQ(filter.next_piece(input), hello());
  EXPECT_EQ(filter.next_piece(input), head);
  filter.note_header("authorization", token);
  EXPECT_EQ(filter.end_head(), nullptr);
  EXPECT_EQ(filter.next_piece(input), body);
  EXPECT_EQ(filter.next_piece(input), get_with(1, ""));
  EXPECT_EQ(*filter.end_head(), token);
}

}  // namespace
}  // namespace perdure::http::test
