#include "sim/perdure/workloads/scripts/s3_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "engine/s3/bucket.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/fakes/s3/service.h"

namespace perdure::sim {
namespace {

constexpr std::string_view s3_prefix = "backups/";
constexpr std::string_view contested_key = "catalog";
constexpr std::size_t s3_part_bytes = 100;
// Shorter than the lifetime of a token, so that an operation needs at most one new token.
constexpr Duration s3_operation_timeout = std::chrono::seconds(10);

// Compares the results of the clients with the changes in the service. Keys have no prefix.
class S3Checker {
 public:
  void attach(Experiment& experiment) { experiment_ = &experiment; }

  void expect(bool holds, const char* check, const std::string& detail) {
    if (!holds) experiment_->report({.check = check, .subject = "object", .detail = detail});
  }

  void changed(const std::string& key, const S3Service::Object* before,
               const S3Service::Object* after) {
    if (after == nullptr) {
      stored_.erase(key);
      removed_.insert(key);
    } else if (key == contested_key) {
      const std::string& value = after->bytes;
      expect(!conflicted_.contains(value), "s3-conditional-put",
             value + " was written after its put had reported a conflict");
      expect(predecessors_.at(value) == (before != nullptr ? before->bytes : ""),
             "s3-conditional-put", value + " replaced a version that its client had not read");
      written_.insert(value);
    } else {
      expect(after->bytes == contents_.at(key), "s3-upload", key + " has the wrong content");
      stored_.insert(key);
    }
  }

  void putting(const std::string& value, const std::string& read) { predecessors_[value] = read; }
  void put(const std::string& value, const Result<std::string>& etag) {
    if (etag) {
      expect(written_.contains(value) && *etag == S3Service::etag_of(value), "s3-conditional-put",
             "the put of " + value + " succeeded without its effect, or with another's ETag");
    } else if (etag.error().code == Code::conflict) {
      conflicted_.insert(value);
      experiment_->universe().recorder.count("check.s3.conflict", 1);
      expect(!written_.contains(value), "s3-conditional-put",
             "the put of " + value + " reported a conflict, but had its effect");
    }
  }
  bool was_written(const std::string& value) const { return written_.contains(value); }
  bool has_any_write() const { return !written_.empty(); }

  void uploading(const std::string& key, std::string bytes) { contents_[key] = std::move(bytes); }
  const std::string& content(const std::string& key) const { return contents_.at(key); }
  bool was_attempted(const std::string& key) const { return contents_.contains(key); }
  bool is_stored(const std::string& key) const { return stored_.contains(key); }
  bool was_removed(const std::string& key) const { return removed_.contains(key); }

 private:
  Experiment* experiment_ = nullptr;
  std::map<std::string, std::string> predecessors_;  // of the contested object's values
  std::set<std::string> written_, conflicted_;       // likewise
  std::map<std::string, std::string> contents_;      // of files, by key
  std::set<std::string> stored_, removed_;           // keys of files
};

class S3User {
 public:
  S3User(io::World& world, const S3Service& service, S3Checker& checker, std::string name)
      : world_(world),
        checker_(checker),
        name_(std::move(name)),
        bucket_({world.clock, world.fibers, world.http, world.random, world.trace},
                {.bucket = std::string(S3Service::bucket),
                 .prefix = std::string(s3_prefix),
                 .endpoint = s3::Endpoint{.scheme = "http", .authority = "s3:9000"}},
                [&service](Instant) -> Result<s3::Lease> {
                  return s3::Lease{.credentials = {"key", "secret", service.issue_token()}};
                },
                {.retry = {.stall = std::chrono::seconds(2)}, .part_bytes = s3_part_bytes}) {}

  // Returns whether every operation had a definite result.
  bool run_round() {
    bool definite = true;
    for (const auto step : {&S3User::replace, &S3User::upload, &S3User::replace, &S3User::read,
                            &S3User::list, &S3User::remove}) {
      const Result<void> done = (this->*step)();
      if (done) continue;
      definite = false;
      const Code code = done.error().code;
      if (code == Code::cancelled) break;
      checker_.expect(code == Code::failed || code == Code::timed_out, "s3-error",
                      fmt::format("{}: {}", name_of(code), done.error().detail));
    }
    return definite;
  }

 private:
  Instant deadline() const { return world_.fibers.now() + s3_operation_timeout; }
  std::uint64_t below(std::uint64_t n) { return world_.random.below("s3.user", n); }

  Result<void> replace() {
    const bool exists = checker_.has_any_write();
    const Result<io::Object> read = bucket_.get(contested_key, deadline());
    if (!read && read.error().code != Code::not_found) return std::unexpected(read.error());
    checker_.expect(read ? checker_.was_written(read->bytes) : !exists, "s3-read",
                    "the contested object is missing, or has a value that nobody wrote");
    const std::string value = fmt::format("'value {} of {}'", ++sequence_, name_);
    checker_.putting(value, read ? read->bytes : "");
    const Result<std::string> etag = bucket_.put(
        contested_key, value,
        read ? io::PutIf{io::PutIf::Kind::etag, read->etag} : io::PutIf{io::PutIf::Kind::absent},
        deadline());
    checker_.put(value, etag);
    if (!etag && etag.error().code != Code::conflict) return std::unexpected(etag.error());
    return {};
  }

