#include "sim/tools/upgrade_check/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/invoker/failure.h"
#include "engine/invoker/request.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/text.h"
#include "sim/tools/upgrade_check/awakeables.h"
#include "sim/tools/upgrade_check/random_seeds.h"

namespace perdure::sim::upgrade_check {
namespace {

using service_test::printable;
using wire::MessageType;

ReplayResult without_replay(const StoredJournal& journal) {
  return {.fit = Fit::skipped,
          .cause = printable(journal.handler_name(), 200) + " does not replay journals",
          .holds_for_handler = true};
}

wire::FrameView frame_of(const StoredEntry& entry) { return {{.type = entry.type}, entry.payload}; }

// The output is left out: an invocation that has stored it is no longer at risk.
bool is_step(const StoredEntry& entry) {
  return wire::is_command(entry.type) && entry.type != MessageType::output_command;
}

// `Run "charge"`, or `Call Account/deposit`.
std::string step_label(MessageType type, const std::string& name) {
  std::string label(wire::name_of(type));
  label.erase(std::min(label.rfind("Command"), label.size()));
  return name.empty() ? label : fmt::format("{} \"{}\"", label, printable(name, 60));
}

std::string step_label(const wire::FrameView& step) {
  const auto named = wire::decode<wire::CompletableCommand>(step.payload);
  std::string label = step_label(step.header.type, named ? named->name : "");
  const auto call = wire::decode<wire::CallCommand>(step.payload);
  if (step.header.type != MessageType::call_command || !call) return label;
  return label + " " + printable(call->service_name + "/" + call->handler_name, 100);
}

// What the SDK says of the step that the handler tried to take.
std::string step_label(const wire::ErrorMessage& mismatch) {
  if (!mismatch.related_command_type) return "another step";
  return step_label(static_cast<MessageType>(*mismatch.related_command_type),
                    mismatch.related_command_name.value_or(""));
}

// Whether the old code is stuck with this error too, or was until it was killed.
bool failed_likewise(const StoredJournal& journal, const std::string& message) {
  const bool went_on =
      journal.status == "suspended" ||
      std::ranges::count(journal.entries, MessageType::output_command, &StoredEntry::type) > 0;
  return !went_on && (journal.status == "completed" || journal.last_failure == message);
}

class Replay {
 public:
  Replay(service_test::HttpClient& client, const service_test::Endpoint& endpoint,
         const StoredJournal& journal, std::uint64_t seed);
  Result<ReplayResult> run();

 private:
  // How an attempt ended. A suspension has the code 0.
  struct Stop : wire::ErrorMessage {
    std::optional<std::size_t> differs_at;  // the step in whose place the handler took another
    Awakeables awaited;
    bool is_thrown() const { return code != 0 && code != invoker::journal_mismatch; }
  };

  std::string request_body(std::size_t steps) const;
  Result<std::string> send(
      const std::string& body);  // Error: conflict, if the handler does not replay.
  bool has_refused_replay();
  Result<Stop> attempt(std::size_t steps);
  Result<std::size_t> first_step_not_reached();
  ReplayResult broken(std::size_t step, const Stop& stop) const;

