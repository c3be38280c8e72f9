// compat/query/dialect.h
//
// The server uses engine/query/translation.h instead, because this rewriter knows no types. It
// remains for the programs that call it.
//
// What tools for the reference server write, in SQLite's words.
//
//     FIRST_VALUE(id ORDER BY created_at)   first_by(id, created_at, 1)
//     a ILIKE b                             a REGEXP b, which is ours
//     information_schema.columns            information_schema_columns
//     FROM (SELECT … FROM t inv) WHERE inv.x    … ) AS inv WHERE inv.x
//     sj.index                              sj."index"
//     now() - interval '1 hour'             strftime(…, now(), '-1 hour')
//     date_trunc('day', created_at)         strftime('%Y-%m-%dT00:00:00.000Z', created_at)
//     DESCRIBE state                        SELECT … FROM information_schema_columns …
//     18446744073709551615                  -1, the same 64 bits
//
// It also says of each column of the answer what SQLite does not: its name, and whether it is
// true or false rather than a number.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::query {

struct Statement {
  struct Selected {
    std::string name;  // empty: as SQLite calls it
    bool is_truth = false;
  };
  std::string sql;
  std::vector<Selected> first, last;  // columns: before a *, and behind the last one
};

// Error: invalid, for what is no single SELECT.
Result<Statement> in_sqlite(std::string_view sql);

}  // namespace perdure::query
