// The subcommands that are thin clients of the HTTP API. net/verbs/client_commands.cpp has their
// flags. Each prints its result to standard output, and returns the errors of ApiClient.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/client/api_client.h"

namespace perdure::net::client {

enum class Output { text, json };

struct Call {
  std::string target;
  std::optional<std::string> body, delay, idempotency_key, scope;
  std::vector<std::string> headers, labels;
  bool sends = false;
};
Result<void> run(const ApiClient& ingress, const Call& call, Output output);

struct RegisterDeployment {
  std::string address;
  std::vector<std::string> headers;
  std::optional<double> traffic_percent;
  bool force = false, breaking = false, dry_run = false, use_http_11 = false;
};
Result<void> run(const ApiClient& admin, const RegisterDeployment& wanted, Output output);

struct ListDeployments {};
Result<void> run(const ApiClient& admin, const ListDeployments&, Output output);

struct ListInvocations {
  std::vector<std::string> statuses, labels;
  std::optional<std::string> service, handler, key;
  std::uint32_t limit = 50;
};
Result<void> run(const ApiClient& admin, const ListInvocations& list, Output output);

struct ShowInvocation {
  std::string id;
};
Result<void> run(const ApiClient& admin, const ShowInvocation& show, Output output);

struct ActOnInvocations {
  std::string action;  // as in the route
  std::vector<std::string> ids;
  std::optional<std::string> deployment, from;
  bool force = false;
};
Result<void> run(const ApiClient& admin, const ActOnInvocations& act, Output output);

struct SignalInvocation {
  std::string id, signal;
  std::optional<std::string> value, failure;
};
Result<void> run(const ApiClient& admin, const SignalInvocation& signal, Output output);

struct PutHook {
  std::string name, source, target;
  std::vector<std::string> events;
  std::optional<std::string> after;
};
Result<void> run(const ApiClient& admin, const PutHook& hook, Output output);

struct ListHooks {};
Result<void> run(const ApiClient& admin, const ListHooks&, Output output);

struct DeleteHook {
  std::string name;
};
Result<void> run(const ApiClient& admin, const DeleteHook& hook, Output output);

struct StartJob {
  std::string action, filter;
  std::optional<std::string> deployment, from;
  std::optional<double> rate;
  bool force = false, dry_run = false, waits = false;
};
Result<void> run(const ApiClient& admin, const StartJob& job, Output output);

struct ListJobs {};
Result<void> run(const ApiClient& admin, const ListJobs&, Output output);

struct ShowJob {
  std::string id;
  bool stops = false, waits = false;
};
Result<void> run(const ApiClient& admin, const ShowJob& job, Output output);

struct Query {
  std::string sql;
};
Result<void> run(const ApiClient& admin, const Query& query, Output output);

}  // namespace perdure::net::client
