// ApiClient::send(): one request over TCP, TLS, a proxy or a Unix socket.
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "engine/http/http_over_streams.h"
#include "engine/wire/time_text.h"
#include "net/client/api_client.h"
#include "net/config/addresses.h"
#include "net/config/environment.h"
#include "net/loop/loop.h"
#include "net/proxy_settings.h"
#include "net/sockets/names.h"
#include "net/sockets/stream.h"
#include "net/tls/trust.h"
#include "net/verbs/no_trace.h"

namespace perdure::net::client {
namespace {

constexpr Duration connect_timeout = std::chrono::seconds(10);

// Connects to one Unix socket, whatever the address.
class UnixStreams final : public io::Streams {
 public:
  UnixStreams(Loop& loop, io::Streams& others, std::string path)
      : loop_(loop), others_(others), path_(std::move(path)) {}

  Result<std::unique_ptr<io::Listener>> listen(std::string_view address) override {
    return others_.listen(address);
  }
  Result<std::unique_ptr<io::Stream>> connect(std::string_view, Instant) override {
    TRY(address, SocketAddress::of_path(path_));
    Fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.open() || ::connect(socket.get(), address.raw(), address.size()) != 0)
      return fail(Code::failed, std::strerror(errno));
    return std::make_unique<SocketStream>(loop_, std::move(socket), address);
  }
  Result<std::unique_ptr<io::Stream>> connect_secure(std::string_view address,
                                                     std::string_view protocol,
                                                     Instant deadline) override {
    TRY(stream, connect(address, deadline));
    return others_.secure_tunnel(std::move(stream), address, protocol, deadline);
  }

 private:
  Loop& loop_;
  io::Streams& others_;
  const std::string path_;
};

Result<std::unique_ptr<const Trust>> trust_of(const TlsFiles& files) {
  auto trust = std::make_unique<Trust>();
  if (!files.ca.empty() && !trust->load_only(files.ca))
    return fail(Code::invalid, "--tls-ca: cannot read PEM certificates from '" + files.ca + "'");
  if (!files.cert.empty()) TRY_VOID(trust->load_client_certificate(files));
  return std::unique_ptr<const Trust>(std::move(trust));
}

Result<Answer> round_trip(io::Http& http, const io::HttpTarget& target, io::Request request,
                          const std::string& body, Instant now, Duration timeout) {
  const Instant deadline = now + timeout;
  auto call = http.call(target, std::move(request), now + std::min(timeout, connect_timeout));
  if (!call && call.error().code == Code::timed_out && timeout > connect_timeout)
    return fail(Code::failed, "no connection within 10s");
  if (!call) return std::unexpected(call.error());
  // A server may refuse a request before it has read the body. That response counts.
  if (!body.empty()) (void)(*call)->write(body, deadline);
  (*call)->finish();
  Result<io::Response> head = (*call)->response(deadline);
  if (!head && head.error().code == Code::timed_out) {
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(timeout);
    head.error().detail = "timed out after " + wire::duration_text(waited);
  }
  if (!head) return std::unexpected(head.error());
  Answer answer{.status = head->status, .headers = std::move(head->headers), .body = {}};
  while (answer.body.size() <= ApiClient::body_bytes_max) {
    TRY(piece, (*call)->read(deadline));
    if (piece.empty()) return answer;
    answer.body += piece;
  }
  return fail(Code::failed, "the response is larger than 256 MiB");
}

}  // namespace

Result<Answer> ApiClient::send(io::Request request, const std::string& body) const {
  request.target.insert(0, endpoint.path);
  request.authority = endpoint.authority;
  if (request.method != "GET") request.body_size = body.size();
  if (!token.empty() && io::find_header(request.headers, "authorization") == nullptr)
    request.headers.push_back({"authorization", "Bearer " + token});
  // The proxy rules apply only to a target that names a deployment.
  const io::HttpTarget target{.scheme = endpoint.scheme,
                              .authority = endpoint.authority,
                              .version = version,
                              .deployment = endpoint.path};
  TRY(proxies, is_local_address(http::address_of(target))
                   ? Result<http::ProxyRules>()
                   : proxy_rules(Settings(), process_environment()));

  Loop loop;
  SystemNames names(loop);
  Ports ports;
  SecureStreams network(loop, names, ports);
  if (endpoint.scheme == "https") {
    TRY(trust, trust_of(tls));
    network.use_trust(std::move(trust));
  }
  UnixStreams local(loop, network, socket_path);
  NoTrace trace;
  http::HttpOverStreams http(socket_path.empty() ? static_cast<io::Streams&>(network) : local,
                             loop.scheduler, loop.clock, trace, {}, std::move(proxies));
  Result<Answer> answer;
  loop.scheduler.spawn_root("request", [&] {
    answer = round_trip(http, target, std::move(request), body, loop.clock.steady(), timeout);
    http.stop();
    loop.stop();
  });
  loop.run();
  loop.scheduler.kill_all();
  if (answer || answer.error().code == Code::invalid) return answer;
  // Each layer adds the address to a connection error. The system's reason comes last.
  std::string& detail = answer.error().detail;
  const std::string prefix = http::address_of(target) + ": ";
  if (const std::size_t at = detail.rfind(prefix); at != std::string::npos)
    detail.erase(0, at + prefix.size());
  const std::string why = "no response from " + name() + ": " + detail;
  if (answer.error().code == Code::timed_out) return fail(Code::timed_out, why);
  if (detail.contains("certificate"))
    return fail(Code::failed,
                why + "; check --tls-ca for the server's certificate, and --tls-cert for yours");
  return fail(
      Code::failed,
      why + advice +
          (detail.contains("refused") || advice.empty() ? "" : ", and whether it uses TLS"));
}

}  // namespace perdure::net::client
