#include "workload.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <optional>

namespace bench {
namespace {

std::optional<long long> number_in(const std::string& text) {
  long long number = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return number;
}

}  // namespace

std::array<std::string_view, 3> Body::range(std::size_t offset, std::size_t bytes) const {
  std::array<std::string_view, 3> parts = {head, filler, tail};
  for (std::string_view& part : parts) {
    const std::size_t skipped = std::min(offset, part.size());
    part = part.substr(skipped, bytes);
    offset -= skipped;
    bytes -= part.size();
  }
  return parts;
}

void Answer::clear() {
  status = 0;
  start.clear();
  size = 0;
  differs = false;
}

void Answer::append(std::string_view bytes, const Body& asked) {
  constexpr std::size_t kept_bytes_max = 256;
  start.append(bytes.substr(0, kept_bytes_max - start.size()));
  const auto parts = asked.range(size, bytes.size());
  size += bytes.size();
  for (const std::string_view part : parts) {
    differs = differs || !bytes.starts_with(part);
    bytes.remove_prefix(part.size());
  }
}

// --- calls ---

Calls::Calls(const Options& options) : options_(options) {
  const Scenario scenario = options.scenario;
  if (scenario == Scenario::echo || scenario == Scenario::chain || scenario == Scenario::send ||
      scenario == Scenario::raw || scenario == Scenario::fill || scenario == Scenario::schedule) {
    pool_.emplace(options.payload_kind, static_cast<std::size_t>(options.payload));
  }
}

bool Calls::over() const {
  if (options_.scenario == Scenario::probe) return answered_;
  return stopped_ || (options_.requests != 0 && asked_ >= options_.requests);
}

bool Calls::next(Request& request) {
  if (over()) return false;
  request.number = ++asked_;
  request.authorization = options_.authorization;
  if (options_.idempotency) {
    request.idempotency_key = options_.run_id + "-i" + std::to_string(request.number);
  }
  fill(request);
  return true;
}

std::string_view Calls::path() const {
  if (!options_.path.empty()) return options_.path;
  switch (options_.scenario) {
    case Scenario::add: return "/BenchObject/{}/add";
    case Scenario::fill: return "/BenchObject/{}/fill";
    case Scenario::steps: return "/BenchSteps/run";
    case Scenario::chain: return "/BenchCall/chain";
    case Scenario::sleep: return "/BenchSleep/sleep";
    case Scenario::send: return "/Bench/echo/send";
    case Scenario::schedule: return "/Bench/echo/send?delay=24h";
    case Scenario::raw: return "/raw/echo";
    default: return "/Bench/echo";
  }
}

void Calls::set_path(Request& request, std::size_t key) const {
  const std::string_view pattern = path();
  const std::size_t hole = pattern.find("{}");
  request.path = pattern.substr(0, hole);
  if (hole == std::string_view::npos) return;
  request.path.append(options_.run_id).append("-").append(std::to_string(key));
  request.path.append(pattern.substr(hole + 2));
}

void Calls::fill(Request& request) {
  set_path(request, (request.number - 1) % options_.paths);
  if (options_.scenario == Scenario::steps) {
    request.body.head = std::to_string(options_.steps);
  } else if (options_.scenario == Scenario::sleep) {
    request.body.head = std::to_string(options_.sleep_ms);
  } else {
    Body& body = request.body;
    body.head = "\"";
    if (options_.scenario == Scenario::fill) body.head += std::to_string(options_.entries) + " ";
    body.head.append(options_.run_id).append("-");
    body.head.append(std::to_string(request.number)).append("-");
    body.tail = "\"";
    const auto wanted = static_cast<std::size_t>(options_.payload);
    const std::size_t framing = body.head.size() + body.tail.size();
    if (pool_) body.filler = pool_->slice(wanted - std::min(wanted, framing));
    if (options_.payload_kind == PayloadKind::random) {
      request.content_type = "application/octet-stream";
    }
  }
}

Verdict Calls::judge(const Request& request, const Answer& answer) {
  const bool sent = options_.scenario == Scenario::send ||
                    options_.scenario == Scenario::schedule || options_.path.ends_with("/send");
  if (answer.status != (sent ? 202 : 200)) return Verdict::failed;
  bool right = answer.echoes(request.body);
  if (sent) right = answer.start.find("invocationId") != std::string::npos;
  if (options_.scenario == Scenario::fill) right = number_in(answer.start) == options_.entries;
  answered_ |= right;
  return right ? Verdict::right : Verdict::wrong;
}

// --- adds ---

Adds::Adds(const Options& options)
    : Calls(options),
      keys_(static_cast<std::size_t>(options.keys)),
      random_(std::random_device()()) {}

void Adds::fill(Request& request) {
  request.key = random_() % keys_.size();
  set_path(request, request.key);
  request.body.head = options_.input;
  ++keys_[request.key].asked;
}

Verdict Adds::judge(const Request& request, const Answer& answer) {
  if (answer.status != 200) return Verdict::failed;
  const std::optional<long long> value = number_in(answer.start);
  if (!value || *value < 1) return Verdict::wrong;
  Key& key = keys_[request.key];
  const auto now = static_cast<std::uint64_t>(*value);
  ++key.acknowledged;
  key.sum += now;
  key.most = std::max(key.most, now);
  return Verdict::right;
}

std::uint64_t Adds::acknowledged() const {
  std::uint64_t all = 0;
  for (const Key& key : keys_) all += key.acknowledged;
  return all;
}

std::uint64_t Adds::keys_that_are_no_permutation() const {
  return static_cast<std::uint64_t>(std::ranges::count_if(keys_, [](const Key& key) {
    const std::uint64_t n = key.acknowledged;
    return !key.in_doubt && n == key.asked && (key.most != n || key.sum != n * (n + 1) / 2);
  }));
}

Expected Adds::expected() const {
  Expected all;
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (keys_[i].asked == 0) continue;
    all.keys.push_back(name(i));
    all.values.push_back(static_cast<long long>(keys_[i].acknowledged));
  }
  return all;
}

void Adds::dump(const std::string& path) const {
  std::ofstream file(path);
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (keys_[i].acknowledged != 0) file << name(i) << " " << keys_[i].acknowledged << "\n";
  }
}

// --- readback ---

Expected Expected::read(const std::string& path) {
  std::ifstream file(path);
  if (!file) {
    std::perror(path.c_str());
    std::exit(2);
  }
  Expected all;
  std::string key;
  long long value = 0;
  while (file >> key >> value) {
    all.keys.push_back(key);
    all.values.push_back(value);
  }
  return all;
}

bool Readback::next(Request& request) {
  if (over()) return false;
  const std::size_t key = next_++;
  request = {.number = next_, .key = key, .path = "/BenchObject/" + expected_.keys[key] + "/get"};
  return true;
}

Verdict Readback::judge(const Request& request, const Answer& answer) {
  if (answer.status != 200) return Verdict::failed;
  const long long value = number_in(answer.start).value_or(0);  // null: there is none
  const long long wanted = expected_.values[request.key];
  ++found_.read;
  if (value != wanted) ++found_.other;
  if (value < wanted) found_.lost += static_cast<std::uint64_t>(wanted - value);
  return Verdict::right;
}

std::unique_ptr<Workload> workload_of(const Options& options) {
  switch (options.scenario) {
    case Scenario::add: return std::make_unique<Adds>(options);
    case Scenario::readback: return std::make_unique<Readback>(Expected::read(options.expected));
    default: return std::make_unique<Calls>(options);
  }
}

}  // namespace bench
