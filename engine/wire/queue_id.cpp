#include "engine/wire/queue_id.h"

#include <openssl/sha.h>

#include <array>
#include <bit>

#include "engine/base/bytes.h"
#include "engine/wire/id_text.h"

namespace perdure::wire {
namespace {

// After its prefix, a queue's id has the form of an invocation's: a partition key and 128 bits.
constexpr std::string_view queue_prefix = "vq_";
constexpr std::string_view invocation_prefix = "inv_";

// The functions that replace these look the algorithm up by name for every hash.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
Uuid queue_digest(std::string_view name) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256_CTX hash;
  SHA256_Init(&hash);
  SHA256_Update(&hash, name.data(), name.size());
  SHA256_Final(digest.data(), &hash);
  const std::string_view bytes(reinterpret_cast<const char*>(digest.data()), digest.size());
  return {.high = get_be<std::uint64_t>(bytes),
          .low = get_be<std::uint64_t>(bytes.substr(sizeof(std::uint64_t)))};
}
#pragma GCC diagnostic pop

void append_counted(std::string& name, std::string_view text, std::size_t count) {
  put_be(name, std::byteswap(static_cast<std::uint32_t>(count)));
  name.append(text).append("\xFF");
}

}  // namespace

// The hashed bytes are Restate's, so that ids are equal. Numbers are little-endian.
std::string queue_id(const InvocationId& id, const Target& target) {
  const bool is_exclusive = target.handler_type == HandlerType::exclusive;
  const std::size_t slashes = target.limit_key.contains('/') ? 1 : 0;
  std::string name;
  put_be(name, std::byteswap(id.partition_key));
  name.append("\xFF").append("0\xFF");
  append_counted(name, target.scope, target.scope.size());
  append_counted(name, target.limit_key, target.limit_key.size() - slashes);
  name.append(is_exclusive ? "1\xFF" : "0\xFF").append(target.service);
  if (is_exclusive) name.append("\xFF").append(target.key);
  const InvocationId digits{.partition_key = id.partition_key, .uuid = queue_digest(name)};
  return digits.text().replace(0, invocation_prefix.size(), queue_prefix);
}

Result<std::uint64_t> partition_key_of_queue(std::string_view queue_id) {
  if (queue_id.starts_with(invocation_prefix)) {
    return fail(Code::invalid, "id doesn't match the expected type");
  }
  std::string text(queue_id);
  if (text.starts_with(queue_prefix)) text.replace(0, queue_prefix.size(), invocation_prefix);
  TRY(digits, invocation_id_from_client(text));
  return digits.partition_key;
}

}  // namespace perdure::wire
