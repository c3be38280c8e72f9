#include "net/access/node_credentials.h"

#include "net/secret.h"

namespace perdure::net {

Result<void> watch_secret(CredentialFiles& files, Settings& settings) {
  const std::string& path = settings.secret_file;
  if (path.empty()) return {};
  const auto load = [path]() -> Result<std::shared_ptr<const SecretFile>> {
    TRY(file, read_secrets(path));
    return std::make_shared<const SecretFile>(std::move(file));
  };
  const auto describe = [](const SecretFile& file) {
    return "accepts " + std::to_string(file.secrets.size()) +
           (file.secrets.size() == 1 ? " secret" : " secrets") +
           (file.warning.empty() ? "" : "; " + file.warning);
  };
  TRY(watched, files.watch<SecretFile>({"node", "secret"}, {path}, load, describe));
  const Secrets secrets = [file = watched] { return file->current()->secrets; };
  settings.process.secret = secrets().front();
  settings.process.secrets = secrets;
  settings.node.admits = [secrets](const io::Request& request, std::string_view body,
                                   WallTime now) {
    return admit_any(secrets(), request, body, now);
  };
  settings.node.proves = [secrets](const io::Request& request, std::string_view body,
                                   WallTime now) {
    return proof_of(secrets().front(), request, body, now);
  };
  return {};
}

Result<void> watch_node_certificate(CredentialFiles& files, Settings& settings) {
  const TlsFiles& tls = settings.tls;
  if (tls.cert.empty() && tls.key.empty() && tls.ca.empty()) return {};
  TRY(watched, files.watch<Credentials>({"node", "certificate"}, {tls.cert, tls.key, tls.ca},
                                        [tls] { return Credentials::load(tls); }));
  settings.process.credentials =
      Credentials::following([file = watched] { return file->current(); });
  return {};
}

Result<std::shared_ptr<const RequestSigner>> watch_signing_key(CredentialFiles& files,
                                                               const Settings& settings) {
  const std::string& path = settings.signing_key_file;
  if (path.empty()) return nullptr;
  TRY(watched, files.watch<RequestSigner>(
                   {"deployments", "signing key"}, {path},
                   [path] { return RequestSigner::load(path); }, &RequestSigner::public_key));
  return RequestSigner::following([file = watched] { return file->current(); });
}

}  // namespace perdure::net
