// A connection carries one request and one response, each a line of text:
//
//     from a client    get                            ok VALUE, or unavailable
//                      put VALUE                      ok, unavailable, or unknown
//     from a leader    promise EPOCH                  ok EPOCH NUMBER VALUE, or refused
//                      accept EPOCH NUMBER VALUE      ok, or refused
#include "register.h"

#include <algorithm>
#include <compare>
#include <span>
#include <sstream>

namespace replicated {
namespace {

using namespace perdure;
using namespace std::chrono_literals;

constexpr std::size_t value_bytes_max = 1000, line_bytes_max = 1100;

Result<void> send_line(io::Stream& stream, const std::string& text, Instant deadline) {
  const std::string line = text + "\n";
  for (auto rest = std::as_bytes(std::span(line)); !rest.empty();) {
    TRY(count, stream.write(rest, deadline));  // A write may take only a part.
    rest = rest.subspan(count);
  }
  return {};
}

Result<std::string> receive_line(io::Stream& stream, Instant deadline) {
  std::string line(line_bytes_max, '\0');
  for (std::size_t size = 0; size < line.size();) {
    TRY(count, stream.read(std::as_writable_bytes(std::span(line).subspan(size)), deadline));
    if (count == 0) break;
    size += count;
    if (line[size - 1] == '\n') return line.substr(0, size - 1);
  }
  return fail(Code::failed, "the line is incomplete or too long");
}

// Error: retry_later, if the request was certainly not sent.
Result<std::string> call(io::Process& process, const std::string& node, const std::string& request,
                         Duration timeout) {
  const Instant deadline = process.fibers.now() + timeout;
  const auto stream = process.streams.connect(node, deadline);
  if (!stream) return fail(Code::retry_later, stream.error().detail);
  TRY_VOID(send_line(**stream, request, deadline));
  return receive_line(**stream, deadline);
}

struct Entry {
  std::uint64_t epoch = 0, number = 0;  // Later entries compare as greater.
  std::string value = "none";

  auto operator<=>(const Entry&) const = default;
  std::string text() const {
    return std::to_string(epoch) + " " + std::to_string(number) + " " + value;
  }
};

std::istream& operator>>(std::istream& in, Entry& entry) {
  return in >> entry.epoch >> entry.number >> entry.value;
}

// Lets one fiber at a time through a section that waits.
class Mutex {
 public:
  explicit Mutex(io::Fibers& fibers) : holder_(fibers, 1) {}

  template <class Section>
  std::string with(Instant deadline, const Section& section) {
    if (!holder_.push(true, deadline)) return "unavailable";
    std::string response = section();
    (void)holder_.pop();
    return response;
  }

 private:
  io::Queue<bool> holder_;
};

class Node {
 public:
  Node(io::Process& process, const NodeOptions& options)
      : process_(process), options_(options), storing_(process.fibers), leading_(process.fibers) {}

  Result<void> run() {
    TRY_VOID(load());
    TRY(listener, process_.streams.listen(options_.listen));
    process_.trace.event(io::Level::info, "register.listening", {{"address", listener->address()}});
    io::Group connections(process_.fibers);
    while (auto accepted = listener->accept(io::never)) {
      connections.start("connection", [this, stream = std::move(*accepted)] {
        const Result<std::string> request = receive_line(*stream, process_.fibers.now() + 1s);
        if (!request) return;
        const std::string response = respond(*request);
        if (send_line(*stream, response, process_.fibers.now() + 1s)) {
          (void)receive_line(*stream, process_.fibers.now() + 1s);  // Closing first could lose it.
        }
      });
    }
    connections.stop();
    return fail(Code::failed, "cannot accept connections");
  }

 private:
  std::string respond(const std::string& request) {
    std::istringstream words(request);
    std::string verb;
    Entry entry;
    words >> verb;
    const Instant soon = process_.fibers.now() + 1s;
    if (verb == "get") return leading_.with(soon, [&] { return lead(nullptr); });
    if (verb == "put" && words >> entry.value)
      return leading_.with(soon, [&] { return lead(&entry.value); });
    if (verb == "promise" && words >> entry.epoch)
      return storing_.with(soon, [&] { return promise(entry.epoch); });
    if (verb == "accept" && words >> entry)
      return storing_.with(soon, [&] { return accept(entry); });
    return "invalid request";
  }

  // --- as a replica ---

  std::string promise(std::uint64_t epoch) {
    if (epoch <= promised_ || !store(epoch, stored_)) return "refused";
    return "ok " + stored_.text();
  }

  std::string accept(const Entry& entry) {
    if (entry.epoch < promised_ || !store(entry.epoch, std::max(entry, stored_))) return "refused";
    return "ok";
  }

