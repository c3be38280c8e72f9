// Uses a header and a function of the module engine/query that have moved to compat/.
#include "engine/query/dialect.h"

int main() { return perdure::query::in_sqlite("SELECT 1").has_value() ? 0 : 1; }
