#include "sim/tools/service_test/recording.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <regex>
#include <span>
#include <utility>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "engine/wire/json.h"
#include "sim/framework/cli/token.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/trace/story_file.h"
#include "sim/tools/service_test/external_test.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

using nlohmann::json;

constexpr std::string_view format_field = "perdure_recording";
// Version 1 has only whole responses, version 2 has no slow closures, and both have fewer fields.
// Version 4 has several manifests. A run with one endpoint is still written as version 3.
constexpr int format_version = 4, one_endpoint_version = 3;
constexpr std::uintmax_t recording_bytes_max = std::uintmax_t{2} << 30;

json workload_to_json(const Workload& workload) {
  json calls = json::array();
  for (const Call& call : workload.calls) {
    calls.push_back({{"path", call.path},
                     {"body", wire::base64url(call.body)},
                     {"pause_ms", call.pause.count()}});
  }
  json admin = json::array();
  for (const auto& [method, target, body] : workload.admin)
    admin.push_back(json::array({method, target, body}));
  return {{"setup", workload.setup},           {"client", workload.client},
          {"check", workload.check},           {"calls", std::move(calls)},
          {"clients", workload.clients},       {"allow_unfinished", workload.allow_unfinished},
          {"steps_max", workload.steps_max},   {"background_timers", workload.background_timers},
          {"real_clock", workload.real_clock}, {"streaming", workload.streaming},
          {"cancel", workload.cancel},         {"admin", std::move(admin)},
          {"external", workload.external},     {"manual_time", workload.manual_time},
          {"retries", workload.retries}};
}

// Like recording_from_json(), it throws if a field is missing or has the wrong type.
Result<Workload> workload_from_json(const json& fields) {
  Workload workload{
      .setup = fields.at("setup"),
      .client = fields.at("client"),
      .check = fields.at("check"),
      .clients = fields.at("clients"),
      .allow_unfinished = fields.at("allow_unfinished").get<std::vector<std::string>>(),
      .steps_max = fields.at("steps_max"),
      .background_timers = fields.at("background_timers"),
      .real_clock = fields.at("real_clock"),
      .streaming = fields.value("streaming", false),
      .cancel = fields.value("cancel", std::vector<std::string>()),
      .external = fields.value("external", false),
      .manual_time = fields.value("manual_time", false),
      .retries = fields.value("retries", true)};
  for (const json& request : fields.value("admin", json::array())) {
    workload.admin.push_back({request.at(0), request.at(1), request.at(2)});
  }
  for (const json& call : fields.at("calls")) {
    TRY(body, wire::base64url_decode(call.at("body").get<std::string>()));
    workload.calls.push_back(
        {.path = call.at("path"),
         .body = std::move(body),
         .pause = std::chrono::milliseconds(call.at("pause_ms").get<std::int64_t>())});
  }
  if (workload.clients > clients_max ||
      (!workload.external && workload.client.empty() == workload.calls.empty())) {
    return fail(Code::invalid, "its workload is invalid");
  }
  return workload;
}

Result<RecordedResponse> response_from_json(const json& entry) {
  TRY(frames, wire::base64url_decode(entry.at(1).get<std::string>()));
  const TurnEnd end = entry.size() > 2 ? entry[2].get<TurnEnd>()
                      : frames.empty() ? TurnEnd::no_handler
                                       : TurnEnd::ended;
  if ((end == TurnEnd::ended) != is_whole_response(frames)) {
    return fail(Code::invalid, "a response in it is damaged");
  }
  RecordedResponse response{.request_hash = entry.at(0), .frames = std::move(frames), .end = end};
  if (entry.size() > 3) {
    response.closure = {.took = std::chrono::milliseconds(entry.at(3).get<std::uint32_t>()),
                        .reads_input = entry.at(4)};
  }
  return response;
}

Result<Services> services_from_json(const json& fields) {
  if (!fields.contains("manifests")) return Services::from_manifest(fields.at("manifest"));
  std::vector<Services> deployments;
  for (const json& manifest : fields.at("manifests")) {
    TRY(services, Services::from_manifest(manifest));
    deployments.push_back(std::move(services));
  }
  const auto upgraded = fields.at("upgraded_deployment").get<std::size_t>();
  if (upgraded >= deployments.size()) return fail(Code::invalid, "a manifest is missing from it");
  return Services::of_deployments(std::move(deployments), upgraded);
}

