#include "engine/wire/compression.h"

#include <gtest/gtest.h>

namespace perdure::wire {
namespace {

Record with_compressed_payloads() {
  Record record{.commands = {{Invoke{.input = std::string(5000, 'a')}},
                             {End{}},
                             {Entry{.payload = std::string(6000, 'b')}},
                             {CompleteRun{.result = Value{std::string(7000, 'c')}}},
                             {Respond{.result = Value{std::string(8000, 'd')}}},
                             {Entry{.payload = "small"}}}};
  for (const std::uint32_t i : {0U, 2U, 3U, 4U}) {
    const std::string& payload = *payload_of(record.commands[i]);
    record.compressed.push_back({i, static_cast<std::uint32_t>(payload.size()), compress(payload)});
  }
  return record;
}

TEST(Compression, ARecordReturnsFromTheLogAsItWas) {
  Record record = with_compressed_payloads();
  const std::string whole = encode(record), logged = encode_for_log(record);
  EXPECT_LT(logged.size(), 1000);
  EXPECT_EQ(uncompressed_size(logged) / 1000, 26);
  EXPECT_EQ(encode(record), whole);
  EXPECT_EQ(encode(decode_from_log(logged).value()), whole);
}

TEST(Compression, AWrongBlockIsCorruption) {
  Record record = with_compressed_payloads();
  const Record logged = decode<Record>(encode_for_log(record)).value();
  const CompressedPayload good = logged.compressed.back();
  for (const CompressedPayload& wrong :
       std::vector<CompressedPayload>{{4, good.size - 1, good.block},
                                      {4, good.size + 1, good.block},
                                      {4, UINT32_MAX, good.block},
                                      {4, good.size, good.block.substr(1)},
                                      {1, good.size, good.block},
                                      {3, good.size, good.block},
                                      {5, good.size, good.block},
                                      {6, good.size, good.block}}) {
    record = logged;
    record.compressed.back() = wrong;
    const Result<Record> decoded = decode_from_log(encode(record));
    ASSERT_FALSE(decoded) << wrong.command << " " << wrong.size;
    EXPECT_EQ(decoded.error().code, Code::corrupt);
  }
}

TEST(Compression, TheHighestRatioIsAccepted) {
  const std::string zeros(32 << 20, '\0');
  std::string back;
  EXPECT_TRUE(decompress_to(back, compress(zeros), zeros.size()) && back == zeros);
}

}  // namespace
}  // namespace perdure::wire
