// Serves attach, output, status and lookup.
#include <algorithm>
#include <utility>

#include "engine/ingress/request.h"
#include "engine/ingress/request_common.h"
#include "engine/ingress/target_body.h"

namespace perdure::ingress {
namespace {

constexpr std::size_t target_bytes_max = 1 << 20;  // JSON that we read takes many times its size

}  // namespace

std::optional<Reply> Request::retrieve(const wire::InvocationId& id, Ask ask) {
  if (is_memory_short()) return shed_for_memory();
  if (ask != Ask::lookup && !caller().may_all(authz::Right::invoke)) {
    Reply absent = ask == Ask::attach ? failed(id, 404, "not found") : unknown_invocation();
    if (auto instead = unless_permitted(id, std::move(absent))) return *instead;
  }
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
      case Code::not_found: return unknown_invocation();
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

std::optional<Request::MaybeReply> Request::unless_permitted(const wire::InvocationId& id,
                                                             Reply absent) {
  if (caller().may_all(authz::Right::invoke)) return std::nullopt;
  bool is_permitted = false;
  MaybeReply refusal = look_up([&](Instant deadline) -> Result<Reply> {
    const Result<std::string> service = needs_.partitions.service_of(id, deadline);
    if (!service && service.error().code != Code::not_found)
      return std::unexpected(service.error());
    is_permitted = service && caller().may(authz::Right::invoke, *service);
    return std::move(absent);
  });
  if (is_permitted) return std::nullopt;
  return std::make_optional(std::move(refusal));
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
                     ask == Ask::lookup ? "invalid lookup body" : "invalid request body",
                     needs_.schemas.current().has_older_ids);
  if (const auto* refusal = std::get_if<Refusal>(&target)) {
    // The older routes keep the 500 with which Restate 1.7 rejects a malformed body.
    return refused(ask == Ask::status ? bad(refusal->message) : *refusal);
  }
  read = MaybeReply();  // we may wait for days
  body_is_gone();
  return retrieve(std::get<wire::InvocationId>(target), ask);
}

OutputForm Request::form_of(const Answer& answer) const {
  const wire::Service* service = needs_.schemas.current().find_service(answer.service);
  const wire::Handler* handler = service ? wire::find_handler(*service, answer.handler) : nullptr;
  if (!handler) return {};
  return {.content_type = handler->output.content_type,
          .set_if_empty = handler->output.set_content_type_if_empty};
}

}  // namespace perdure::ingress
