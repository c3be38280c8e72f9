#include "engine/serverless/encoding.h"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "engine/base/check.h"
#include "engine/wire/json.h"

namespace perdure::serverless {
namespace {

constexpr std::size_t json_values_max = 4096;
constexpr int zstd_level = 3;
constexpr int zstd_window_log_max = 23;  // RFC 9659 limits the window to 8 MiB for HTTP.
constexpr std::size_t compressed_between_pauses = 256 * 1024;
constexpr std::size_t zstd_piece_bytes = 64 * 1024;

// A parsed value takes many times the memory of its text.
bool has_too_many_values(std::string_view text) {
  std::size_t commas = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      in_string = !in_string;
    } else if (text[i] == ',' && !in_string && ++commas >= json_values_max) {
      return true;
    }
  }
  return false;
}

}  // namespace

nlohmann::json parse_object(std::string_view text) {
  constexpr int levels_max = 16;
  if (has_too_many_values(text)) return nlohmann::json::object();
  Result<nlohmann::json> parsed = wire::json_from_text<nlohmann::json>(text, levels_max);
  if (!parsed || !parsed->is_object()) return nlohmann::json::object();
  return std::move(*parsed);
}

std::string text_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

Result<std::string> compress(std::string_view bytes, std::size_t bytes_max,
                             const std::function<void()>& pause) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                     &ZSTD_freeCCtx);
  CHECK(context != nullptr);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, zstd_level);
  ZSTD_CCtx_setPledgedSrcSize(context.get(), bytes.size());
  std::string compressed, piece(zstd_piece_bytes, '\0');
  while (true) {
    const bool last = bytes.size() <= compressed_between_pauses;
    const std::string_view next = bytes.substr(0, compressed_between_pauses);
    ZSTD_inBuffer in = {next.data(), next.size(), 0};
    ZSTD_outBuffer out = {piece.data(), piece.size(), 0};
    const std::size_t unflushed =
        ZSTD_compressStream2(context.get(), &out, &in, last ? ZSTD_e_end : ZSTD_e_continue);
    CHECK(ZSTD_isError(unflushed) == 0);
    bytes.remove_prefix(in.pos);
    compressed.append(piece, 0, out.pos);
    if (compressed.size() > bytes_max) return fail(Code::full, "the compressed data is too large");
    if (last && unflushed == 0) return compressed;
    pause();
  }
}

void Decompressor::Free::operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }

Decompressor::Decompressor(std::string input, std::size_t output_bytes_max)
    : context_(ZSTD_createDCtx()), input_(std::move(input)), output_bytes_max_(output_bytes_max) {
  CHECK(context_ != nullptr);
  ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, zstd_window_log_max);
}

Result<std::string> Decompressor::next() {
  std::string piece(zstd_piece_bytes, '\0');
  ZSTD_outBuffer out = {piece.data(), piece.size(), 0};
  while (out.pos == 0 && (inside_frame_ || consumed_ < input_.size())) {
    ZSTD_inBuffer in = {input_.data(), input_.size(), consumed_};
    const std::size_t result = ZSTD_decompressStream(context_.get(), &out, &in);
    if (ZSTD_isError(result) != 0) {
      return fail(Code::failed,
                  std::string("cannot decompress the zstd body: ") + ZSTD_getErrorName(result));
    }
    consumed_ = in.pos;
    inside_frame_ = result != 0;
    if (out.pos == 0 && inside_frame_ && consumed_ == input_.size()) {
      return fail(Code::failed, "the zstd body is truncated");
    }
  }
  produced_ += out.pos;
  if (produced_ > output_bytes_max_) {
    return fail(Code::failed, "the zstd body expands to more than " +
                                  std::to_string(output_bytes_max_) + " bytes");
  }
  piece.resize(out.pos);
  return piece;
}

}  // namespace perdure::serverless