  Result<void> upload() {
    const std::string key = fmt::format("{}/file {}+%&", name_, ++sequence_);
    std::string bytes(below(4 * s3_part_bytes), '\0');
    for (char& byte : bytes) byte = static_cast<char>(below(256));
    checker_.uploading(key, bytes);
    std::string_view rest = bytes;
    const auto source = [&](std::size_t size_max) -> Result<std::string> {
      std::string piece(rest.substr(0, 1 + below(size_max)));
      rest.remove_prefix(piece.size());
      return piece;
    };
    TRY_VOID(bucket_.put_stream(key, bytes.size(), source, deadline()));
    checker_.expect(checker_.is_stored(key), "s3-upload", key + " is missing after its upload");
    files_.insert(key);
    return {};
  }

  Result<void> read() {
    if (files_.empty()) return {};
    const std::string& key = *files_.rbegin();
    const std::string& bytes = checker_.content(key);
    const std::uint64_t at = below(bytes.size() + 10);
    const std::uint64_t size = below(2 * s3_part_bytes);
    TRY(whole, bucket_.get(key, deadline()));
    TRY(range, bucket_.get_range(key, at, size, deadline()));
    checker_.expect(whole.bytes == bytes && range == bytes.substr(std::min(at, bytes.size()), size),
                    "s3-read", "a read of " + key + " returned the wrong bytes");
    return {};
  }

  // A file whose upload failed may be listed too.
  Result<void> list() {
    TRY(keys, bucket_.list(name_ + "/", deadline()));
    const auto is_own = [&](const std::string& key) {
      return key.starts_with(name_) && checker_.was_attempted(key);
    };
    checker_.expect(std::ranges::adjacent_find(keys, std::greater_equal()) == keys.end() &&
                        std::ranges::includes(keys, files_) && std::ranges::all_of(keys, is_own),
                    "s3-read", "the listing of " + name_ + " omits, repeats or invents a key");
    return {};
  }

  Result<void> remove() {
    if (files_.size() <= 4) return {};
    const std::string key = files_.extract(files_.begin()).value();
    TRY_VOID(bucket_.remove(key, deadline()));
    checker_.expect(checker_.was_removed(key), "s3-upload", key + " was not removed");
    return {};
  }

  io::World& world_;
  S3Checker& checker_;
  const std::string name_;
  s3::Bucket bucket_;
  std::uint64_t sequence_ = 0;
  std::set<std::string> files_;  // uploaded for certain, and no removal was attempted
};

}  // namespace

Verdict s3_client(const Config& config) {
  // These outlive the fibers that use them.
  S3Service service;
  S3Checker checker;
  bool healed = false;
  std::uint64_t working = 0;

  Experiment experiment(config);
  Universe& universe = experiment.universe();
  Dice dice = experiment.dice("s3.shape");
  checker.attach(experiment);
  service.configure(
      universe,
      {.fault_percent = experiment.setting("limit.fault_percent", dice.below(50)),
       .page_keys = experiment.setting("limit.page_keys", dice.between(1, 4)),
       .unquoted_conditions = experiment.setting("limit.unquoted_conditions", dice.below(2)) != 0},
      [&checker](const std::string& key, const auto* before, const auto* after) {
        checker.changed(key.substr(s3_prefix.size()), before, after);
      });
  universe.add_host({.name = "s3"}).start(on_shard_0([&service](io::World& world) {
    const auto server = world.http.serve(
        "0.0.0.0:9000", {}, [&](io::Exchange& exchange) { service.serve(world, exchange); });
    CHECK(server);
    std::ignore = world.fibers.sleep_until(io::never);
    (*server)->stop(world.fibers.now());
  }));

  faults::Victims victims = {.nodes = {"s3"}};
  working = experiment.setting("workload.clients", dice.between(2, 4));
  for (std::uint64_t number = 1; number <= working; ++number) {
    const std::string name = fmt::format("client{}", number);
    victims.helpers.push_back(name);
    universe.add_host({.name = name, .helper = true}).start(on_shard_0([&, name](io::World& world) {
      S3User user(world, service, checker, name);
      while (true) {
        const bool is_last = healed;
        if (user.run_round() && is_last) break;
        const std::chrono::milliseconds pause(world.random.below("s3.pause", 500));
        if (!world.fibers.sleep_until(world.fibers.now() + pause)) return;
      }
      --working;
    }));
  }
  if (experiment.chaos(victims, experiment.setting_ms("time.chaos_ms", std::chrono::seconds(40)))) {
    service.stop_faults();
    healed = true;
    experiment.heal(experiment.setting_ms("time.heal_ms", std::chrono::minutes(2)),
                    [&] { return working == 0; });
  }
  return experiment.verdict();
}

}  // namespace perdure::sim
