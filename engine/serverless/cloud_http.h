// An io::Http that also reaches serverless deployments, so that the invoker and discovery treat
// them like any other. One instance serves one shard.
//
//                         ┌─ no CloudTarget ───────────────────────────────┐
//     invoker, discovery ─┼─ google_id_token ─► adds the token's header ───┼─► the host's io::Http
//                         └─ lambda ──────────► lambda_call.h ─────────────┘
//
// Invariants:
//   - A call that needs credentials is never sent without them.
//   - A token goes only to the target of its call: no redirect is followed, and a call without TLS
//     uses no proxy.
//   - No secret appears in an error or in the trace.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/serverless/options.h"

namespace perdure::serverless {

class CloudHttp final : public io::Http {
 public:
  // The parts of `host` must outlive this object, which must outlive its calls.
  CloudHttp(const io::World& host, Options options);
  ~CloudHttp() override;
  CloudHttp(const CloudHttp&) = delete;
  CloudHttp& operator=(const CloudHttp&) = delete;

  // The host's world, with this object as its HTTP.
  io::World world();

  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view address, io::HttpLimits limits,
                                                Serve serve) override;
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget& target, io::Request request,
                                             Instant deadline) override;

 private:
  class Clients;

  const io::World host_;
  const Options options_;
  std::unique_ptr<Clients> clients_;  // Made by the first call that needs it.
};

}  // namespace perdure::serverless
