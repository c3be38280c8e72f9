// net/parts.h
//
// The parts of a World that the engine itself makes: HTTP over our streams, and tables
// in the one RocksDB of the process.
//
//     Parts parts(signer);               outlives the Process
//     TRY(process, Process::make(options, parts.factories()));
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "engine/http/limits.h"
#include "engine/http/proxy.h"
#include "engine/rocks/database.h"
#include "net/memory/plan.h"
#include "net/request_signer.h"
#include "net/world.h"

namespace perdure::net {

class Parts {
 public:
  explicit Parts(std::shared_ptr<const RequestSigner> signer = nullptr,  // nullptr: none signs
                 http::ProxyRules proxies = {});
  ~Parts();
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  // Sizes the caches of the tables and the buffers of outgoing calls. Call it before the factories
  // are used.
  void follow(const MemoryPlan& plan);
  // Lets the tables use the formats of the cluster's features. Any thread may call it.
  void enable_features(std::uint32_t features);

  // The database is opened by the first call of `tables`, when the data directory is
  // locked.  Its errors refuse the start.
  Factories factories();

  // Of the database; nullptr before it was opened.
  const rocks::Database* database() const { return database_.get(); }

 private:
  class OnPool;

  Result<std::unique_ptr<io::Http>> http(const ShardParts& shard);
  Result<std::unique_ptr<io::Tables>> tables(const ShardParts& shard);

  const std::shared_ptr<const RequestSigner> signer_;
  const http::ProxyRules proxies_;
  std::atomic<bool> partitions_indexes_ = false;
  http::ClientLimits client_limits_;
  rocks::Options table_options_;
  std::unique_ptr<rocks::Database> database_;
  std::vector<std::unique_ptr<OnPool>> offloads_;
};

}  // namespace perdure::net
