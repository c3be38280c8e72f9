// The grammar of the subcommands in net/client.
#pragma once

#include "net/verbs/verbs.h"

namespace perdure::net {

// Adds `call`, `deployments`, `invocations` and `sql`. Without a query, `sql` chooses nothing.
void add_client_commands(CLI::App& app, const Chosen& chosen);

}  // namespace perdure::net
