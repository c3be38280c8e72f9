#include "engine/ingress/request.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/growth.h"
#include "engine/base/match.h"
#include "engine/ingress/input_rules.h"
#include "engine/ingress/reads.h"
#include "engine/ingress/target_body.h"
#include "engine/io/admission.h"
#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "engine/io/memory.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/telemetry/telemetry.h"
#include "engine/wire/command.h"
#include "engine/wire/id_text.h"
#include "engine/wire/json.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/time_text.h"

namespace perdure::ingress {
namespace {

constexpr std::string_view idempotency_key_header = "idempotency-key";
constexpr std::size_t small_body_bytes = 64 << 10;
// A large body is copied so many times on its way to the handler and back.
constexpr std::uint64_t body_copies = 8;
constexpr std::size_t unreserved_body_bytes = 2 << 10;  // The limit on requests covers these.
constexpr const char* memory_is_short = "the server is short of memory, retry later";
constexpr std::size_t target_bytes_max = 1 << 20;  // JSON that we read takes many times its size

Refusal bad(std::string message) { return {.status = 400, .message = std::move(message)}; }

// Not told to the handler: they concern only this hop, or us.
bool is_ours(std::string_view name) {
  return name == "connection" || name == "host" || name == idempotency_key_header ||
         name == "idempotency-expires";
}

bool is_visible_ascii(std::string_view value) {
  return std::ranges::all_of(value, [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); });
}
Refusal bad_header(std::string_view name) {
  return bad("bad header " + std::string(name) + ": its value is not visible ASCII");
}

// The first value of each name, after the path; an error names what cannot be forwarded.
std::variant<Refusal, std::vector<wire::KeyValue>> forwarded(const io::Headers& headers,
                                                             std::string ingress_path) {
  std::vector<wire::KeyValue> out;
  out.reserve(headers.size() + 1);
  out.push_back({.key = "x-restate-ingress-path", .value = std::move(ingress_path)});
  constexpr std::size_t few = 64;  // beyond, looking through the list would take too long
  std::set<std::string_view> seen;
  for (const io::Header& header : headers) {
    if (is_ours(header.name)) continue;
    if (headers.size() > few) {
      if (!seen.insert(header.name).second) continue;
    } else if (std::ranges::find(out, header.name, &wire::KeyValue::key) != out.end()) {
      continue;
    }
    if (!is_visible_ascii(header.value)) return bad_header(header.name);
    out.push_back({.key = header.name, .value = header.value});
  }
  return out;
}

// Clients may send any bytes here, and handlers' SDKs cannot read a message with a text that is no
// UTF-8.
std::string ingress_path(const RequestTarget& target) {
  std::string path(target.path);
  if (target.query) path.append("?").append(*target.query);
  return wire::utf8_text(std::move(path));
}

bool is_worth_retrying(Code code) {
  return code == Code::retry_later || code == Code::retry_elsewhere || code == Code::fenced ||
         code == Code::full || code == Code::timed_out || code == Code::failed;
}
// After these nothing of the submission can be in the log.
bool is_surely_refused(Code code) {
  return code == Code::retry_later || code == Code::retry_elsewhere || code == Code::full;
}

// A body that has just begun is refused at half the limit, and one that is complete at all of it.
// With one limit for all, many large bodies would displace each other and none would be finished.
std::size_t bodies_limit(const Options& options, std::size_t arrived, std::size_t announced) {
  if (arrived >= announced) return options.bodies_bytes_max;
  const std::size_t half = options.bodies_bytes_max / 2;
  return half + half * arrived / announced;
}

bool is_overload(const Error& error) { return error.detail == overloaded().detail; }

std::unexpected<Error> unknown_outcome() {
  return fail(Code::retry_later,
              "the partition is not available: the request may have been accepted, retry it only "
              "if it is idempotent");
}

Reply unavailable(const Error& error) { return refused({.status = 503, .message = error.detail}); }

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

std::string_view counter_of(int status) {
  if (status >= 500) return "ingress.answers.5xx";
  return status >= 400 ? "ingress.answers.4xx" : "ingress.answers.2xx";
}

}  // namespace

