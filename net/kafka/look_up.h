// The requests that read from the brokers.
#pragma once

#include "net/kafka/client.h"

namespace perdure::net::kafka {

// Blocks the thread, at most until the request's deadline. Precondition: it is not a commit.
Result<BrokerRequest::Reply> look_up(const Client& client, const BrokerRequest& request);

}  // namespace perdure::net::kafka
