// `perdure sql QUERY`
#include "net/client/commands.h"
#include "net/client/result_table.h"
#include "net/client/terminal.h"

namespace perdure::net::client {

Result<void> run(const ApiClient& admin, const Query& query, Output output) {
  TRY(sql, argument_text(query.sql));
  TRY(response, admin.query_text(sql));
  print(output == Output::json ? response + "\n" : result_table(response));
  return {};
}

}  // namespace perdure::net::client
