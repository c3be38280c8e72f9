// The compatibility header that the installed package provides as sim/exam/text_message.h.
#include "compat/include/sim/exam/text_message.h"

#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace perdure::sim::exam {
namespace {

// Returns "name@line=value " for each field, or the error.
std::string outline(const Result<TextMessage>& message) {
  if (!message) return message.error().detail;
  std::string text;
  for (const TextField& field : *message) {
    text += field.name + "@" + std::to_string(field.line) + "=";
    text += field.is_message() ? "{" + outline(std::get<TextMessage>(field.value)) + "}"
                               : std::get<std::string>(field.value);
    text += " ";
  }
  return text;
}

TEST(CompatTextMessage, ReadsFieldsInOrderWithTheirLines) {
  EXPECT_EQ(outline(parse_text_message("# comment\n"
                                       "a: LOG-08.x; b: 'x' \"\\x41\n\"\n"
                                       "c [1, two] d { e: < f: -1.5 > } g: []")),
            "a@2=LOG-08.x b@2=xA\n c@4=1 c@4=two d@4={e@4={f@4=-1.5 } } ");
  EXPECT_EQ(outline(parse_text_message("")), "");
}

TEST(CompatTextMessage, ErrorsNameTheLine) {
  EXPECT_EQ(outline(parse_text_message("\na b")), "line 2: expected ':' after 'a', found b");
  EXPECT_EQ(outline(parse_text_message("a {")), "line 1: expected '}', found the end of the text");
  EXPECT_EQ(outline(parse_text_message("a: [1")),
            "line 1: expected a value, found the end of the text");
  EXPECT_EQ(outline(parse_text_message("a: \"x")), "line 1: Unexpected end of string.");
}

}  // namespace
}  // namespace perdure::sim::exam
