// `perdure call`
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "engine/io/media_type.h"
#include "engine/s3/signature.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"
#include "net/client/commands.h"
#include "net/client/terminal.h"
#include "net/client/text.h"

namespace perdure::net::client {
namespace {

// The key is all that stands between the first slash and the last, so it needs no escapes.
Result<std::string> path_of_target(std::string_view target) {
  const std::string typed = "the target '" + one_line(target) + "' ";
  if (target.starts_with("http://") || target.starts_with("https://"))
    return fail(Code::invalid, typed + "is a URL; give the server as --ingress");
  if (target.starts_with('/')) target.remove_prefix(1);
  if (target.ends_with('/')) target.remove_suffix(1);
  const std::size_t first = target.find('/'), last = target.rfind('/');
  if (first == 0 || first == std::string_view::npos || last + 1 == target.size())
    return fail(Code::invalid, typed + "must be SERVICE/HANDLER or OBJECT/KEY/HANDLER");
  if (last == first + 1) return fail(Code::invalid, typed + "has an empty key");
  const std::string_view handler = target.substr(last + 1);
  if (handler.contains('?'))
    return fail(Code::invalid, typed + "has a query; use flags such as --delay instead");
  std::string path = "/" + s3::uri_encode(target.substr(0, first));
  if (first != last) path += "/" + s3::uri_encode(target.substr(first + 1, last - first - 1));
  return path + "/" + s3::uri_encode(handler);
}

Result<std::string> path_of_call(const Call& call) {
  TRY(target, path_of_target(call.target));
  std::string path = call.scope ? "/restate/scope/" + s3::uri_encode(*call.scope) : "/restate";
  path += (call.sends || call.delay ? "/send" : "/call") + target;
  if (!call.delay) return path;
  const auto delay = wire::duration_value(*call.delay);
  if (!delay) return fail(Code::invalid, "--delay: " + delay.error().detail);
  return path + "?delay=" + std::to_string(delay->count()) + "ms";
}

Result<io::Headers> headers_of_call(const Call& call) {
  std::vector<std::string> arguments = call.headers;
  if (call.idempotency_key) arguments.push_back("idempotency-key: " + *call.idempotency_key);
  TRY(headers, header_arguments(arguments));
  for (const char* const name : {"host", "content-length", "transfer-encoding", "connection"}) {
    if (io::find_header(headers, name) != nullptr)
      return fail(Code::invalid, std::string("--header cannot set '") + name + "'");
  }
  for (const std::string& label : call.labels) {
    const std::size_t sign = label.find('=');
    if (sign == std::string::npos)
      return fail(Code::invalid, "--label '" + one_line(label) + "' is not NAME=VALUE");
    headers.push_back({"x-perdure-label", s3::uri_encode(label.substr(0, sign)) + "=" +
                                              s3::uri_encode(label.substr(sign + 1))});
  }
  return std::move(headers);
}

// Without a content type in `headers`, the body must be JSON, and gets that type.
Result<std::string> body_of_call(const Call& call, io::Headers& headers) {
  if (!call.body) return std::string();
  if (io::find_header(headers, "content-type") != nullptr) return argument_bytes(*call.body);
  TRY(body, argument_text(*call.body));
  headers.push_back({"content-type", "application/json"});
  if (nlohmann::json::accept(body)) return std::move(body);
  const auto parsed = wire::json_from_text<nlohmann::json>(body);
  return fail(Code::invalid,
              "the body is not JSON" + (parsed ? "" : ": " + one_line(parsed.error().detail, 200)) +
                  R"(; write a string as '"text"' and a file as @FILE, or add -H 'content-type: )"
                  R"(TYPE')");
}

// Bytes that are not JSON reach a file or a pipe unchanged.
void print_result(const Answer& answer) {
  const std::string* const type = io::find_header(answer.headers, "content-type");
  const bool is_json = type != nullptr ? io::media_type_of(*type).ends_with("json")
                                       : nlohmann::json::accept(answer.body);
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  print(is_terminal ? printable_lines(answer.body) : answer.body);
  if ((is_json || is_terminal) && !answer.body.empty() && !answer.body.ends_with('\n')) print("\n");
}

void print_receipt(const Answer& answer) {
  const auto receipt = wire::json_from_text<nlohmann::json>(answer.body);
  if (!receipt || !receipt->contains("invocationId")) return print_result(answer);
  print(one_line(member_text(*receipt, "invocationId")) + "\n");
  if (member_text(*receipt, "status") == "PreviouslyAccepted")
    print_note("This invocation already existed, so nothing new was started.");
}

}  // namespace

Result<void> run(const ApiClient& ingress, const Call& call, Output output) {
  TRY(path, path_of_call(call));
  TRY(headers, headers_of_call(call));
  TRY(body, body_of_call(call, headers));
  auto answer = ingress.send({.method = "POST", .target = path, .headers = headers}, body);
  if (!answer && answer.error().code == Code::timed_out)
    answer.error().detail +=
        "; if the invocation has started, it continues, and 'perdure invocations list' shows it";
  if (!answer) return std::unexpected(answer.error());
  const bool succeeded = answer->status / 100 == 2;
  if (output == Output::json || (succeeded && !call.sends && !call.delay)) {
    print_result(*answer);
  } else if (succeeded) {
    print_receipt(*answer);
  }
  if (succeeded) return {};
  Error error = ingress.refusal(*answer).error();
  if (const std::string* const id = io::find_header(answer->headers, "x-restate-id")) {
    error.detail.insert(0, one_line(*id) + " failed: ");
  } else if (call.target.ends_with("/send")) {
    error.detail += "; to start a call without waiting, use --send";
  } else if (error.detail.starts_with("bad path")) {
    error.detail = "the target '" + one_line(call.target) +
                   "' does not fit its service: an object or a workflow needs NAME/KEY/HANDLER, "
                   "and any other service NAME/HANDLER";
  }
  return std::unexpected(std::move(error));
}

}  // namespace perdure::net::client
