#include "sim/tools/service_test/workload.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/text_file.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

std::string_view trimmed(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\r") - first + 1);
}

// Removes the first word from `line`, and returns it.
std::string_view take_word(std::string_view& line) {
  const std::size_t end = std::min(line.find_first_of(" \t"), line.size());
  const std::string_view word = line.substr(0, end);
  line = trimmed(line.substr(end));
  return word;
}

Result<Call> parse_call(std::string_view line) {
  std::string_view word = take_word(line);
  if (word == "sleep") {
    const auto pause = wire::duration_value(line);
    if (pause) return Call{.pause = *pause};
    return fail(Code::invalid, "expected a duration after 'sleep', such as 5s or 30d");
  }
  if (word == "POST") word = take_word(line);
  if (word.empty() || word.starts_with('{') || word.starts_with('[') || word.contains("://")) {
    return fail(Code::invalid,
                "expected a handler and an optional body, as in: Account/alice/deposit 10");
  }
  return Call{.path = std::string(word), .body = std::string(line)};
}

std::string with_client(std::string text, std::uint32_t client) {
  constexpr std::string_view mark = "{client}";
  for (std::size_t at = text.find(mark); at != std::string::npos; at = text.find(mark, at)) {
    text.replace(at, mark.size(), std::to_string(client));
  }
  return text;
}

template <class Named>
std::string names_of(const std::vector<Named>& list) {
  std::string names;
  for (const Named& item : list) names += (names.empty() ? "" : ", ") + item.name;
  return printable(names, 400);
}

Result<const wire::Service*> service_named(const Services& services, std::string_view name) {
  if (const wire::Service* const service = services.find(name)) return service;
  return fail(Code::invalid, fmt::format("the endpoint has no service '{}'; it has {}",
                                         printable(name, 100), names_of(services.declared)));
}

Result<const wire::Handler*> handler_named(const wire::Service& service, std::string_view name) {
  if (const wire::Handler* const handler = wire::find_handler(service, name)) return handler;
  return fail(Code::invalid, fmt::format("{} has no handler '{}'; it has {}", service.name,
                                         printable(name, 100), names_of(service.handlers)));
}

struct Resolved {
  Request request;  // without a body
  const wire::Handler* handler = nullptr;
};

// `default_key` is used if the path of an object or workflow has no key.
Result<Resolved> resolve_path(const Services& services, std::string_view path,
                              std::string_view default_key) {
  const std::size_t query_at = std::min(path.find('?'), path.size());
  const std::string_view query = path.substr(query_at);
  path = path.substr(0, query_at);
  if (path.starts_with('/')) path.remove_prefix(1);
  if (path.ends_with('/')) path.remove_suffix(1);
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; at <= path.size(); at += parts.back().size() + 1) {
    parts.push_back(path.substr(at, path.find('/', at) - at));
  }
  if (const std::size_t dot = path.rfind('.');
      parts.size() == 1 && dot != std::string_view::npos && services.find(path) == nullptr) {
    parts = {path.substr(0, dot), path.substr(dot + 1)};
  }
  TRY(service, service_named(services, parts.front()));
  const bool keyed = service->type != wire::ServiceType::service;
  if (keyed && parts.size() == 2 && !default_key.empty()) {
    parts.insert(parts.begin() + 1, default_key);
  }
  const std::size_t length = keyed ? 3 : 2;
  const bool send = parts.size() == length + 1 && parts.back() == "send";
  if (send) parts.pop_back();
  if (parts.size() != length) {
    return fail(Code::invalid,
                fmt::format("'{}' is not of the form {}/{}HANDLER", printable(path, 100),
                            service->name, keyed ? "KEY/" : ""));
  }
  if (!query.empty() && !send) {
    return fail(Code::invalid, "a delay needs /send, as in Service/handler/send?delay=5s");
  }
  TRY(handler, handler_named(*service, parts.back()));
  const std::string name = fmt::format("{}", fmt::join(parts, "/"));
  if (wire::effective(*service, *handler).ingress_private) {
    return fail(Code::invalid, name + " is private; call it from a public handler");
  }
  return Resolved{.request = {.name = name,
                              .target = fmt::format("/{}/send{}", name, query),
                              .awaited = !send,
                              .starts_workflow = handler->type == wire::HandlerType::workflow},
                  .handler = handler};
}

Result<Request> with_body(Resolved resolved, std::string body) {
  Request& request = resolved.request;
  const wire::InputRules& input = resolved.handler->input;
  if (body.empty()) {
    if (input.required) return fail(Code::invalid, request.name + " needs a body");
    return std::move(request);
  }
  if (!input.content_type) return fail(Code::invalid, request.name + " takes no body");
  request.content_type =
      input.content_type->contains('*') ? "application/json" : *input.content_type;
  if (input.content_type->contains("json")) {
    if (const auto parsed = wire::json_from_text<nlohmann::json>(body); !parsed) {
      return fail(Code::invalid, fmt::format("the body for {} is not JSON: {}", request.name,
                                             parsed.error().detail));
    }
  }
  request.body = std::move(body);
  return std::move(request);
}

Result<Resolved> resolve_awaited(const Services& services, std::string_view path,
                                 std::string_view default_key) {
  TRY(resolved, resolve_path(services, path, default_key));
  if (resolved.request.awaited) return std::move(resolved);
  return fail(Code::invalid, "the test waits for this handler's result; leave out /send");
}