void Ingress::serve(io::Exchange& exchange) {
  IMPLIES(requests_ == 0, bodies_bytes_ == 0);
  const io::Counted counted(requests_);
  const Instant begun = needs_.clock.steady();
  if (io::announces_more_than(options_.body_bytes_max, exchange.request())) {
    Reply reply = too_large();
    return exchange.respond(std::move(reply.response), std::move(reply.body));
  }
  const bool overloaded = requests_ > options_.requests_max;
  if (overloaded) needs_.trace.count("ingress.requests.shed");
  std::optional<Reply> reply =
      overloaded
          ? refused({.status = 429, .message = "too many requests are being served, retry later"})
          : Request(needs_, options_, exchange, bodies_bytes_,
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
  const Route route = route_of(request_.method, target_.path, needs_.schemas.current());
  if (!std::holds_alternative<route::Health>(route)) span_.begin(operation_of(route));
  MaybeReply reply = match(
      route, [&](const Refusal& refusal) -> MaybeReply { return refused(refusal); },
      [&](const route::Health&) -> MaybeReply { return health(needs_.schemas.current()); },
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
  if (is_memory_short()) return shed(memory_is_short);
  auto read = read_body(options_.body_bytes_max);
  if (auto* instead = std::get_if<MaybeReply>(&read)) return std::move(*instead);
  std::string& body = std::get<Body>(read).bytes;

  // We may have parked: look again.
  const Route again = route_of(request_.method, target_.path, needs_.schemas.current());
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
  if (!admitted && admitted.error().code == Code::cancelled) return std::nullopt;
  if (!admitted && is_overload(admitted.error())) return shed(admitted.error().detail);
  if (!admitted) return unavailable(admitted.error());
  std::string().swap(invocation.submission.record);  // as large as the body; we may wait for days
  body_is_gone();
  if (invocation.send) {
    // When the one that was there already is due, we do not know.
    return sent({.id = invocation.id,
                 .fresh = admitted->fresh,
                 .due = admitted->fresh ? invocation.due : std::nullopt});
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

// What can be refused before the body is read.
std::optional<Refusal> Request::check_head(const route::Call& found) const {
  const std::string* key = io::find_header(request_.headers, idempotency_key_header);
  if (key && !is_visible_ascii(*key)) return bad_header(idempotency_key_header);
  if (key && found.handler->type == wire::HandlerType::workflow) {
    return bad(
        "cannot use the idempotency key with workflow handlers. The handler invocation will "
        "already be idempotent by the workflow key itself.");
  }
  if (found.scope) {
    const std::string wrong = wrong_scope(*found.scope);
    return bad(wrong.empty() ? "scoped invocations require vqueues to be enabled"
                             : "bad scope value: " + wrong);
  }
  if (request_.method != "GET" && request_.method != "POST") {
    return Refusal{.status = 405, .message = "method not allowed"};
  }
  return std::nullopt;
}

std::optional<Refusal> Request::check_body(const route::Call& found,
                                           const std::string& body) const {
  const std::string* content_type = io::find_header(request_.headers, "content-type");
  if (content_type && !is_visible_ascii(*content_type)) return bad_header("content-type");
  const auto wrong = wrong_input(
      found.handler->input,
      content_type ? std::optional<std::string_view>(*content_type) : std::nullopt, body.empty());
  if (wrong) return bad("input validation error: " + *wrong);
  return std::nullopt;
}

std::optional<Refusal> Request::check_limit_key() const {
  const std::string* header = io::find_header(request_.headers, "x-restate-limit-key");
  std::optional<std::string> key;
  if (header) {
    key = *header;
  } else if (target_.query) {
    key = query_parameter(*target_.query, "limit-key");
  }
  if (!key || key->empty()) return std::nullopt;
  if (const std::string wrong = wrong_limit_key(*key); !wrong.empty()) {
    return bad("invalid limit-key: " + wrong);
  }
  return bad("limit-key requires a scope to be set");
}

std::variant<Refusal, std::optional<WallTime>> Request::due() const {
  if (!target_.query) return std::nullopt;
  const auto text = query_parameter(*target_.query, "delay");
  if (!text) return std::nullopt;
  const auto delay = wire::duration_from_text(*text);
  if (!delay) {
    return bad("bad delay query parameter, must be a ISO8601 duration: " + delay.error().detail);
  }
  const WallTime due = needs_.clock.wall() + *delay;
  if (due > wire::instant_text_max) {
    return bad(
        "bad delay query parameter, must be a ISO8601 duration: it ends after the year 9999");
  }
  return due;
}

// Any name is as good as another to a plain call, but not any partition: each shard on the way
// costs a message and a wake-up.  Sends are spread, as they leave work behind.
Chance Request::draw_name(const route::Call& found) const {
  constexpr int names_max = 8;
  io::Random& random = needs_.random;
  Chance chance{.at = needs_.clock.wall(),
                .high = random.draw("ingress.name"),
                .low = random.draw("ingress.name")};
  if (near_enough_ == Distance::beyond || found.send ||
      found.service->type != wire::ServiceType::service ||
      io::find_header(request_.headers, idempotency_key_header)) {
    return chance;
  }
  Chance nearest = chance;
  Distance least = Distance::beyond;
  for (int names = 0; names < names_max && least > near_enough_; ++names, ++chance.low) {
    const Distance distance =
        needs_.partitions.distance(drawn_partition_key(*found.service, chance));
    if (distance >= least) continue;
    least = distance;
    nearest = chance;
  }
  return nearest;
}

// What the client says of the invocation, unless something is wrong with it.
std::variant<Refusal, wire::Invoke> Request::checked(const route::Call& found,
                                                     std::string input) const {
  if (const auto refusal = check_head(found)) return *refusal;
  if (const auto refusal = check_body(found, input)) return *refusal;
  auto headers = forwarded(request_.headers, ingress_path(target_));
  if (const auto* refusal = std::get_if<Refusal>(&headers)) return *refusal;
  const auto due_or_refusal = due();
  if (const auto* refusal = std::get_if<Refusal>(&due_or_refusal)) return *refusal;
  const auto& delayed_until = std::get<std::optional<WallTime>>(due_or_refusal);
  if (const auto refusal = check_limit_key()) return *refusal;
  if (delayed_until && !found.send) {
    return bad(
        "cannot use the delay query parameter with calls. The delay is supported only with sends");
  }
  return wire::Invoke{.headers = std::move(std::get<std::vector<wire::KeyValue>>(headers)),
                      .input = std::move(input),
                      .due = delayed_until};
}

// What we say of it ourselves.
void Request::complete(wire::Invoke& invoke, const route::Call& found, Name name) const {
  const wire::Service& service = *found.service;
  const wire::Handler& handler = *found.handler;
  invoke.id = name.id;
  invoke.target = wire::target_of(service, handler, found.key);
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
  const std::string* idempotency_key = io::find_header(request_.headers, idempotency_key_header);
  Name name =
      name_invocation(*found.service, handler, found.key, idempotency_key, draw_name(found));
  const bool once = handler.type == wire::HandlerType::workflow;
  Invocation invocation{.id = name.id,
                        .form = {.content_type = handler.output.content_type,
                                 .set_if_empty = handler.output.set_content_type_if_empty},
                        .due = invoke.due,
                        .send = found.send,
                        .once = once};
  complete(invoke, found, std::move(name));
  span_.starts(invoke);
  // A send and an idempotency key both ask for an invocation that is recorded.
  if (needs_.reads != nullptr && !found.send && !idempotency_key) {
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
  invocation.fleeting =
      std::get<wire::Invoke>(record.commands[0].body).retention.completion < while_we_try;
  invocation.record = std::move(record);
}

// --- attach, output, lookup --------------------------------------------------------------

std::optional<Reply> Request::retrieve(const wire::InvocationId& id, Ask ask) {
  if (is_memory_short()) return shed(memory_is_short);
  switch (ask) {
    case Ask::attach: return attach(id);
    case Ask::output: return output(id);
    case Ask::lookup: return looked_up(id);
    case Ask::status: return status(id);
  }
  UNREACHABLE();
}

std::optional<Reply> Request::attach(const wire::InvocationId& id) {
  Result<Answer> answer = await(id);
  if (!answer && answer.error().code == Code::cancelled) return std::nullopt;
  if (!answer && answer.error().code == Code::not_found) return failed(id, 404, "not found");
  if (!answer) return unavailable(answer.error());
  const OutputForm form = form_of(*answer);
  return answered(id, std::move(*answer), form);
}

template <class AskPartition>
std::optional<Reply> Request::look_up(AskPartition ask) {
  const Instant give_up = now() + options_.give_up_after;
  Duration span = options_.retry_pause;
  for (;;) {
    const Instant deadline = std::min(give_up, now() + options_.try_for);
    Result<Reply> answer = ask(deadline);
    if (answer) return std::move(*answer);
    switch (answer.error().code) {
      case Code::cancelled: return std::nullopt;
      case Code::not_found: return refused({.status = 404, .message = "invocation not found"});
      case Code::conflict:
        return refused(
            {.status = 470, .message = "the invocation exists but has not completed yet"});
      default: break;
    }
    if (!is_worth_retrying(answer.error().code) || now() + span >= give_up) {
      return unavailable(answer.error());
    }
    if (!pause(span)) return std::nullopt;
  }
}

std::optional<Reply> Request::output(const wire::InvocationId& id) {
  return look_up([&](Instant deadline) -> Result<Reply> {
    TRY(answer, needs_.partitions.output(id, deadline));
    const OutputForm form = form_of(answer);
    return answered(id, std::move(answer), form);
  });
}

std::optional<Reply> Request::status(const wire::InvocationId& id) {
  return look_up([&](Instant deadline) -> Result<Reply> {
    TRY(stage, needs_.partitions.stage(id, deadline));
    if (stage != Stage::completed) return status_reply(id, stage, nullptr);
    const Result<Answer> answer = needs_.partitions.output(id, deadline);
    if (answer) return status_reply(id, stage, std::get_if<wire::Failure>(&answer->outcome));
    if (answer.error().code != Code::conflict) return std::unexpected(answer.error());
    return fail(Code::retry_later, "the invocation was purged and started again");
  });
}

std::optional<Reply> Request::retrieve_by_body(Ask ask) {
  auto read = read_body(target_bytes_max);
  if (auto* instead = std::get_if<MaybeReply>(&read)) return std::move(*instead);
  const auto target =
      target_of_body(std::get<Body>(read).bytes,
                     ask == Ask::lookup ? "invalid lookup body" : "invalid request body");
  if (const auto* refusal = std::get_if<Refusal>(&target)) {
    // The older routes keep the 500 with which Restate 1.7 rejects a malformed body.
    return refused(ask == Ask::status ? bad(refusal->message) : *refusal);
  }
  read = MaybeReply();  // we may wait for days
  body_is_gone();
  return retrieve(std::get<wire::InvocationId>(target), ask);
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
  // Numbers below are signals of the system's own, and prom_1… counts entries of a journal
  // format that never was in our log: nobody waits for either here, as for any unknown id.
  if (id->signal < wire::first_awakeable_signal || found.id.starts_with("prom_")) return accepted();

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

// --- what they share -------------------------------------------------------------------------

std::variant<Request::Body, std::optional<Reply>> Request::read_body(std::size_t bytes_max) {
  Body body;
  for (;;) {
    Result<std::string> piece = exchange_.read(now() + options_.body_silence_max);
    if (!piece && piece.error().code == Code::timed_out) {
      return MaybeReply(
          refused({.status = 500, .message = "cannot read body: " + piece.error().detail}));
    }
    if (!piece) return MaybeReply();
    if (piece->empty()) return body;
    if (body.bytes.size() + piece->size() > bytes_max) {
      return MaybeReply(refused({.status = 413, .message = "length limit exceeded"}));
    }
    if (!hold_body(piece->size())) {
      return MaybeReply(shed("too many large requests are here, retry later"));
    }
    if (body.bytes.empty()) {
      body.bytes = std::move(*piece);
    } else {
      append_piece(body.bytes, *piece, io::announced_bytes(request_));
    }
  }
}

// Only bytes that have arrived count, so a client cannot take memory by announcing a length.
bool Request::hold_body(std::size_t more_bytes) {
  body_bytes_ += more_bytes;
  bodies_bytes_ += more_bytes;
  const std::size_t announced = io::announced_bytes(request_);
  const bool is_large = std::max(body_bytes_, announced) > small_body_bytes;
  if (is_large && bodies_bytes_ > bodies_limit(options_, body_bytes_, announced)) return false;
  if (body_bytes_ <= unreserved_body_bytes || needs_.memory == nullptr) return true;
  const std::uint64_t wanted = body_bytes_ * body_copies;
  if (!needs_.memory->reserve(wanted - reserved_bytes_)) return false;
  reserved_bytes_ = wanted;
  return true;
}

void Request::body_is_gone() {
  bodies_bytes_ -= std::exchange(body_bytes_, 0);
  if (reserved_bytes_ > 0) needs_.memory->release(std::exchange(reserved_bytes_, 0));
}

// While any memory is left, one request at a time gets through. Otherwise a server whose caches and
// fragments alone make memory short would serve nothing.
bool Request::is_memory_short() const {
  if (!needs_.memory || !needs_.memory->is_short()) return false;
  return bodies_bytes_ > 0 || !needs_.memory->reserve(0);
}

Reply Request::shed(std::string message) const {
  needs_.trace.count("ingress.requests.shed");
  return refused({.status = 429, .message = std::move(message)});
}

// Under an id of its own.  The clock of a partition's leader may have been far from ours
// when it last looked: then we go by its time.
Result<Admitted> Request::submit_once(Submission submission, wire::Record record) {
  io::Random& random = needs_.random;
  WallTime time = needs_.clock.wall();
  for (int tries = 0; tries < 3; ++tries) {
    record.producer = wire::RequestProducer{.high = random.draw("ingress.request"),
                                            .low = random.draw("ingress.request"),
                                            .first_attempt = time};
    TRY(admitted, submit(submission, std::move(record)));
    if (!admitted.refused_at) return admitted;
    TRY(again, wire::decode<wire::Record>(submission.record));
    record = std::move(again);
    needs_.trace.event(io::Level::info, "ingress.request.renamed",
                       {{"to_ms", admitted.refused_at->time_since_epoch().count()}});
    time = *admitted.refused_at;
  }
  return fail(Code::retry_later,
              "the clocks of the cluster's nodes disagree: it is safe to retry the request");
}

Result<Admitted> Request::submit(Submission& submission, wire::Record record) {
  submission.record = wire::encode(record);
  submission.decoded = &record;
  const bool early = needs_.trace.rarely("ingress.gives_up_early");
  Instant give_up = now() + (early ? 2 * options_.retry_pause_max : options_.give_up_after);
  const Instant give_up_when_full = now() + options_.give_up_when_full;
  Duration span = options_.retry_pause;
  bool surely_refused = true;
  for (;;) {
    const Instant deadline = std::min(give_up, now() + options_.try_for);
    Result<Admitted> admitted = needs_.partitions.submit(submission, deadline);
    submission.unseen = false;
    submission.decoded = nullptr;
    record = {};
    // An earlier submission may have taken effect before its id was forgotten.
    if (admitted && admitted->refused_at && !surely_refused) return unknown_outcome();
    if (admitted || !is_worth_retrying(admitted.error().code)) return admitted;
    surely_refused = surely_refused && is_surely_refused(admitted.error().code);
    if (surely_refused && is_overload(admitted.error())) return admitted;
    const bool full = admitted.error().code == Code::full;
    if (full) give_up = std::min(give_up, give_up_when_full);
    if (now() + span >= give_up) {
      needs_.trace.event(
          io::Level::warn, "ingress.submit.given_up",
          {{"code", name_of(admitted.error().code)}, {"detail", admitted.error().detail}});
      if (!surely_refused) return unknown_outcome();
      return fail(Code::retry_later, std::string(full ? "the server's disk is full"
                                                      : "the partition is not available") +
                                         ": the request was not accepted, it is safe to retry it");
    }
    TRY_VOID(pause(span));
  }
}

// Until it has ended, however long that takes.
Result<Answer> Request::await(const wire::InvocationId& id) {
  Duration span = options_.retry_pause;
  for (;;) {
    Result<Answer> answer = needs_.partitions.await(id, now() + options_.ask_again_after);
    if (answer || !is_worth_retrying(answer.error().code)) return answer;
    if (answer.error().code == Code::timed_out) continue;
    TRY_VOID(pause(span));
  }
}

Result<void> Request::pause(Duration& span) {
  const Instant until = now() + span;
  span = std::min(span * 2, options_.retry_pause_max);
  return needs_.fibers.sleep_until(until);
}

OutputForm Request::form_of(const Answer& answer) const {
  const wire::Service* service = needs_.schemas.current().find_service(answer.service);
  const wire::Handler* handler = service ? wire::find_handler(*service, answer.handler) : nullptr;
  if (!handler) return {};
  return {.content_type = handler->output.content_type,
          .set_if_empty = handler->output.set_content_type_if_empty};
}

Instant Request::now() const { return needs_.fibers.now(); }

}  // namespace perdure::ingress
