#include "net/access/audit.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace perdure::net::audit_test {
namespace {

TEST(Audit, ShowsWhatNamesAThingAndMasksTheRest) {
  EXPECT_EQ(audited_request(R"({"object_key": "k", "new_state": {"name": "payload"}})"),
            R"({"new_state":"***","object_key":"k"})");
  EXPECT_EQ(audited_request(R"({"uri": "https://ann:KEY@host/a?code=KEY"})"),
            R"({"uri":"https://***@host/a?code=***"})");
  EXPECT_EQ(audited_request(R"("payload")"), "9 bytes");
  EXPECT_EQ(audited_request("{broken"), "7 bytes");
}

TEST(Audit, KeepsAFullBatchAndSaysWhatItCutsFromALongerOne) {
  const auto batch = [](std::size_t ids) {
    const std::vector list(ids, "inv_" + std::string(34, 'a'));
    return nlohmann::json{{"invocation_ids", list}}.dump();
  };
  EXPECT_EQ(audited_request(batch(1000)), batch(1000));
  const std::string cut = audited_request(batch(50'000));
  EXPECT_LT(cut.size(), 48U << 10U);
  EXPECT_TRUE(cut.ends_with(R"( more"]})"));
}

TEST(Audit, NamesWhatAResponseHasStartedOrRemoved) {
  EXPECT_EQ(audited_response(R"({"removed": [{"id": "dp_1", "uri": "http://h/?KEY"}]})"),
            R"({"removed":["dp_1"]})");
  EXPECT_EQ(
      audited_response(
          R"({"succeeded": [{"new_invocation_id": "a"}], "failed": [{"invocation_id": "b"}]})"),
      R"({"failed":["b"],"succeeded":["a"]})");
  EXPECT_EQ(audited_response(R"({"succeeded": 0, "failed": 0})"), "-");
  EXPECT_EQ(audited_response(R"({"services": []})"), "-");
}

}  // namespace
}  // namespace perdure::net::audit_test
