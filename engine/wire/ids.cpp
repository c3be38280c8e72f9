#include "engine/wire/ids.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <bit>
#include <initializer_list>
#include <span>

#include "engine/base/bytes.h"
#include "engine/wire/base64.h"

namespace perdure::wire {
namespace {

__extension__ using Wide = unsigned __int128;

constexpr std::string_view digits62 =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::size_t width64 = 11;   // digits of a 64-bit number
constexpr std::size_t width128 = 22;  // of a 128-bit one

Wide wide(Uuid uuid) { return (Wide{uuid.high} << 64) | uuid.low; }
Uuid narrow(Wide number) {
  return {.high = static_cast<std::uint64_t>(number >> 64),
          .low = static_cast<std::uint64_t>(number)};
}

Wide swap_bytes(Wide number, int bytes) {
  const Uuid parts = narrow(number);
  const Wide all = wide({.high = std::byteswap(parts.low), .low = std::byteswap(parts.high)});
  return all >> (8 * (16 - bytes));
}

void put_five_digits(char* at, std::uint32_t number) {
#pragma GCC unroll 5
  for (std::size_t i = 5; i-- > 0; number /= 62) at[i] = digits62[number % 62];
}

// Fills `text`, ten digits at a time, as dividing 128 bits is slow.
void put_base62(std::span<char> text, Wide number) {
  constexpr std::uint64_t five_digits = 916'132'832;  // 62 to the power of 5
  constexpr std::uint64_t ten_digits = five_digits * five_digits;
  std::size_t end = text.size();
  for (; end >= 10; end -= 10) {
    const Wide rest = number / ten_digits;
    const auto some = static_cast<std::uint64_t>(number - rest * ten_digits);
    number = rest;
    put_five_digits(&text[end - 10], static_cast<std::uint32_t>(some / five_digits));
    put_five_digits(&text[end - 5], static_cast<std::uint32_t>(some % five_digits));
  }
  for (auto rest = static_cast<std::uint64_t>(number); end > 0; rest /= 62) {
    text[--end] = digits62[rest % 62];
  }
}

// Calls `use` with the concatenated parts, which are on the stack unless they are long.
template <class Use>
auto with_joined(std::initializer_list<std::string_view> parts, Use use) {
  std::size_t size = 0;
  for (const std::string_view part : parts) size += part.size();
  std::array<char, 256> short_text;
  std::string long_text(size > short_text.size() ? size : 0, '\0');
  char* const begin = long_text.empty() ? short_text.data() : long_text.data();
  char* at = begin;
  for (const std::string_view part : parts) at += part.copy(at, part.size());
  return use(std::string_view(begin, size));
}

std::uint64_t hash_of_joined(std::initializer_list<std::string_view> parts) {
  return with_joined(parts, [](std::string_view text) { return hash64(text); });
}

// With room for so many digits behind it.
std::string with_room(std::string_view prefix, std::size_t digits) {
  std::string text(prefix.size() + digits, '0');
  prefix.copy(text.data(), prefix.size());
  return text;
}

// Error when a character is no digit or the number needs more than `bytes` bytes.
Result<Wide> from_base62(std::string_view text, int bytes) {
  Wide number = 0;
  for (const char c : text) {
    const std::size_t digit = digits62.find(c);
    if (digit == std::string_view::npos) {
      return fail(Code::invalid, std::string("'") + c + "' is not a base-62 digit");
    }
    const Wide next = number * 62 + digit;
    if (number > (~Wide{0} - digit) / 62) return fail(Code::invalid, "number is too large");
    number = next;
  }
  if (bytes < 16 && (number >> (bytes * 8)) != 0) return fail(Code::invalid, "number is too large");
  return number;
}

Result<std::string_view> after_prefix(std::string_view text, std::string_view prefix,
                                      std::size_t digits) {
  if (!text.starts_with(prefix)) {
    return fail(Code::invalid, "expected '" + std::string(prefix) + "' as the prefix");
  }
  text.remove_prefix(prefix.size());
  if (text.size() != digits) {
    return fail(Code::invalid, "expected " + std::to_string(digits) + " characters after '" +
                                   std::string(prefix) + "', got " + std::to_string(text.size()));
  }
  return text;
}

// Each request is named by it.  OpenSSL's newer functions look the algorithm up by its name each
// time, which takes ten times as long as the hash, or want an object that lives on: that would be
// a global here.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
Uuid sha256_front(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
  SHA256_CTX hash;
  SHA256_Init(&hash);
  SHA256_Update(&hash, bytes.data(), bytes.size());
  SHA256_Final(digest.data(), &hash);
  const std::string_view front(reinterpret_cast<const char*>(digest.data()), 16);
  return {.high = get_be<std::uint64_t>(front), .low = get_be<std::uint64_t>(front.substr(8))};
}
#pragma GCC diagnostic pop

}  // namespace

std::string InvocationId::bytes() const {
  std::string out(bytes_size, '\0');
  put_bytes(out.data());
  return out;
}

char* InvocationId::put_bytes(char* at) const {
  return put_be(put_be(put_be(at, partition_key), uuid.high), uuid.low);
}

Result<InvocationId> InvocationId::from_bytes(std::string_view bytes) {
  if (bytes.size() != bytes_size) return fail(Code::invalid, "an invocation id must have 24 bytes");
  return InvocationId{.partition_key = get_be<std::uint64_t>(bytes),
                      .uuid = {.high = get_be<std::uint64_t>(bytes.substr(8)),
                               .low = get_be<std::uint64_t>(bytes.substr(16))}};
}

std::string InvocationId::text() const {
  std::string text = with_room("inv_1", width64 + width128);
  put_base62(std::span(text).last(width64 + width128).first(width64), swap_bytes(partition_key, 8));
  put_base62(std::span(text).last(width128), swap_bytes(wide(uuid), 16));
  return text;
}

Result<InvocationId> InvocationId::from_text(std::string_view text) {
  TRY(digits, after_prefix(text, "inv_1", width64 + width128));
  TRY(key, from_base62(digits.substr(0, width64), 8));
  TRY(uuid, from_base62(digits.substr(width64), 16));
  return InvocationId{.partition_key = static_cast<std::uint64_t>(swap_bytes(key, 8)),
                      .uuid = narrow(swap_bytes(uuid, 16))};
}

std::string DeploymentId::bytes() const {
  std::string out(bytes_size, '\0');
  put_bytes(out.data());
  return out;
}

char* DeploymentId::put_bytes(char* at) const { return put_be(put_be(at, ulid.high), ulid.low); }

Result<DeploymentId> DeploymentId::from_bytes(std::string_view bytes) {
  if (bytes.size() != bytes_size) return fail(Code::invalid, "a deployment id must have 16 bytes");
  return DeploymentId{
      {.high = get_be<std::uint64_t>(bytes), .low = get_be<std::uint64_t>(bytes.substr(8))}};
}

std::string DeploymentId::text() const {
  std::string text = with_room("dp_1", width128);
  put_base62(std::span(text).last(width128), swap_bytes(wide(ulid), 16));
  return text;
}

Result<DeploymentId> DeploymentId::from_text(std::string_view text) {
  TRY(digits, after_prefix(text, "dp_1", width128));
  TRY(ulid, from_base62(digits, 16));
  return DeploymentId{narrow(swap_bytes(ulid, 16))};
}

std::string AwakeableId::text() const {
  std::string raw = invocation.bytes();
  put_be(raw, signal);
  return "sign_1" + base64url(raw);
}

Result<AwakeableId> AwakeableId::from_text(std::string_view text) {
  if (!text.starts_with("sign_1") && !text.starts_with("prom_1")) {
    return fail(Code::invalid, "expected 'sign_1' or 'prom_1' as the prefix");
  }
  std::string_view digits = text.substr(6);
  for (int padding = 0; padding < 2 && digits.ends_with('='); ++padding) digits.remove_suffix(1);
  TRY(raw, base64url_decode(digits));
  if (raw.size() != 28) return fail(Code::invalid, "an awakeable id must have 28 bytes");
  TRY(invocation, InvocationId::from_bytes(std::string_view(raw).substr(0, 24)));
  return AwakeableId{.invocation = invocation,
                     .signal = get_be<std::uint32_t>(std::string_view(raw).substr(24))};
}

Uuid ulid(WallTime at, std::uint64_t chance_high, std::uint64_t chance_low) {
  const auto ms = static_cast<std::uint64_t>(at.time_since_epoch().count());
  return {.high = (ms << 16) | (chance_high & 0xFFFF), .low = chance_low};
}

std::string ulid_text(Uuid uuid) {
  constexpr std::string_view digits32 = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
  Wide number = wide(uuid);
  std::string text(26, '0');
  for (std::size_t i = 26; i-- > 0;) {
    text[i] = digits32[static_cast<std::size_t>(number & 31)];
    number >>= 5;
  }
  return text;
}

Uuid workflow_uuid(std::string_view service, std::string_view key) {
  return sha256_front(std::string("wf,").append(service).append(",").append(key));
}

Uuid idempotent_uuid(std::string_view service, std::optional<std::string_view> key,
                     std::string_view handler, std::string_view idempotency_key) {
  if (!key) return with_joined({"ik,", service, ",", handler, ",", idempotency_key}, sha256_front);
  return with_joined({"ik,", service, ",", *key, ",", handler, ",", idempotency_key}, sha256_front);
}

// Hashes are of what Rust's Hash feeds them: a text is its bytes and then 0xFF.
std::uint64_t keyed_partition_key(std::string_view key) { return hash_of_joined({key, "\xFF"}); }

std::uint64_t unkeyed_partition_key(std::string_view service, std::uint64_t bucket) {
  std::array<char, sizeof bucket> little_endian;
  put_be(little_endian.data(), std::byteswap(bucket));
  return hash_of_joined(
      {service, "\xFFunscoped/service\xFF", {little_endian.data(), little_endian.size()}});
}

std::uint64_t idempotent_bucket(std::string_view idempotency_key) {
  return keyed_partition_key(idempotency_key) % unkeyed_buckets;
}

PartitionId partition_of(std::uint64_t partition_key, std::uint64_t partitions) {
  return PartitionId(static_cast<std::uint64_t>((Wide{partition_key} * partitions) >> 64));
}

std::uint64_t partition_start(PartitionId partition, std::uint64_t partitions) {
  const Wide space = Wide{1} << 64;
  return static_cast<std::uint64_t>((Wide{partition.raw()} * space + partitions - 1) / partitions);
}

std::string base62(std::uint64_t number) {
  std::string text(width64, '0');
  put_base62(text, swap_bytes(number, 8));
  return text;
}

}  // namespace perdure::wire