  Result<void> store(std::uint64_t promised, Entry entry) {
    const std::string text = std::to_string(promised) + " " + entry.text();
    (void)process_.disk.remove("state.new");
    TRY(file, process_.disk.open("state.new", io::Open::create_new));
    TRY_VOID(file->write_and_sync(0, std::as_bytes(std::span(text))));
    TRY_VOID(process_.disk.rename("state.new", "state"));
    TRY_VOID(process_.disk.sync_folder(""));
    promised_ = promised;
    stored_ = std::move(entry);
    return {};
  }

  Result<void> load() {
    const auto file = process_.disk.open("state", io::Open::existing);
    if (!file && file.error().code == Code::not_found) return {};
    if (!file) return std::unexpected(file.error());
    std::string text(line_bytes_max, '\0');
    TRY(size, (*file)->read(0, std::as_writable_bytes(std::span(text))));
    std::istringstream words(text.substr(0, size));
    if (!(words >> promised_ >> stored_))
      return fail(Code::corrupt, "cannot parse the file 'state'");
    return {};
  }

  // --- as the leader ---

  // A read also goes to a majority, which shows that no other node has taken over.
  std::string lead(const std::string* new_value) {
    if (!is_leader_ && !take_over()) return "unavailable";
    ++latest_.number;
    if (new_value != nullptr) latest_.value = *new_value;
    is_leader_ = !ask_majority("accept " + latest_.text()).empty();
    if (new_value != nullptr) return is_leader_ ? "ok" : "unknown";
    return is_leader_ ? "ok " + latest_.value : "unavailable";
  }

  bool take_over() {
    const std::uint64_t epoch = std::max(promised_, latest_.epoch) + 1;
    latest_.epoch = epoch;  // If this one is refused, the next attempt is higher.
    const std::vector<std::string> promises = ask_majority("promise " + std::to_string(epoch));
    if (promises.empty()) return false;
    Entry newest;
    for (const std::string& text : promises) {
      Entry theirs;
      std::istringstream words(text);
      words >> theirs;
      newest = std::max(newest, theirs);
    }
    PROBE_IF(newest > stored_, "register.new_leader_was_behind");
    if (options_.has_failover_bug) newest = stored_;  // BUG: trusts its own copy
    latest_ = {.epoch = epoch, .number = 0, .value = newest.value};
    process_.trace.event(io::Level::info, "register.leads",
                         {{"epoch", epoch}, {"value", latest_.value}});
    return true;
  }

  // Returns what follows "ok" in the responses of a majority, this node included, or nothing.
  std::vector<std::string> ask_majority(const std::string& request) {
    const std::size_t majority = options_.nodes.size() / 2 + 1;
    io::Queue<Result<std::string>> responses(process_.fibers, options_.nodes.size());
    io::Group calls(process_.fibers);
    for (const std::string& node : options_.nodes) {
      calls.start("call", [&] { responses.try_push(call(process_, node, request, 1s)); });
    }
    std::vector<std::string> agreed;
    for (std::size_t i = 0; i < options_.nodes.size() && agreed.size() < majority; ++i) {
      const auto response = responses.pop();
      if (response && *response && (*response)->starts_with("ok"))
        agreed.push_back((*response)->substr(2));
    }
    calls.stop();
    if (agreed.size() < majority) agreed.clear();
    return agreed;
  }

  io::Process& process_;
  const NodeOptions& options_;
  Mutex storing_, leading_;
  std::uint64_t promised_ = 0;  // This and stored_ are on the disk.
  Entry stored_;
  bool is_leader_ = false;
  Entry latest_;  // what this node has last proposed
};

}  // namespace

Result<void> serve(io::Process& process, const NodeOptions& options) {
  return Node(process, options).run();
}

Result<std::string> get(io::Process& process, const Addresses& nodes) {
  for (int round = 0; round < 2; ++round) {  // A replaced leader refuses once, and then takes over.
    for (const std::string& node : nodes) {
      const Result<std::string> response = call(process, node, "get", 4s);
      if (response && response->starts_with("ok ")) return response->substr(3);
    }
  }
  return fail(Code::retry_later, "no node can reach a majority");
}

Result<void> put(io::Process& process, const Addresses& nodes, const std::string& value) {
  if (value.empty() || value.size() > value_bytes_max ||
      value.find_first_of(" \t\n\v\f\r") != std::string::npos) {
    return fail(Code::invalid, "a value must be one word of at most 1,000 bytes");
  }
  for (const std::string& node : nodes) {
    const Result<std::string> response = call(process, node, "put " + value, 4s);
    if (response && *response == "ok") return {};
    // Sending it again could store it twice, around the write of another client.
    const bool had_no_effect =
        response ? *response == "unavailable" : response.error().code == Code::retry_later;
    if (!had_no_effect) return fail(Code::failed, "the value may or may not have been stored");
  }
  return fail(Code::retry_later, "no node can reach a majority");
}

}  // namespace replicated