Result<void> check_allowed_name(const Services& services, std::string_view name) {
  const std::size_t slash = name.find('/');
  TRY(service, service_named(services, name.substr(0, slash)));
  if (slash != std::string_view::npos) TRY_VOID(handler_named(*service, name.substr(slash + 1)));
  return {};
}

// Keys are not known beforehand, so only the service and the handler are checked.
Result<void> check_pattern(const Services& services, std::string pattern) {
  const std::string given = printable(pattern, 100);
  if (const std::size_t first = pattern.find('/'); first != std::string::npos) {
    pattern.erase(first, pattern.rfind('/') - first);
  }
  for (const wire::Service& service : services.declared) {
    for (const wire::Handler& handler : service.handlers) {
      wire::Target target;
      target.service = service.name;
      target.handler = handler.name;
      if (matches(pattern, target)) return {};
    }
  }
  return fail(Code::invalid,
              fmt::format("'{}' matches no handler of {}", given, names_of(services.declared)));
}

}  // namespace

bool matches(const std::string& pattern, const wire::Target& target) {
  const auto fits = [&](const std::string& name) {
    return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  };
  return fits(target.service) || fits(target.service + "/" + target.handler) ||
         fits(target.service + "." + target.handler) ||
         fits(target.service + "/" + target.key + "/" + target.handler);
}

Result<AdminRequest> AdminRequest::from_text(std::string_view text) {
  std::string_view rest = trimmed(text);
  std::string method(take_word(rest));
  for (char& letter : method)
    letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  const std::string target(take_word(rest));
  const bool changes =
      method == "PUT" || method == "POST" || method == "PATCH" || method == "DELETE";
  if (!changes || target.empty() || target.contains("://")) {
    return fail(Code::invalid,
                fmt::format("invalid --admin '{}'; give a method, a path and a body, as in: "
                            R"(PUT /limits/services/Report {{"concurrency": 2}})",
                            printable(text, 100)));
  }
  return AdminRequest{.method = method,
                      .target = target.starts_with('/') ? target : "/" + target,
                      .body = std::string(rest)};
}

Result<std::vector<Call>> parse_calls(std::string_view name, std::string_view text) {
  const Result<std::string> decoded = text_of_file(std::string(text));
  if (!decoded) return fail(Code::invalid, std::string(name) + ": " + decoded.error().detail);
  text = *decoded;
  std::vector<Call> calls;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.starts_with('#')) continue;
    auto call = parse_call(line);
    if (!call)
      return fail(Code::invalid, fmt::format("{}:{}: {}", name, number, call.error().detail));
    calls.push_back(std::move(*call));
    if (calls.size() > calls_max) {
      return fail(Code::invalid, fmt::format("{} has more than {} calls", name, calls_max));
    }
  }
  if (std::ranges::all_of(calls, &std::string::empty, &Call::path)) {
    return fail(Code::invalid, fmt::format("{} has no calls; write one on each line, as in: "
                                           "Account/alice/deposit 10",
                                           name));
  }
  return calls;
}

Result<Request> request_for_call(const Services& services, const Call& call, std::uint32_t client) {
  TRY(resolved, resolve_path(services, with_client(call.path, client), ""));
  return with_body(std::move(resolved), with_client(call.body, client));
}

Result<Request> request_for_client(const Services& services, const Workload& workload,
                                   std::uint32_t client) {
  TRY(resolved,
      resolve_awaited(services, with_client(workload.client, client), std::to_string(client)));
  const bool takes_input = resolved.handler->input.content_type.has_value();
  return with_body(std::move(resolved),
                   takes_input ? fmt::format(R"({{"client":{}}})", client) : std::string());
}

Result<Request> request_for_handler(const Services& services, const Workload& workload,
                                    const std::string& path) {
  TRY(resolved, resolve_awaited(services, path, ""));
  const bool needs_input = resolved.handler->input.required;
  return with_body(std::move(resolved), needs_input
                                            ? fmt::format(R"({{"clients":{}}})", workload.clients)
                                            : std::string());
}

Result<void> check_workload(const Services& services, const Workload& workload) {
  const auto option = [](std::string_view name, const auto& result) -> Result<void> {
    if (result) return {};
    return fail(Code::invalid, fmt::format("{}: {}", name, result.error().detail));
  };
  if (!workload.setup.empty()) {
    TRY_VOID(option("--setup", request_for_handler(services, workload, workload.setup)));
  }
  if (!workload.client.empty()) {
    TRY_VOID(option("--client", request_for_client(services, workload, 0)));
  }
  if (!workload.check.empty()) {
    TRY_VOID(option("--check", request_for_handler(services, workload, workload.check)));
  }
  for (const Call& call : workload.calls) {
    if (!call.path.empty()) TRY_VOID(option("--calls", request_for_call(services, call, 0)));
  }
  for (const std::string& pattern : workload.cancel) {
    TRY_VOID(option("--cancel", check_pattern(services, pattern)));
  }
  for (const std::string& name : workload.allow_unfinished) {
    TRY_VOID(option("--allow-unfinished", check_allowed_name(services, name)));
  }
  return {};
}

}  // namespace perdure::sim::service_test
