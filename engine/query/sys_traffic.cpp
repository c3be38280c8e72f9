// How the new invocations of each service are divided among its revisions.
#include "engine/query/table.h"
#include "engine/wire/traffic_split.h"

namespace perdure::query {
namespace {

struct Traffic {
  const wire::Service* service = nullptr;
  const wire::Service* revision = nullptr;
};

class TrafficRows {
 public:
  TrafficRows(const Reading& reading, const Wanted& /*wanted*/) {
    const wire::Schema& schema = reading.schema();
    for (const wire::Deployment& deployment : schema.deployments) {
      for (const wire::Service& revision : deployment.services) {
        const wire::Service* service = schema.find_service(revision.name);
        if (service != nullptr) rows_.push_back({.service = service, .revision = &revision});
      }
    }
  }
  Result<bool> next() { return next_++ < rows_.size(); }
  const Traffic& row() const { return rows_[next_ - 1]; }

 private:
  std::vector<Traffic> rows_;
  std::size_t next_ = 0;
};

using TrafficCell = query::Cell<Traffic>;
constexpr std::array traffic_cells = {
    TrafficCell{{"service_name", Type::text, "Name of the service."},
                [](const Traffic& row) -> Value { return row.service->name; }},
    TrafficCell{{"revision", Type::uint64, "Revision of the service."},
                [](const Traffic& row) -> Value { return std::int64_t{row.revision->revision}; }},
    TrafficCell{{"deployment_id", Type::text, "The deployment that declares the revision."},
                [](const Traffic& row) -> Value { return row.revision->deployment.text(); }},
    TrafficCell{{"role", Type::text, "`stable`, `canary`, `rolled_back` or `replaced`."},
                [](const Traffic& row) -> Value {
                  return std::string(wire::role_of(*row.service, *row.revision));
                }},
    TrafficCell{{"basis_points", Type::uint32, "Share of new invocations; 10,000 is all of them."},
                [](const Traffic& row) -> Value {
                  return std::int64_t{wire::share_of(*row.service, row.revision->deployment)};
                }}};
constexpr auto traffic_columns = columns_of(traffic_cells);

}  // namespace

constexpr Table sys_traffic = {
    "sys_traffic", "Each revision of a service, and its share of new invocations. Not in Restate.",
    "service_name, deployment_id", traffic_columns, open_cells<TrafficRows, traffic_cells>};

}  // namespace perdure::query
