#include "net/parts.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "engine/http/http_over_streams.h"
#include "engine/io/trace.h"
#include "engine/node/ballast.h"
#include "engine/tables/state_prefix.h"
#include "engine/wire/features.h"

namespace perdure::net {
namespace {

// Where a process may have few descriptors, most are for connections.
int table_files_max(int usual) {
  rlimit limit = {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return usual;
  return static_cast<int>(std::min(static_cast<rlim_t>(usual), limit.rlim_cur / 4));
}

}  // namespace

// Our pool, in the words of the tables.
class Parts::OnPool : public rocks::Offload {
 public:
  OnPool(net::Offload& offload, net::Offload& reads) : offload_(offload), reads_(reads) {}
  void run(std::move_only_function<void()> job) override { offload_.run(std::move(job)); }
  void read(std::move_only_function<void()> job) override { reads_.run(std::move(job)); }

 private:
  net::Offload& offload_;
  net::Offload& reads_;
};

Parts::Parts(std::shared_ptr<const RequestSigner> signer, http::ProxyRules proxies)
    : signer_(std::move(signer)), proxies_(std::move(proxies)) {}
Parts::~Parts() = default;

void Parts::follow(const MemoryPlan& plan) {
  client_limits_.body_buffer_bytes = plan.stream_buffer_bytes;
  table_options_.block_cache_bytes = plan.block_cache_bytes;
  table_options_.open_files_max = static_cast<int>(plan.table_files_max);
}

void Parts::enable_features(std::uint32_t features) {
  if (features >= wire::release_5) partitions_indexes_ = true;
}

Factories Parts::factories() {
  return {
      .http = [this](const ShardParts& shard) { return http(shard); },
      .tables = [this](const ShardParts& shard) { return tables(shard); },
  };
}

Result<std::unique_ptr<io::Http>> Parts::http(const ShardParts& shard) {
  auto http = std::make_unique<http::HttpOverStreams>(shard.streams, shard.fibers, shard.clock,
                                                      shard.trace, client_limits_, proxies_);
  http->evict_idle_connections();
  if (signer_ == nullptr) return http;
  if (shard.shard == 0) {
    shard.trace.event(io::Level::info, "requests.are_signed",
                      {{"public_key", signer_->public_key()}});
  }
  return std::make_unique<SignedHttp>(std::move(http), signer_, shard.clock);
}

Result<std::unique_ptr<io::Tables>> Parts::tables(const ShardParts& shard) {
  if (database_ == nullptr) {
    table_options_.may_partition_indexes = [this] { return partitions_indexes_.load(); };
    table_options_.scanned_prefix = {tables::state_prefix_first_byte, tables::state_prefix_bytes};
    table_options_.data_folder = shard.data_dir;
    table_options_.open_files_max = table_files_max(table_options_.open_files_max);
    const auto open = [this, &shard] {
      return rocks::Database::open_or_begin_anew(table_options_, [&shard](const Error& why) {
        shard.trace.event(io::Level::warn, "tables.dropped", {{"why", why.detail}});
      });
    };
    auto opened = open();
    // The tables are the first to write, before the node can spend its ballast.
    const std::string ballast = shard.data_dir + "/" + std::string(node::ballast_file);
    if (!opened && opened.error().code == Code::full && ::truncate(ballast.c_str(), 0) == 0)
      opened = open();
    if (!opened) return std::unexpected(opened.error());
    database_ = *std::move(opened);
  }
  offloads_.push_back(
      std::make_unique<OnPool>(shard.offload, shard.reads ? *shard.reads : shard.offload));
  return database_->front(*offloads_.back());
}

}  // namespace perdure::net
