#include "sim/perdure/workloads/generator/teams.h"

#include "engine/authz/permissions.h"
#include "engine/io/peers.h"

namespace perdure::sim::generator {
namespace {

class TeamExchange final : public io::Exchange {
 public:
  TeamExchange(io::Exchange& client, const std::string& service)
      : client_(client), request_(client.request()) {
    permissions_.grant_role(authz::Right::admin, service);
    request_.permissions = &permissions_;
  }

  const io::Request& request() const override { return request_; }
  io::HttpVersion version() const override { return client_.version(); }
  std::string peer() const override { return client_.peer(); }
  Result<std::string> read(Instant deadline) override { return client_.read(deadline); }
  void respond(io::Response response, std::string body) override {
    client_.respond(std::move(response), std::move(body));
  }
  void start(io::Response response) override { client_.start(std::move(response)); }
  Result<void> write(std::string_view bytes, Instant deadline) override {
    return client_.write(bytes, deadline);
  }
  void finish() override { client_.finish(); }
  void reset() override { client_.reset(); }

 private:
  io::Exchange& client_;
  authz::Permissions permissions_;
  io::Request request_;
};

}  // namespace

void admit_teams(node::Options& options) {
  options.open_port = [](io::World& world, node::Port port, std::string_view address,
                         io::Http::Serve routes) {
    if (port == node::Port::node) return world.peers.listen(address, {}, std::move(routes));
    return world.http.serve(address, {}, [routes = std::move(routes)](io::Exchange& exchange) {
      const std::string* const team = io::find_header(exchange.request().headers, team_header);
      if (team == nullptr) return routes(exchange);
      TeamExchange limited(exchange, *team);
      routes(limited);
    });
  };
}

}  // namespace perdure::sim::generator