Result<Recording> recording_from_json(const json& fields) {
  if (fields.at(format_field).get<int>() > format_version) {
    return fail(Code::invalid, "its format is of a newer release");
  }
  TRY(workload, workload_from_json(fields.at("workload")));
  TRY(services, services_from_json(fields));
  TRY_VOID(check_workload(services, workload));
  TRY(schedule, plan_of_text("schedule", fields.at("schedule").get<std::string>()));
  TRY(point_faults, plan_of_text("point_faults", fields.at("point_faults").get<std::string>()));
  TRY(result, cli::from_json(fields.at("result").dump()));
  if (!schedule.seed) return fail(Code::invalid, "its schedule has no seed");
  result.scenario = schedule.name = "test";
  Recording recording{.source = fields.at("commit"),
                      .workload = std::move(workload),
                      .services = std::move(services),
                      .schedule = std::move(schedule),
                      .point_faults = point_faults.mishaps.value_or(std::vector<faults::Mishap>()),
                      .result = std::move(result),
                      .terminal_errors = fields.value("terminal_errors", TerminalErrors()),
                      .clock_moved = fields.value("clock_moved", false),
                      .steps = fields.value("steps", std::map<std::string, bool>())};
  for (const json& entry : fields.at("responses")) {
    TRY(response, response_from_json(entry));
    recording.responses.push_back(std::move(response));
  }
  for (const json& entry : fields.value("test_inputs", json::array())) {
    TRY(input, wire::base64url_decode(entry.get<std::string>()));
    recording.test_inputs.push_back(std::move(input));
  }
  return recording;
}

class ReplayedTest final : public TestLink {
 public:
  explicit ReplayedTest(std::span<const std::string> inputs) : inputs_(inputs) {}
  TestInput receive(TestWait /*wait*/) override {
    const TestInput end = {.has_ended = true};
    return next_ < inputs_.size() ? wire::decode<TestInput>(inputs_[next_++]).value_or(end) : end;
  }
  void respond(std::uint64_t /*number*/, TestResponse /*response*/) override {}

 private:
  std::span<const std::string> inputs_;
  std::size_t next_ = 0;
};

// The text of a failure without what another build's timing changes.
std::string without_times(const std::string& detail) {
  static const std::regex varying(R"(\b(inv|sign)_\w{1,100}|[\d. ]{1,20})");
  return std::regex_replace(detail, varying, "");
}

std::string cause_of_difference(const std::string& recorded_by) {
  const std::string own = cli::source_id();
  if (recorded_by != cli::source_and_libraries_id()) {
    if (recorded_by.starts_with(own + ".") && !recorded_by.starts_with(own + ".modified")) {
      return "it is from a perdure-sim that was built with other versions of its libraries";
    }
    return fmt::format("it is from the perdure-sim of commit {}, and this one is from {}",
                       printable(recorded_by, 40), own);
  }
  return cli::is_exact(own) ? "the file has been changed"
                            : "the file has been changed, or perdure-sim has";
}

}  // namespace

