// Spares an HTTP/2 server from decoding the same long `authorization` header in every request.
//
// Many clients keep that header out of HPACK's table, so each request repeats it in Huffman code.
// Decoding a JWT of 1 KiB would add a sixth to the cost of a call. Such a field does not change the
// table, so a frame that repeats the last one can reach nghttp2 without it.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "engine/http/detect.h"

namespace perdure::http {

class RepeatedToken {
 public:
  // Removes a part from the start of the connection's input, and returns what to decode in its
  // place. The result is valid until the next call.
  std::string_view next_piece(std::string_view& input);

  // The decoder calls these two: for each header, and at the end of a valid head. The second
  // returns the value of the header that the current piece lacks, or null.
  void note_header(std::string_view name, std::string_view value) {
    if (piece_ == Piece::new_token && name == "authorization") note_token(value);
  }
  const std::string* end_head();

 private:
  enum class Piece : unsigned char { other, new_token, repeated_token };
  static constexpr std::size_t frame_header_bytes = 9;

  std::string_view take_frame(std::string_view& input, std::string_view field);
  void note_token(std::string_view value);

  std::size_t payload_left_ = h2_preface.size();
  std::array<char, frame_header_bytes> frame_header_ = {};  // which a read may have cut
  std::size_t frame_header_size_ = 0;
  Piece piece_ = Piece::other;
  std::string field_, value_;  // the last token, encoded and decoded
  bool has_value_ = false;
  int tokens_in_head_ = 0;
  std::string shortened_;
};

}  // namespace perdure::http
