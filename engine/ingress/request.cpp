#include "engine/ingress/request.h"

#include <algorithm>
#include <utility>

#include "engine/base/match.h"
#include "engine/ingress/query_check.h"
#include "engine/ingress/reads.h"
#include "engine/ingress/request_common.h"
#include "engine/io/admission.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/telemetry/telemetry.h"
#include "engine/wire/command.h"
#include "engine/wire/id_text.h"
#include "engine/wire/json.h"
#include "engine/wire/new_invocation.h"

namespace perdure::ingress {
namespace {

Distance near_enough(const Options& options, const Partitions& partitions, std::size_t requests) {
  if (requests < options.leave_shard_from || partitions.are_others_as_busy())
    return Distance::shard;
  return requests < options.leave_node_from ? Distance::node : Distance::beyond;
}

// The name of a request's span, unless the request starts an invocation.
std::string_view operation_of(const Route& route) {
  if (std::holds_alternative<route::Awakeable>(route)) return "awakeable";
  const auto* by_id = std::get_if<route::Retrieve>(&route);
  const auto* by_body = std::get_if<route::RetrieveByBody>(&route);
  if (!by_id && !by_body) return "";
  switch (by_id ? by_id->ask : by_body->ask) {
    case Ask::attach: return "attach";
    case Ask::output: return "output";
    case Ask::lookup: return "lookup";
    case Ask::status: return "status";
  }
  UNREACHABLE();
}

Reply too_many_requests(const std::string& busiest_service) {
  return refused({.status = 429,
                  .message = "too many requests are being served, retry later" +
                             (busiest_service.empty() ? "" : backlog_of(busiest_service))});
}

std::string_view counter_of(int status) {
  if (status >= 500) return "ingress.answers.5xx";
  return status >= 400 ? "ingress.answers.4xx" : "ingress.answers.2xx";
}

}  // namespace

class Ingress::CountedForService {
 public:
  CountedForService(Counts& counts, const io::Request& request, const wire::Schema& schema)
      : counts_(counts) {
    const RequestTarget target = split_target(request.target);
    const Route route = route_of(request.method, target.path, schema);
    const auto* call = std::get_if<route::Call>(&route);
    entry_ = counts.try_emplace(call != nullptr ? call->service->name : "").first;
    ++entry_->second;
  }
  ~CountedForService() {
    if (--entry_->second == 0) counts_.erase(entry_);
  }
  CountedForService(const CountedForService&) = delete;
  CountedForService& operator=(const CountedForService&) = delete;

  std::size_t requests() const { return entry_->second; }  // of its service

