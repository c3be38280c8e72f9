#include "net/migration/restate_seeds.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>

#include <array>
#include <bit>

namespace perdure::migration {

// Restate's older seed is Rust's default hash of the id: SipHash-1-3 with a key of zeros, over a
// little-endian length and the bytes.
std::uint64_t seed_of_id(const wire::InvocationId& id) {
  std::string input(8, '\0');
  input[0] = wire::InvocationId::bytes_size;
  input += id.bytes();
  const std::array<unsigned char, 16> key = {};
  std::array<unsigned char, 8> hash = {};
  std::size_t size = hash.size();
  unsigned compression_rounds = 1, final_rounds = 3;
  const std::array parameters = {
      OSSL_PARAM_construct_size_t(OSSL_MAC_PARAM_SIZE, &size),
      OSSL_PARAM_construct_uint(OSSL_MAC_PARAM_C_ROUNDS, &compression_rounds),
      OSSL_PARAM_construct_uint(OSSL_MAC_PARAM_D_ROUNDS, &final_rounds),
      OSSL_PARAM_construct_end()};
  const unsigned char* const hashed =
      EVP_Q_mac(nullptr, "SIPHASH", nullptr, nullptr, parameters.data(), key.data(), key.size(),
                reinterpret_cast<const unsigned char*>(input.data()), input.size(), hash.data(),
                hash.size(), nullptr);
  return hashed == nullptr ? 0 : std::bit_cast<std::uint64_t>(hash);  // A FIPS provider lacks it.
}

// Restate's "unique" seed applies SplitMix64's output function to the id and the creation time.
std::uint64_t seed_of_id_and_time(const wire::InvocationId& id, WallTime created_at) {
  const auto ms = static_cast<std::uint64_t>(created_at.time_since_epoch().count());
  const auto fold = [](std::uint64_t bits, int shift) { return bits ^ (bits >> shift); };
  const std::uint64_t state = id.uuid.high ^ std::rotl(id.uuid.low, 21) ^ std::rotl(ms, 43);
  return fold(fold(fold(state, 30) * 0xBF58476D1CE4E5B9u, 27) * 0x94D049BB133111EBu, 31);
}

}  // namespace perdure::migration
