#include "net/verbs/talk.h"

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/wire/json.h"
#include "net/config/environment.h"
#include "net/secret.h"

namespace perdure::net {

using Json = nlohmann::json;

int complain(const std::string& what, int code) {
  std::fprintf(stderr, "perdure: %s\n", what.c_str());
  return code;
}

std::string reason(const Answer& answer) {
  const Result<Json> body = wire::json_from_text<Json>(answer.body);
  if (body && body->is_object() && body->contains("message") && (*body)["message"].is_string()) {
    return (*body)["message"].get<std::string>();
  }
  return "unexpected HTTP status " + std::to_string(answer.status) +
         "; check that --node is the server's node address (port 5122 by default)";
}

void take_tls(CLI::App* verb, TlsFiles& into) {
  verb->add_option("--tls-cert", into.cert,
                   "PEM file with a client certificate, if the nodes use TLS.")
      ->type_name("FILE");
  verb->add_option("--tls-key", into.key, "PEM file with the private key for --tls-cert.")
      ->type_name("FILE");
  verb->add_option("--tls-ca", into.ca, "PEM file with the cluster's CA certificate.")
      ->type_name("FILE");
}

void take_secret(CLI::App* verb, std::string& into) {
  verb->add_option("--secret-file", into,
                   "File with the cluster's shared secret, if the nodes use one. Default: the "
                   "value of PERDURE_SECRET_FILE.")
      ->type_name("FILE");
}

std::expected<Answer, int> ask(Question question) {
  const std::string node = question.node;
  auto answer = ask_probe(std::move(question));
  if (!answer || answer->status == 200) return answer;
  return std::unexpected(complain(node + ": " + reason(*answer), refused));
}

std::expected<Answer, int> ask_probe(Question question) {
  if (question.secret_file.empty()) question.secret_file = environment_value("PERDURE_SECRET_FILE");
  if (!question.secret_file.empty()) {
    const Result<std::string> secret = read_secret(question.secret_file);
    if (!secret) return std::unexpected(complain(secret.error().detail, file_trouble));
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    question.request.headers.push_back(
        proof_of(*secret, question.request, question.body,
                 WallTime(std::chrono::duration_cast<WallTime::duration>(now))));
  }
  for (const auto& [file, name] : {std::pair(&question.tls.cert, "PERDURE_TLS_CERT"),
                                   std::pair(&question.tls.key, "PERDURE_TLS_KEY"),
                                   std::pair(&question.tls.ca, "PERDURE_TLS_CA")}) {
    if (file->empty()) *file = environment_value(name);
  }
  const Result<std::shared_ptr<const Credentials>> credentials = Credentials::load(question.tls);
  if (!credentials) {
    const bool unread = credentials.error().code == Code::failed;
    return std::unexpected(complain(credentials.error().detail, unread ? file_trouble : 64));
  }
  Result<Answer> answer = call(question.node, std::move(question.request), question.body,
                               question.within, *credentials);
  if (!answer) {
    // Each layer adds the address to a connection error; keep only the system's reason.
    std::string& detail = answer.error().detail;
    const std::string prefix = "connecting to " + question.node + ": ";
    if (const auto at = detail.find(prefix); at != std::string::npos)
      detail.erase(0, at + prefix.size());
    return std::unexpected(
        complain("no response from " + question.node + ": " + detail +
                     "; check that the server is running and that --node is its node address",
                 unreachable));
  }
  if (answer->status != 200 && answer->status != 503) {
    return std::unexpected(complain(question.node + ": " + reason(*answer), refused));
  }
  return *std::move(answer);
}

template <>
std::string text_of(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) return "-";
  if (found->is_string()) {
    const auto text = found->get<std::string>();
    return text.empty() ? "-" : text;
  }
  return found->dump();
}

std::string reasons_of_probe(const Answer& answer) {
  const Result<Json> body = wire::json_from_text<Json>(answer.body);
  if (!body || !body->contains("reasons")) return reason(answer);
  std::string reasons;
  for (const Json& entry : body->at("reasons")) {
    reasons += (reasons.empty() ? "" : "; ") + text_of(entry, "message");
  }
  return reasons;
}

}  // namespace perdure::net
