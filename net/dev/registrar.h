// Tells the server about new code through the admin API, and runs waiting invocations on it.
// Any thread may call it.
#pragma once

#include <mutex>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>

#include "net/client/api_client.h"
#include "net/dev/probe.h"
#include "net/dev/reporter.h"

namespace perdure::net::dev {

class Registrar {
 public:
  Registrar(client::ApiClient admin, Reporter& reporter)
      : admin_(std::move(admin)), reporter_(reporter) {}

  // Registers the endpoint in place of the code that served its services before.
  Result<void> add(const Endpoint& endpoint, const std::string& label);
  // Nothing listens there any more, so its deployment may move to another address.
  void release(const std::string& uri);

 private:
  Result<nlohmann::json> find_predecessor(const Endpoint& endpoint, nlohmann::json request) const;
  Result<void> report_lost_handlers(const nlohmann::json& before, const nlohmann::json& after);
  Result<void> report_shared_services(const nlohmann::json& added);
  Result<void> retry_invocations(const nlohmann::json& deployment);

  const client::ApiClient admin_;
  Reporter& reporter_;
  std::mutex mutex_;
  std::set<std::string> served_uris_;
};

}  // namespace perdure::net::dev
