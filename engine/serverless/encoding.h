// The encodings of cloud APIs: zstd, and JSON objects of bounded size.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "engine/base/result.h"

struct ZSTD_DCtx_s;

namespace perdure::serverless {

// Returns an empty object for anything but an object of at most 4,096 values. A parser's error is
// not reported, because it would quote the text, which may be secret.
nlohmann::json parse_object(std::string_view text);
// "" unless `object` is an object whose member `name` is a string.
std::string text_member(const nlohmann::json& object, const char* name);

// Calls `pause` after every 256 KiB. Error: full, as soon as the output exceeds `bytes_max`.
Result<std::string> compress(std::string_view bytes, std::size_t bytes_max,
                             const std::function<void()>& pause);

// Decompresses piece by piece, so its memory is the input and a window of at most 8 MiB.
class Decompressor {
 public:
  Decompressor(std::string input, std::size_t output_bytes_max);
  // The next piece of at most 64 KiB; "" at the end. Error: failed.
  Result<std::string> next();

 private:
  struct Free {
    void operator()(ZSTD_DCtx_s* context) const;
  };

  const std::unique_ptr<ZSTD_DCtx_s, Free> context_;
  const std::string input_;
  const std::size_t output_bytes_max_;
  std::size_t consumed_ = 0, produced_ = 0;
  bool inside_frame_ = false;
};

}  // namespace perdure::serverless
