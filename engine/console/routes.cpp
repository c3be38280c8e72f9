#include "engine/console/routes.h"

#include <utility>

#include "engine/authz/permissions.h"
#include "engine/wire/json.h"

namespace perdure::console {
namespace {

constexpr std::string_view call_prefix = "/console/call";

// A request to the admin port as the ingress sees it.
class ForwardedCall final : public io::Exchange {
 public:
  explicit ForwardedCall(io::Exchange& client) : client_(client), request_(client.request()) {
    request_.target.erase(0, call_prefix.size());
    // On the admin port, only the role admin may call a service.
    if (request_.permissions != nullptr) {
      for (const std::string& pattern : request_.permissions->patterns(authz::Right::admin))
        permissions_.grant(authz::Right::invoke, pattern);
      request_.permissions = &permissions_;
    }
    // The ingress stores headers and passes them to the handler, which must not get the operator's
    // token or cookies.
    std::erase_if(request_.headers, [](const io::Header& header) {
      return header.name != "content-type" && header.name != "content-length" &&
             header.name != "content-encoding" && header.name != "idempotency-key" &&
             header.name != "x-restate-limit-key";
    });
  }

  const io::Request& request() const override { return request_; }
  io::HttpVersion version() const override { return client_.version(); }
  std::string peer() const override { return client_.peer(); }
  Result<std::string> read(Instant deadline) override { return client_.read(deadline); }
  void respond(io::Response response, std::string body) override {
    client_.respond(sandboxed(std::move(response)), std::move(body));
  }
  void start(io::Response response) override { client_.start(sandboxed(std::move(response))); }
  Result<void> write(std::string_view bytes, Instant deadline) override {
    return client_.write(bytes, deadline);
  }
  void finish() override { client_.finish(); }
  void reset() override { client_.reset(); }

 private:
  // A handler may return HTML, which must not run with the console's origin.
  static io::Response sandboxed(io::Response response) {
    response.headers.push_back({"content-security-policy", "sandbox; default-src 'none'"});
    response.headers.push_back({"x-content-type-options", "nosniff"});
    return response;
  }

  io::Exchange& client_;
  io::Request request_;
  authz::Permissions permissions_;
};

void respond_json(io::Exchange& exchange, int status, std::string json) {
  exchange.respond({.status = status, .headers = {{"content-type", "application/json"}}},
                   std::move(json));
}

void serve_cluster(const Sources& sources, io::Exchange& exchange) {
  const Result<std::string> status = sources.status();
  if (!status) {
    std::string error = R"({"restate_code":null,"message":)";
    wire::append_json(error, status.error().detail);
    return respond_json(exchange, 503, error + "}");
  }
  // The placement needs a metadata majority. The status is most useful when there is none.
  const std::string placement = sources.placement().value_or("null");
  respond_json(exchange, 200, R"({"status":)" + *status + R"(,"placement":)" + placement + "}");
}

}  // namespace

bool serve(const Sources& sources, io::Exchange& exchange) {
  const io::Request& request = exchange.request();
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  if (!sources.assets.empty() && is_asset_path(path)) {
    serve_asset(sources.assets, exchange);
  } else if (request.method == "GET" && path == "/console/session") {
    respond_json(exchange, 200, R"({"tokens":false,"name":"","can_change":true})");
  } else if (request.method == "GET" && path == "/console/cluster") {
    serve_cluster(sources, exchange);
  } else if (request.method == "POST" && path.starts_with(std::string(call_prefix) + "/")) {
    ForwardedCall call(exchange);
    sources.ingress(call);
  } else {
    return false;
  }
  return true;
}

}  // namespace perdure::console
