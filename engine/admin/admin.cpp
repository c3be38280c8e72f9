#include "engine/admin/admin.h"

#include "engine/admin/authorization.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/admin/unexpanded_variables.h"
#include "engine/admin/unread_fields.h"
#include "engine/base/match.h"
#include "engine/io/admission.h"
#include "engine/io/fibers.h"
#include "engine/io/media_type.h"
#include "engine/io/trace.h"

namespace perdure::admin {
namespace {

Reply too_large() { return plain(413, "length limit exceeded"); }

// Reads the body into `call`; the reply to give instead, when there is one to give.
Result<MaybeReply> read_body(io::Exchange& exchange, Call& call) {
  for (;;) {
    const Instant deadline = call.needs.fibers.now() + call.options.body_silence_max;
    TRY(piece, exchange.read(deadline));
    if (piece.empty()) return MaybeReply();
    if (io::has_encoded_body(call.request))
      return MaybeReply(refused(415, std::string(io::encoded_body_refusal)));
    if (call.body.size() + piece.size() > call.options.body_bytes_max)
      return MaybeReply(too_large());
    call.body += piece;
  }
}

MaybeReply answer(io::Exchange& exchange, const Needs& needs, const Options& options, Found found,
                  std::string_view query) {
  Call call{.needs = needs,
            .options = options,
            .request = exchange.request(),
            .parameters = std::move(found.parameters),
            .query = std::string(query),
            .api_version = found.api_version};
  const Result<MaybeReply> instead = read_body(exchange, call);
  if (!instead) return std::nullopt;
  if (*instead) return **instead;
  if (call.request.permissions != nullptr) {
    const std::optional<Rule> rule = rule_of(*found.row);
    if (!rule)
      return refused(403,
                     "this route declares no permissions, so only the role 'admin' may use it");
    if (const auto allowed = authorize(call, *rule); !allowed) return refused(allowed.error());
  }
  const auto unread = unread_fields(call, *found.row);
  if (!unread) return unread.error();
  std::string warning;
  if (found.row->method != "GET" && found.row->function != run_query) {
    warning = unexpanded_variable_warning(call.request.target);
    if (warning.empty()) warning = unexpanded_variable_warning(call.body);
  }
  MaybeReply reply = found.row->function(call);
  if (reply) report_unread_fields(*unread, warning, found.row->contract, *reply);
  return reply;
}

}  // namespace

Instant Call::deadline() const { return needs.fibers.now() + options.give_up_after; }

void Admin::serve(io::Exchange& exchange) {
  const io::Counted counted(requests_.value());
  const io::Request& request = exchange.request();
  const std::string_view target = request.target;
  const std::size_t mark = std::min(target.find('?'), target.size());
  const std::string_view query = target.substr(std::min(mark + 1, target.size()));

  MaybeReply reply;
  if (io::announces_more_than(options_.body_bytes_max, request)) {
    reply = too_large();
  } else if (requests_ > options_.requests_max) {
    needs_.trace.count("admin.requests.shed");
    reply = refused(429, "too many requests are being served, retry later");
  } else {
    reply = match(
        match_route(request.method, target.substr(0, mark)),
        [&](Found found) -> MaybeReply {
          return answer(exchange, needs_, options_, std::move(found), query);
        },
        [](NotFound) -> MaybeReply { return empty(404); },
        [](NotOffered not_here) -> MaybeReply {
          return refused(501, "This server does not have " + std::string(not_here.what) + ".");
        },
        [](WrongMethod wrong) -> MaybeReply {
          Reply not_allowed = empty(405);
          not_allowed.response.headers.push_back({.name = "allow", .value = wrong.allow});
          return not_allowed;
        },
        [](WrongVersion wrong) -> MaybeReply { return plain(400, wrong.message); });
  }
  if (!reply) return;
  if (request.method == "HEAD") reply->body.clear();
  exchange.respond(std::move(reply->response), std::move(reply->body));
}

}  // namespace perdure::admin
