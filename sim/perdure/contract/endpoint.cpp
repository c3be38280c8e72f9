#include "sim/perdure/contract/endpoint.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace perdure::sim::contract {
namespace {

using wire::MessageType;

void run_automatically(Attempt& attempt) {
  const std::string& input = attempt.input.value.content;
  if (attempt.received.back().type == MessageType::output_command) {
    attempt.send(MessageType::end, wire::Void());
    attempt.finish();
  } else if (attempt.notification<2>(wire::cancel_signal)) {
    attempt.complete({.result = wire::Failure{.code = 409, .message = "cancelled"}});
  } else if (input == "wait" && !attempt.notification<2>(wire::first_awakeable_signal)) {
    attempt.suspend_on_awakeable();
  } else {
    attempt.complete(input);
  }
}

}  // namespace

std::string Attempt::input_header(std::string_view name) const {
  const auto found = std::ranges::find(input.headers, name, &wire::KeyValue::key);
  return found == input.headers.end() ? "" : found->value;
}

void Attempt::act(Action action, bool is_last) {
  CHECK(!is_over_);
  is_over_ = is_last;
  actions_.push_back(std::move(action));
  changed_.notify_all();
}

void Attempt::send_frame(MessageType type, std::string payload) {
  std::string bytes;
  wire::put_frame(bytes, type, payload);
  std::optional<io::Response> response;
  if (sent.empty())
    response = {.headers = {{"content-type", *io::find_header(head.headers, "content-type")},
                            {"x-restate-server", "contract/1"}}};
  sent.push_back({.type = type, .payload = std::move(payload), .at = fibers_.now()});
  act(
      [bytes, response](io::Exchange& exchange) {
        if (response) exchange.start(*response);
        (void)exchange.write(bytes, io::never);  // The case notices what follows from an error.
      },
      /*is_last=*/false);
}

void Attempt::complete(const wire::OutputCommand& output) {
  send(MessageType::output_command, output);
  send(MessageType::end, wire::Void());
  finish();
}

void Attempt::fail(const wire::ErrorMessage& error) {
  send(MessageType::error, error);
  finish();
}

void Attempt::suspend(wire::Future any_of) {
  wire::SuspensionMessage message;
  if (version >= 7) {
    message.awaiting_on = {.signals = {wire::cancel_signal},
                           .nested = {std::move(any_of)},
                           .combinator = wire::Combinator::first_completed};
  } else {
    any_of.signals.push_back(wire::cancel_signal);
    message = {.waiting_completions = std::move(any_of.completions),
               .waiting_signals = std::move(any_of.signals),
               .waiting_named_signals = std::move(any_of.named_signals)};
  }
  send(MessageType::suspension, message);
  finish();
}

void Attempt::refuse(io::Response response) {
  act([response](io::Exchange& exchange) { exchange.respond(response, ""); }, /*is_last=*/true);
}

void Attempt::reset() {
  act([](io::Exchange& exchange) { exchange.reset(); }, /*is_last=*/true);
}

void Attempt::finish() {
  act([](io::Exchange& exchange) { exchange.finish(); }, /*is_last=*/true);
}

Endpoint::Endpoint(io::World& world, Coverage* coverage)
    : world_(world),
      coverage_(coverage),
      changed_(world.fibers),
      server_(world.http.serve("0.0.0.0:9080", {}, [this](io::Exchange& each) { serve(each); })
                  .value()) {}

Deployment& Endpoint::add(const std::string& name, Json manifest) {
  const auto [added, is_new] =
      deployments_.emplace(name, Deployment{.name = name, .manifest = std::move(manifest)});
  CHECK(is_new);
  return added->second;
}

void Endpoint::automate(Deployment& deployment) {
  deployment.is_automatic = true;
  for (const AttemptPtr& attempt : deployment.attempts) {
    if (!attempt->is_over_) attempt->reset();
  }
}

bool Endpoint::receive(io::Exchange& exchange, Attempt& attempt, std::string& bytes) {
  const Result<std::string> more = exchange.read(io::never);
  if (more && more->empty()) attempt.request_ended = world_.fibers.now();
  bytes += more.value_or("");
  std::string_view rest = bytes;
  while (const auto frame = wire::next_frame(rest)) {
    if (frame->header.type == MessageType::start) {
      attempt.start = wire::decode<wire::StartMessage>(frame->payload).value();
    } else {
      attempt.received.push_back({.type = frame->header.type,
                                  .payload = std::string(frame->payload),
                                  .at = world_.fibers.now()});
    }
  }
  bytes.erase(0, bytes.size() - rest.size());
  changed_.notify_all();
  return more && !more->empty();
}

void Endpoint::serve(io::Exchange& exchange) {
  std::vector<std::string> path;  // "", the deployment, and "discover" or "invoke/SERVICE/HANDLER"
  for (const auto part : std::views::split(exchange.request().target, '/'))
    path.emplace_back(part.begin(), part.end());
  Deployment& deployment = deployments_.at(path.at(1));
  if (path.at(2) == "discover") {
    return exchange.respond(
        {.headers = {{"content-type", "application/vnd.restate.endpointmanifest.v3+json"}}},
        deployment.manifest.dump());
  }
  const auto attempt = std::make_shared<Attempt>(world_.fibers, coverage_);
  attempt->head = exchange.request();
  attempt->http = exchange.version();
  attempt->deployment = deployment.name;
  attempt->service = path.at(3);
  attempt->handler = path.at(4);
  attempt->arrived = world_.fibers.now();
  attempt->version = io::find_header(attempt->head.headers, "content-type")->back() - '0';
  std::string bytes;
  while (attempt->received.size() < std::max(attempt->start.known_entries, 1U)) {
    if (!receive(exchange, *attempt, bytes)) return;
  }
  attempt->input = wire::decode<wire::InputCommand>(attempt->received.front().payload).value();
  deployment.attempts.push_back(attempt);
  if (deployment.is_automatic || attempt->handler == "auto") run_automatically(*attempt);

  io::Group reading(world_.fibers);
  reading.start("contract.read", [&] {
    while (receive(exchange, *attempt, bytes)) {
    }
  });
  do {
    for (; !attempt->actions_.empty(); attempt->actions_.pop_front())
      attempt->actions_.front()(exchange);
  } while (!attempt->is_over_ && attempt->changed_.wait());
  reading.stop();
}

}  // namespace perdure::sim::contract