 private:
  Counts& counts_;
  Counts::iterator entry_;
};

Ingress::Counts::const_iterator Ingress::busiest() const {
  const auto found = std::ranges::max_element(by_service_, {}, &Counts::value_type::second);
  const bool is_busy = found != by_service_.end() && 4 * found->second >= options_.requests_max;
  return is_busy ? found : by_service_.end();
}

std::pair<std::string, std::size_t> Ingress::busiest_service() const {
  const auto found = busiest();
  if (found == by_service_.end()) return {};
  return *found;
}

// The clients of a service that is down may wait for hours. Other services then get a little more.
bool Ingress::is_spared(const CountedForService& request) const {
  return requests_ <= options_.requests_max + (options_.requests_max / 4) &&
         request.requests() <= options_.requests_max / 8 && busiest() != by_service_.end();
}

void Ingress::serve(io::Exchange& exchange) {
  IMPLIES(requests_ == 0, bodies_bytes_ == 0);
  const io::Counted counted(requests_.value());
  const Instant begun = needs_.clock.steady();
  if (io::announces_more_than(options_.body_bytes_max, exchange.request())) {
    Reply reply = too_large();
    // Restate adds no CORS headers here. A page needs them, and its preflight requests have no
    // body.
    const io::Request& refused = exchange.request();
    if (refused.method != "OPTIONS" && io::find_header(refused.headers, "origin") != nullptr)
      add_cors(refused, reply.response);
    return exchange.respond(std::move(reply.response), std::move(reply.body));
  }
  std::optional<CountedForService> for_service;
  if (requests_ > options_.requests_max / 2)
    for_service.emplace(by_service_, exchange.request(), needs_.schemas.current());
  const bool overloaded = requests_ > options_.requests_max && !is_spared(for_service.value());
  if (overloaded) needs_.trace.count("ingress.requests.shed");
  std::optional<Reply> reply = overloaded
                                   ? too_many_requests(busiest_service().first)
                                   : Request(needs_, options_, exchange, bodies_bytes_.value(),
                                             near_enough(options_, needs_.partitions, requests_))
                                         .run();
  if (!reply) return;
  add_cors(exchange.request(), reply->response);
  needs_.trace.count(counter_of(reply->response.status));
  needs_.trace.took("ingress.answer", needs_.clock.steady() - begun);
  exchange.respond(std::move(reply->response), std::move(reply->body));
}

Request::Request(const Needs& needs, const Options& options, io::Exchange& exchange,
                 std::size_t& bodies_bytes, Distance near_enough)
    : needs_(needs),
      options_(options),
      exchange_(exchange),
      request_(exchange.request()),
      target_(split_target(request_.target)),
      bodies_bytes_(bodies_bytes),
      near_enough_(near_enough) {}

std::optional<Reply> Request::run() {
  if (request_.method == "OPTIONS") return preflight(request_);
  const Route route = route_of(request_.method, target_.path, needs_.schemas.current(), caller());
  if (!std::holds_alternative<route::Health>(route)) span_.begin(operation_of(route));
  MaybeReply reply = match(
      route, [&](const Refusal& refusal) -> MaybeReply { return refused(refusal); },
      [&](const route::Health&) -> MaybeReply {
        return health(needs_.schemas.current(), caller());
      },
      [&](const route::Call& found) -> MaybeReply { return call(found); },
      [&](const route::Retrieve& found) -> MaybeReply { return retrieve(found.id, found.ask); },
      [&](const route::RetrieveByBody& found) -> MaybeReply { return retrieve_by_body(found.ask); },
      [&](const route::Awakeable& found) -> MaybeReply { return awakeable(found); });
  span_.end(reply ? std::optional(reply->response.status) : std::nullopt);
  return reply;
}

// --- a call, or a send -----------------------------------------------------------------

std::optional<Reply> Request::call(const route::Call& found) {
  if (const auto refusal = check_head(found)) return refused(*refusal);
  if (is_memory_short()) return shed_for_memory();
  auto read = read_body(options_.body_bytes_max);
  if (auto* instead = std::get_if<MaybeReply>(&read)) return std::move(*instead);
  std::string& body = std::get<Body>(read).bytes;

  // We may have parked: look again.
  const Route again = route_of(request_.method, target_.path, needs_.schemas.current(), caller());
  if (const auto* refusal = std::get_if<Refusal>(&again)) return refused(*refusal);
  const auto* still = std::get_if<route::Call>(&again);
  CHECK(still);
  auto checked = invocation(*still, std::move(body));
  if (const auto* refusal = std::get_if<Refusal>(&checked)) return refused(*refusal);
  const telemetry::HandlerSeries* const metrics =
      needs_.telemetry
          ? &needs_.telemetry->handlers().of(still->service->name, still->handler->name)
          : nullptr;
  MaybeReply reply = invoke(std::get<Invocation>(checked));
  if (reply && metrics) metrics->ingress_call(reply->response.status);
  return reply;
}

std::optional<Reply> Request::invoke(Invocation& invocation) {
  if (invocation.read) {
    auto read = needs_.reads->read(std::get<wire::Invoke>(invocation.read->commands[0].body),
                                   invocation.read_mode);
    if (!read) return std::nullopt;
    if (auto& served = *read) {
      Reply reply = answered(invocation.id, std::move(served->answer), invocation.form);
      reply.response.headers.push_back(
          {.name = "x-perdure-read-from", .value = "N" + std::to_string(served->node.raw())});
      return reply;
    }
    prepare_submission(invocation, *std::exchange(invocation.read, std::nullopt));
  }

  Result<Admitted> admitted = invocation.fleeting
                                  ? submit_once(invocation.submission, std::move(invocation.record))
                                  : submit(invocation.submission, std::move(invocation.record));
  if (admitted && admitted->refused_at) {  // The partition's clock is, or was, far ahead of ours.
    auto record = wire::decode<wire::Record>(invocation.submission.record).value();
    std::get<wire::Invoke>(record.commands[0].body).submitted_at = {};
    admitted = submit_once(invocation.submission, std::move(record));
  }
  if (!admitted && admitted.error().code == Code::cancelled) return std::nullopt;
  if (!admitted && is_overload(admitted.error())) return shed(admitted.error().detail);
  if (!admitted) return unavailable(admitted.error());
  std::string().swap(invocation.submission.record);  // as large as the body; we may wait for days
  body_is_gone();
  if (invocation.send) {
    return sent({.id = invocation.id,
                 .fresh = admitted->fresh,
                 .due = admitted->fresh ? invocation.due : admitted->due});
  }
  return result(invocation, std::move(*admitted));
}

std::optional<Reply> Request::result(const Invocation& invocation, Admitted admitted) {
  if (invocation.once && !admitted.fresh) {
    return failed(invocation.id, 409, "the workflow method was already invoked");
  }
  if (!admitted.answer) {
    Result<Answer> answer = await(invocation.id);
    if (!answer && answer.error().code == Code::cancelled) return std::nullopt;
    if (!answer) {
      return unavailable(
          {answer.error().code, "the invocation ended, but its result was not kept"});
    }
    admitted.answer = std::move(*answer);
  }
  if (admitted.fresh) admitted.answer->expires.reset();
  return answered(invocation.id, std::move(*admitted.answer), invocation.form);
}

// Any name is as good as another to a plain call, but not any partition: each shard on the way
// costs a message and a wake-up.  Sends are spread, as they leave work behind.
Chance Request::draw_name(const route::Call& found) const {
  constexpr int names_max = 8;
  io::Random& random = needs_.random;
  Chance chance{.at = needs_.clock.wall(),
                .high = random.draw("ingress.name"),
                .low = random.draw("ingress.name")};
  if (near_enough_ == Distance::beyond || found.send || found.scope ||
      found.service->type != wire::ServiceType::service ||
      io::find_header(request_.headers, idempotency_key_header)) {
    return chance;
  }
  Chance nearest = chance;
  Distance least = Distance::beyond;
  for (int names = 0; names < names_max && least > near_enough_; ++names, ++chance.low) {
    const Distance distance = needs_.partitions.distance(
        drawn_partition_key(*found.service, chance, needs_.schemas.current().has_older_ids));
    if (distance >= least) continue;
    least = distance;
    nearest = chance;
  }
  return nearest;
}

// What we say of it ourselves.
void Request::complete(wire::Invoke& invoke, const route::Call& found, Name name) const {
  const wire::Service& service = *found.service;
  const wire::Handler& handler = *found.handler;
  invoke.id = name.id;
  invoke.retention = wire::retention_of(service, handler, options_.handler_defaults,
                                        name.idempotency_key.has_value());
  invoke.idempotency_key = std::move(name.idempotency_key);
  invoke.random_seed = needs_.random.draw("ingress.seed");
}

std::variant<Refusal, Request::Invocation> Request::invocation(const route::Call& found,
                                                               std::string input) {
  auto said = checked(found, std::move(input));
  if (const auto* refusal = std::get_if<Refusal>(&said)) return *refusal;
  wire::Invoke& invoke = std::get<wire::Invoke>(said);

  const wire::Handler& handler = *found.handler;
  std::optional<std::string> idempotency_key;
  if (const std::string* given = io::find_header(request_.headers, idempotency_key_header))
    idempotency_key = header_text(*given);
  Name name = name_invocation(*found.service, handler, found.key,
                              idempotency_key ? &*idempotency_key : nullptr, draw_name(found),
                              invoke.target.scope, needs_.schemas.current().has_older_ids);
  const bool once = handler.type == wire::HandlerType::workflow;
  Invocation invocation{.id = name.id,
                        .form = {.content_type = handler.output.content_type,
                                 .set_if_empty = handler.output.set_content_type_if_empty},
                        .due = invoke.due,
                        .send = found.send,
                        .once = once};
  complete(invoke, found, std::move(name));
  span_.starts(invoke);
  // A send and an idempotency key both ask for an invocation that is recorded. So does a scope,
  // because only the leader applies its limits.
  if (needs_.reads != nullptr && !found.send && !idempotency_key && !found.scope) {
    invocation.read_mode = wire::read_mode_of(*found.service, handler);
  }
  const bool tries_follower = invocation.read_mode != wire::ReadMode::leader;
  invocation.submission = {.partition_key = invocation.id.partition_key,
                           .wait = invocation.send ? Wait::applied
                                   : once          ? Wait::answered_if_fresh
                                                   : Wait::answered,
                           .invocation = invocation.id,
                           .unseen = !idempotency_key && !once && !tries_follower};
  wire::Record record;
  record.commands.resize(1);
  record.commands[0].body = std::move(invoke);
  if (tries_follower) {
    invocation.read = std::move(record);
  } else {
    prepare_submission(invocation, std::move(record));
  }
  return invocation;
}

void Request::prepare_submission(Invocation& invocation, wire::Record record) const {
  // Its name is enough as long as it is kept; twice, as clocks differ.
  const auto while_we_try =
      std::chrono::ceil<std::chrono::milliseconds>(2 * options_.give_up_after);
  wire::Invoke& invoke = std::get<wire::Invoke>(record.commands[0].body);
  invocation.fleeting = invoke.retention.completion < while_we_try;
  if (!invocation.fleeting) invoke.submitted_at = needs_.clock.wall();
  invocation.record = std::move(record);
}

// --- awakeables ----------------------------------------------------------------------------

std::optional<Reply> Request::awakeable(const route::Awakeable& found) {
  const auto id = wire::awakeable_id_from_client(found.id);
  if (!id) {
    return refused(bad("bad awakeable id '" + std::string(found.id) + "': " + id.error().detail));
  }
  auto read = read_body(options_.body_bytes_max);
  if (auto* instead = std::get_if<MaybeReply>(&read)) return std::move(*instead);
  std::string& body = std::get<Body>(read).bytes;
  if (target_.query) {
    const std::string wrong = wrong_awakeable_query(*target_.query, !body.empty());
    if (!wrong.empty()) return refused(bad(wrong));
  }
  // Numbers below are signals of the system's own, and prom_1… counts entries of a journal
  // format that never was in our log: nobody waits for either here, as for any unknown id.
  if (id->signal < wire::first_awakeable_signal || found.id.starts_with("prom_")) return accepted();
  if (auto instead = unless_permitted(id->invocation, unknown_invocation())) return *instead;

  wire::Signal signal{.id = id->invocation, .signal = id->signal};
  if (found.resolve) {
    signal.result = wire::Value{.content = std::move(body)};
  } else {
    signal.result = wire::Failure{.code = 500, .message = wire::utf8_text(std::move(body))};
  }
  wire::Record record;
  record.commands.resize(1);
  record.commands[0].body = std::move(signal);
  const Result<Admitted> admitted =
      submit_once({.partition_key = id->invocation.partition_key, .record = {}}, std::move(record));
  if (!admitted && admitted.error().code == Code::cancelled) return std::nullopt;
  if (!admitted) return unavailable(admitted.error());
  return accepted();
}

Instant Request::now() const { return needs_.fibers.now(); }

}  // namespace perdure::ingress