std::string to_text(const Recording& recording) {
  json responses = json::array();
  for (const RecordedResponse& response : recording.responses) {
    json& entry = responses.emplace_back(
        json::array({response.request_hash, wire::base64url(response.frames), response.end}));
    if (response.closure.took.count() == 0 && !response.closure.reads_input) continue;
    entry.push_back(response.closure.took.count());
    entry.push_back(response.closure.reads_input);
  }
  json test_inputs = json::array();
  for (const std::string& input : recording.test_inputs)
    test_inputs.push_back(wire::base64url(input));
  const Plan& schedule = recording.schedule;
  Plan point_faults{.story = schedule.story, .kind = schedule.kind, .seed = schedule.seed};
  point_faults.mishaps = recording.point_faults;
  json manifests = json::array();
  for (const Services& part : recording.services.parts) manifests.push_back(part.manifest);
  // The format comes first, for is_recording(). Each field has a line, for people.
  std::string text = fmt::format("{{\"{}\": {}", format_field,
                                 manifests.empty() ? one_endpoint_version : format_version);
  const auto add = [&text](std::string_view name, const json& value) {
    text += fmt::format(",\n\"{}\": {}", name,
                        value.dump(-1, ' ', false, json::error_handler_t::replace));
  };
  add("commit", recording.source);
  add("result", json::parse(cli::to_json(recording.result)));
  add("workload", workload_to_json(recording.workload));
  add("schedule", text_of_plan(schedule));
  add("point_faults", text_of_plan(point_faults));
  if (manifests.empty()) {
    add("manifest", recording.services.manifest);
  } else {
    add("manifests", manifests);
    add("upgraded_deployment", recording.services.upgraded_deployment);
  }
  add("terminal_errors", recording.terminal_errors);
  add("clock_moved", recording.clock_moved);
  add("steps", recording.steps);
  add("test_inputs", test_inputs);
  add("responses", responses);
  return text + "}\n";
}

Result<Recording> recording_from_text(std::string_view text) {
  TRY(fields, wire::json_from_text<json>(text));
  try {
    return recording_from_json(fields);
  } catch (const json::exception& error) {
    return fail(Code::invalid, error.what());
  }
}

bool is_recording(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return false;
  std::string head(64, '\0');
  std::ifstream(path).read(head.data(), static_cast<std::streamsize>(head.size()));
  return head.starts_with('{') && head.contains(format_field);
}

Result<Recording> read_recording(const std::string& path) {
  std::error_code error;
  if (std::filesystem::file_size(path, error) > recording_bytes_max && !error) {
    return fail(Code::invalid, path + " is larger than a recording may be (2 GiB)");
  }
  TRY(text, trace::read_file(path));
  auto recording = recording_from_text(text);
  if (recording) return recording;
  return fail(Code::invalid,
              fmt::format("cannot read the recording {}: {}", path, recording.error().detail));
}

Result<void> write_recording(const std::string& path, const Recording& recording) {
  return trace::write_file(path, to_text(recording));
}

Recording record(const Endpoint& endpoint, const Workload& workload, const Plan& schedule,
                 std::string* events, LiveHooks hooks) {
  LiveResponses responses(endpoint, std::move(hooks));
  Simulated run = simulate(endpoint.services(), workload, schedule, responses);
  if (events != nullptr) *events = std::move(run.events);
  return recording_of(endpoint, workload, schedule, run, responses);
}

Recording recording_of(const Endpoint& endpoint, const Workload& workload, const Plan& schedule,
                       const Simulated& run, LiveResponses& responses) {
  return {.source = cli::source_and_libraries_id(),
          .workload = workload,
          .services = endpoint.services(),
          .schedule = schedule,
          .point_faults = run.verdict.plan->mishaps.value_or(std::vector<faults::Mishap>()),
          .responses = std::move(responses.recorded()),
          .result = cli::result_of(schedule.seed.value(), run.verdict),
          .terminal_errors = run.terminal_errors,
          .clock_moved = endpoint.clock() != nullptr,
          .steps = run.steps};
}

Result<Simulated> replay(const Recording& recording, trace::Story* trace) {
  const bool is_own = recording.source == cli::source_and_libraries_id();
  ReplayedResponses responses(recording.responses, is_own);
  ReplayedTest test(recording.test_inputs);
  Simulated run =
      recording.workload.external
          ? simulate_external(recording.services, recording.workload, recording.schedule, responses,
                              test, trace)
          : simulate(recording.services, recording.workload, recording.schedule, responses, trace);
  if (run.verdict.digest == recording.result.digest) return run;
  const Finding finding = run.verdict.finding.value_or(Finding());
  if (!is_own && finding.check == recording.result.check &&
      without_times(finding.detail).starts_with(without_times(recording.result.detail))) {
    return run;
  }
  return fail(Code::conflict,
              fmt::format("the run differs from the recording, because {}. With --endpoint or "
                          "--run, `replay` repeats its schedule against the service",
                          cause_of_difference(recording.source)));
}

}  // namespace perdure::sim::service_test
