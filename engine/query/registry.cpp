// What is registered; and the tables themselves, for who looks first what there is.
#include <type_traits>

#include "engine/query/sql/types.h"
#include "engine/query/table.h"

namespace perdure::query {
namespace {
namespace registry_tables {  // Other files of the batch have columns of the same names.

// Rows that are all in memory: `all` makes them, or says where they are.
template <auto all>
class Listed {
 public:
  Listed(const Reading& reading, const Wanted&) : rows_(all(reading.schema())) {}
  Result<bool> next() { return next_++ < rows_.size(); }
  const auto& row() const { return rows_[next_ - 1]; }

 private:
  const std::invoke_result_t<decltype(all), const wire::Schema&> rows_;
  std::size_t next_ = 0;
};

// --- deployments ---

using D = wire::Deployment;
const std::vector<D>& deployments(const wire::Schema& schema) { return schema.deployments; }

constexpr std::array deployment_cells = {
    Cell<D>{{"id", Type::text, "Deployment ID, starting with `dp_1`."},
            [](const D& d) -> Value { return d.id.text(); }},
    Cell<D>{{"ty", Type::text, "`http` or `lambda`."},
            [](const D& d) -> Value { return wire::is_lambda(d.uri) ? "lambda" : "http"; }},
    Cell<D>{{"endpoint", Type::text, "URI of the deployment, or ARN of its Lambda function."},
            [](const D& d) -> Value { return d.uri; }},
    Cell<D>{{"created_at", Type::time, "Time of creation."},
            [](const D& d) { return time_or_null(d.created_at); }},
    Cell<D>{{"min_service_protocol_version", Type::uint32,
             "Oldest service protocol version that it supports."},
            [](const D& d) -> Value { return std::int64_t{d.min_protocol_version}; }},
    Cell<D>{{"max_service_protocol_version", Type::uint32,
             "Newest service protocol version that it supports."},
            [](const D& d) -> Value { return std::int64_t{d.max_protocol_version}; }},
    Cell<D>{{"services", Type::list, "Names of the deployment's services."},
            [](const D& d) -> Value {
              std::string names;
              for (const wire::Service& service : d.services) {  // names need no escapes
                names += (names.empty() ? "\"" : ",\"") + service.name + "\"";
              }
              return "[" + names + "]";
            }},
    Cell<D>{
        {"cloud_identity", Type::text,
         "The AWS role that calls assume, or the Google service account that they impersonate."},
        [](const D& d) {
          const wire::CloudAccess& cloud = d.cloud;
          return text_or_null(cloud.google ? cloud.google->impersonate_service_account
                                           : cloud.assume_role_arn);
        }},
    Cell<D>{
        {"token_audience", Type::text, "Audience of the Google ID token that calls carry."},
        [](const D& d) { return text_or_null(d.cloud.google ? d.cloud.google->audience : ""); }}};
constexpr auto deployment_columns = columns_of(deployment_cells);

// --- services ---

using S = wire::Service;
const std::vector<S>& services(const wire::Schema& schema) { return schema.services; }

constexpr std::array service_cells = {
    Cell<S>{{"name", Type::text, "Name of the service."},
            [](const S& s) -> Value { return s.name; }},
    Cell<S>{
        {"revision", Type::uint64, "Increases with each deployment that registers the service."},
        [](const S& s) -> Value { return std::int64_t{s.revision}; }},
    Cell<S>{{"public", Type::truth, "Whether clients can call the service through the ingress."},
            [](const S& s) -> Value {
              return std::int64_t{!s.options.ingress_private.value_or(false)};
            }},
    Cell<S>{{"ty", Type::text, "`service`, `virtual_object` or `workflow`."},
            [](const S& s) -> Value { return service_type(s.type); }},
    Cell<S>{{"deployment_id", Type::text, "The deployment that receives new invocations."},
            [](const S& s) -> Value { return s.deployment.text(); }}};
constexpr auto service_columns = columns_of(service_cells);

// --- the tables ---

struct Described {
  const Table* table = nullptr;
  std::size_t column = 0;
};

std::vector<Described> all_tables(const wire::Schema&) {
  std::vector<Described> all;
  for (const Table* table : tables()) all.push_back({.table = table});
  return all;
}
std::vector<Described> all_columns(const wire::Schema&) {
  std::vector<Described> all;
  for (const Table* table : tables()) {
    for (std::size_t i = 0; i < table->columns.size(); ++i) {
      all.push_back({.table = table, .column = i});
    }
  }
  return all;
}

using T = Described;
constexpr Cell<T> catalog = {{"table_catalog", Type::text, ""},
                             [](const T&) -> Value { return "restate"; }};
constexpr Cell<T> schema_name = {{"table_schema", Type::text, ""},
                                 [](const T&) -> Value { return "public"; }};
constexpr Cell<T> table_name = {{"table_name", Type::text, ""},
                                [](const T& t) -> Value { return std::string(t.table->name); }};
constexpr std::array table_cells = {
    catalog, schema_name, table_name,
    Cell<T>{{"table_type", Type::text, ""}, [](const T&) -> Value { return "BASE TABLE"; }}};
constexpr std::array column_cells = {
    catalog,
    schema_name,
    table_name,
    Cell<T>{{"column_name", Type::text, ""},
            [](const T& t) -> Value { return std::string(t.table->columns[t.column].name); }},
    Cell<T>{{"ordinal_position", Type::uint64, "Position of the column, starting at 0."},
            [](const T& t) -> Value { return static_cast<std::int64_t>(t.column); }},
    Cell<T>{{"is_nullable", Type::text, ""}, [](const T&) -> Value { return "YES"; }},
    Cell<T>{{"data_type", Type::text, "Name of the Arrow data type."}, [](const T& t) -> Value {
              return sql::name_of(sql::type_of_column(t.table->columns[t.column].type));
            }}};
constexpr auto table_columns = columns_of(table_cells);
constexpr auto column_columns = columns_of(column_cells);

}  // namespace registry_tables
}  // namespace

constexpr Table sys_deployment = {"sys_deployment", "The registered deployments.", "id",
                                  registry_tables::deployment_columns,
                                  open_cells<registry_tables::Listed<registry_tables::deployments>,
                                             registry_tables::deployment_cells>};
constexpr Table sys_service = {
    "sys_service", "The latest revision of each service.", "name", registry_tables::service_columns,
    open_cells<registry_tables::Listed<registry_tables::services>, registry_tables::service_cells>};
constexpr Table information_schema_tables = {
    "information_schema_tables",
    "The tables on this page. Also available as `information_schema.tables`.", "table_name",
    registry_tables::table_columns,
    open_cells<registry_tables::Listed<registry_tables::all_tables>, registry_tables::table_cells>};
constexpr Table information_schema_columns = {
    "information_schema_columns",
    "The columns of all tables. Also available as `information_schema.columns`.",
    "table_name, column_name", registry_tables::column_columns,
    open_cells<registry_tables::Listed<registry_tables::all_columns>,
               registry_tables::column_cells>};

}  // namespace perdure::query