  service_test::HttpClient& client_;
  const service_test::Endpoint& endpoint_;
  const StoredJournal& journal_;
  const std::uint64_t seed_;
  std::vector<const StoredEntry*> steps_;  // The input is step 0.
};

Replay::Replay(service_test::HttpClient& client, const service_test::Endpoint& endpoint,
               const StoredJournal& journal, std::uint64_t seed)
    : client_(client), endpoint_(endpoint), journal_(journal), seed_(seed) {
  for (const StoredEntry& entry : journal.entries) {
    if (is_step(entry)) steps_.push_back(&entry);
  }
}

// The sentinel follows the first `steps` steps.
std::string Replay::request_body(std::size_t steps) const {
  std::string entries;
  std::size_t seen = 0;
  for (const StoredEntry& entry : journal_.entries) {
    const bool wanted = wire::is_notification(entry.type) || (is_step(entry) && seen++ < steps);
    if (wanted) wire::put_frame(entries, entry.type, entry.payload);
  }
  wire::put_frame(entries, MessageType::input_command, "");
  // Java's SDK decodes every entry as it arrives, and all of its handlers replay.
  if (!endpoint_.address_of(journal_.service).sdk.starts_with("restate-sdk-java")) {
    wire::put_frame(entries, MessageType::run_command, "\xFF");
  }
  std::string body;
  wire::put_message(body, MessageType::start,
                    wire::StartMessage{.id = journal_.id.bytes(),
                                       .debug_id = journal_.id.text(),
                                       .known_entries = static_cast<std::uint32_t>(
                                           service_test::frames_in(entries).size()),
                                       .partial_state = true,
                                       .key = journal_.key,
                                       .random_seed = seed_,
                                       .scope = journal_.scope,
                                       .limit_key = journal_.limit_key,
                                       .idempotency_key = journal_.idempotency_key});
  return body + entries;
}

Result<std::string> Replay::send(const std::string& body) {
  const service_test::EndpointAddress& address = endpoint_.address_of(journal_.service);
  const std::string type = invoker::content_type_of(journal_.protocol_version);
  const io::Request request = {
      .method = "POST",
      .target = fmt::format("{}/invoke/{}{}", address.path, journal_.handler_name(), address.query),
      .authority = address.target.authority,
      .headers = {{"content-type", type},
                  {"accept", type},
                  {"x-restate-invocation-id", journal_.id.text()}}};
  auto response = client_.request(address.target, request, body, endpoint_.timeout());
  if (!response && response.error().code != Code::timed_out) {  // It may have closed a connection.
    response = client_.request(address.target, request, body, endpoint_.timeout());
  }
  if (!response && response.error().code == Code::timed_out)
    return fail(Code::failed, "it did not finish within --timeout");
  if (!response && has_refused_replay()) return fail(Code::conflict, "it refused the journal");
  if (!response) return fail(Code::failed, printable(response.error().detail, 200));
  if (response->head.status == 200) return std::move(response->body);
  return fail(Code::failed,
              fmt::format("status {} '{}'", response->head.status, printable(response->body, 200)));
}

// For a handler with explicit_recovery, Python's SDK drops the response at the malformed run.
bool Replay::has_refused_replay() {
  const service_test::EndpointAddress& address = endpoint_.address_of(journal_.service);
  const io::Request health = {.method = "GET",
                              .target = address.path + "/health" + address.query,
                              .authority = address.target.authority};
  return address.sdk.starts_with("restate-sdk-python") &&
         client_.request(address.target, health, "", endpoint_.timeout());
}

Result<Replay::Stop> Replay::attempt(std::size_t steps) {
  TRY(response, send(request_body(steps)));
  for (const wire::FrameView& frame : service_test::frames_in(response)) {
    const MessageType type = frame.header.type;
    if (type == MessageType::awaiting_on) continue;
    if (type == MessageType::suspension) {
      TRY(suspension, wire::decode<wire::SuspensionMessage>(frame.payload));
      return Stop{{}, std::nullopt, awakeables_in(suspension)};
    }
    if (type != MessageType::error) {
      return fail(Code::failed, fmt::format("its SDK went beyond the journal with a message of "
                                            "type {}, so it is not safe to go on",
                                            wire::name_of(type)));
    }
    TRY(error, wire::decode<wire::ErrorMessage>(frame.payload));
    Stop stop{std::move(error)};
    if (stop.code != invoker::journal_mismatch) return stop;
    // For a wait, the related command is a run that it waits for.
    if (stop.message.contains("could not be replayed")) {
      stop.awaited = awakeables_in_error(stop.message);
    } else {
      stop.differs_at = stop.related_command_index;
    }
    return stop;
  }
  return fail(Code::failed, "its response ends without an Error or Suspension message");
}

// An SDK does not say where a handler waits or throws, but a sentinel shows whether it gets there.
// Most handlers reach their last step, so that is tried first.
Result<std::size_t> Replay::first_step_not_reached() {
  std::size_t reached = 0, missed = steps_.size();
  for (std::size_t step = missed - 1; step > reached; step = (reached + missed) / 2) {
    TRY(stop, attempt(step));
    (stop.differs_at == step ? reached : missed) = step;
  }
  return missed;
}

Result<ReplayResult> Replay::run() {
  TRY(stop, attempt(steps_.size()));
  if (stop.differs_at >= steps_.size()) return compare_awakeables(journal_, std::nullopt);
  if (stop.differs_at) return broken(*stop.differs_at, stop);
  TRY(step, first_step_not_reached());
  if (step < steps_.size()) return broken(step, stop);
  if (!stop.is_thrown()) return compare_awakeables(journal_, stop.awaited);
  return failed_likewise(journal_, stop.message) ? ReplayResult() : broken(step, stop);
}

ReplayResult Replay::broken(std::size_t step, const Stop& stop) const {
  constexpr std::size_t steps_before = 2;
  std::string detail;
  for (std::size_t i = step - std::min(step, steps_before); i <= step && i < steps_.size(); ++i) {
    detail += fmt::format("\n  step {:<3} {:<7} {}", i, i < step ? "both" : "journal",
                          printable(service_test::describe_command(frame_of(*steps_[i])), 100));
  }
  const std::string taken = stop.differs_at    ? step_label(stop)
                            : stop.is_thrown() ? "throw " + printable(stop.message, 200)
                                               : "wait for a result that the journal does not have";
  detail += fmt::format("\n  step {:<3} new     {}", step, taken);
  if (stop.differs_at) detail += service_test::sdk_lines(stop.message);
  const std::string place = step < steps_.size()
                                ? "where the journal has " + step_label(frame_of(*steps_[step]))
                                : "after the last stored step";
  const char* const verb = stop.differs_at ? "differs" : stop.is_thrown() ? "throws" : "waits";
  return {.fit = Fit::breaks,
          .cause = fmt::format("the new code {} {}", verb, place),
          .detail = std::move(detail),
          .step = step};
}

// The new code replaces the deployments with which it has a service in common.
ReplayResult without_service(const service_test::Services& services, const StoredJournal& journal) {
  const std::string name = printable(journal.service, 100);
  const auto is_served = [&](const std::string& each) { return services.find(each) != nullptr; };
  if (journal.status != "completed" && !journal.deployment_services) {
    return {Fit::inconclusive,
            "the new code does not serve " + name + ", whose deployment is not known"};
  }
  if (journal.status != "completed" && std::ranges::any_of(*journal.deployment_services, is_served))
    return {Fit::breaks, "the new code does not have this service"};
  return {Fit::skipped, "the endpoint does not serve " + name};
}

// Nothing if only a replay can tell.
std::optional<ReplayResult> judge_by_manifest(const service_test::Services& services,
                                              const StoredJournal& journal) {
  const wire::Service* const service = services.find(journal.service);
  if (service == nullptr) return without_service(services, journal);
  if (wire::find_handler(*service, journal.handler) == nullptr) {
    return ReplayResult{Fit::breaks, "the new code does not have this handler"};
  }
  const std::uint32_t version = journal.protocol_version;
  const service_test::Services& deployment = services.deployment_of(journal.service);
  if (version != 0 && (version < deployment.protocol_min || version > deployment.protocol_max)) {
    return ReplayResult{
        Fit::breaks,
        fmt::format("the new SDK does not support service protocol version {}", version)};
  }
  if (services.is_session_object(journal.service)) return without_replay(journal);
  if (journal.entries.empty() && version != 0)
    return ReplayResult{Fit::skipped, "their journal is not kept"};
  // Any code fits a journal without steps, and a replay would execute the handler's whole body.
  if (std::ranges::count_if(journal.entries, is_step) <= 1) return ReplayResult();
  return std::nullopt;
}

}  // namespace

Result<ReplayResult> replay_journal(service_test::HttpClient& client,
                                    const service_test::Endpoint& endpoint,
                                    const StoredJournal& journal) {
  if (auto judged = judge_by_manifest(endpoint.services(), journal)) return std::move(*judged);
  std::vector<ReplayResult> failures;
  for (const std::uint64_t seed : possible_seeds(journal)) {
    Result<ReplayResult> result = Replay(client, endpoint, journal, seed).run();
    if (!result && result.error().code == Code::conflict) return without_replay(journal);
    if (!result || result->fit != Fit::breaks) return result;
    failures.push_back(std::move(*result));
  }
  // If one seed gets further than another, it is the right one. If all fail at the same step but in
  // different ways, that step depends on the seed.
  const auto [least, furthest] = std::ranges::minmax_element(failures, {}, &ReplayResult::step);
  ReplayResult result = *furthest;
  if (least->step == furthest->step && least->detail != furthest->detail) {
    result.fit = Fit::inconclusive;
    result.cause += ", perhaps because the server does not show the random seed";
  }
  return result;
}

}  // namespace perdure::sim::upgrade_check
