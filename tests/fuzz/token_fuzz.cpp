// Reads the input as a JWT, as its header and claims, as a key set, and as the files of tokens and
// of roles. The private keys no longer exist, so only the corpus's own claims may be accepted.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "net/access/claim_rules.h"
#include "net/access/tokens.h"
#include "net/jose/signature.h"

namespace perdure::net {
namespace {

std::vector<SigningKey> issuer_keys() {
  const char* const modulus =
      "nZtTTLPsfdZGYo-27_R-DojguaoHWK_FJZree9_eE7BQp8iXHHrmt39WxQMEONlnOsKR48sUwJQhFeVSLfcZP7"
      "kIj5Ebr1VX4Gg_H2rODGExnI4sNZ8k1SRDBqiCXdlCl5N-MwrZnf3xTLefthgfd3URplp3ZMDPVb2v_Ck0Fj2M"
      "lvUXl0Sfkxq61FaIAvWdDEUETZGdCEWvffUo-Mhio7QLu9oHeS8ROzRXuGmtKzjCpn4ifPnpklEH-qhtLsgiq4"
      "AO-Almyxmk7_P7rAmmnzvT1j1OiLfMkqUeFS72kEeDA8MTwK44LFt-FpUSQtoeT_-ZnIlAGvaeLTGdMV2N9w";
  const nlohmann::json rsa{{"kid", "r"}, {"kty", "RSA"}, {"n", modulus}, {"e", "AQAB"}};
  const nlohmann::json curve{{"kid", "e"},
                             {"kty", "EC"},
                             {"crv", "P-256"},
                             {"x", "i1oZYPcU1BPCMAEXechqe4udp5-uS40-uRMYMx40bsg"},
                             {"y", "Bd3pEYtZcIrIcVDBnMP7EdzpByXael57kNFSO6-w61s"}};
  return parse_key_set(nlohmann::json{{"keys", {rsa, curve}}}.dump()).value();
}

Result<nlohmann::json> checked(std::string_view token, VerifySignature verify) {
  static const std::vector<SigningKey> keys = issuer_keys();
  return check_jwt(token, {.issuer = "https://issuer",
                           .audiences = {"perdure"},
                           .keys = keys,
                           .verify_signature = verify,
                           .now = WallTime(std::chrono::seconds(1'800'000'000))});
}

void read_as_token(std::string_view token) {
  if (jose::signature_verifier() == nullptr) return;
  const Result<nlohmann::json> claims = checked(token, jose::signature_verifier());
  if (claims && claims->value("sub", "") != "signed") std::abort();
}

// Mutations of base64 would seldom reach the checks of the claims.
void read_as_header_and_claims(std::string_view text) {
  static const ClaimRules rules =
      ClaimRules::parse("groups=o* admin\nrealm.roles=a read:A*\nscope=b invoke\nemail=*@x observe")
          .value();
  const std::size_t end = std::min(text.find('\n'), text.size());
  const std::string token = wire::base64url(text.substr(0, end)) + "." +
                            wire::base64url(text.substr(end)) + "." +
                            wire::base64url(std::string(64, 's'));
  read_as_token(token);
  const auto claims = checked(token, [](std::string_view, std::string_view) { return true; });
  if (!claims) return;
  const std::string permissions = rules.permissions_for(*claims).text();
  if (authz::Permissions::from_text(permissions).text() != permissions) std::abort();
}

}  // namespace
}  // namespace perdure::net

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer calls it by this name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  using namespace perdure::net;
  const std::string text(bytes, bytes + size);
  read_as_token(text);
  read_as_header_and_claims(text);
  const auto is_unexplained = [](const auto& parsed) {
    return !parsed && parsed.error().detail.empty();
  };
  if (is_unexplained(parse_key_set(text)) || is_unexplained(Tokens::parse(text)) ||
      is_unexplained(ClaimRules::parse(text)))
    std::abort();
  return 0;
}
