// Drives reshard::Change from text. Each command but `loglet` prints the next step.
//
//   start wanted=3 [cluster=5] [build=5] [reserve=100] [alone]     a node starts
//   inspected first=0 count=2 [folders=0,1]
//   loglet stream=0 partition=1|metadata [n=1] [trim=0] [last=0] [records=1,2] [sealed]
//                                            adds to the inventory of the next `opened` or `copied`
//   opened [live=0] [free=1000] | copied | removed | committed
//   failed [cancelled]
#include "engine/reshard/change.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/base/match.h"
#include "engine/log/chain.h"
#include "tests/support/script_fields.h"

namespace perdure::reshard {
namespace {

std::uint32_t small(const tests::Command& c, const std::string& field,
                    std::uint32_t otherwise = 0) {
  return static_cast<std::uint32_t>(tests::number(c, field, otherwise));
}

std::string text(Streams streams) {
  return std::to_string(streams.first) + ".." + std::to_string(streams.end() - 1);
}

std::string text(const Step& step) {
  return match(
      step, [](const Inspect&) { return std::string("inspect"); },
      [](const Remove& remove) {
        std::string out = "remove";
        for (const std::uint32_t number : remove.streams) out += " " + std::to_string(number);
        return out;
      },
      [](const Open& open) { return "open " + text(open.source); },
      [](const Copy& copy) { return "copy to " + text(copy.target); },
      [](const Commit& commit) { return "commit " + text(commit.target); },
      [](const Serve& serve) {
        const std::string why = serve.why_unchanged.empty() ? "" : ": " + serve.why_unchanged;
        return "serve on " + text(serve.streams) + why;
      },
      [](const Refuse& refuse) { return "refuse: " + refuse.why.detail; });
}

StoredLoglet loglet_of(const tests::Command& c) {
  const LogletId id = c.fields.at("partition") == "metadata"
                          ? LogletId(UINT64_MAX - 2)
                          : log::loglet_id(PartitionId(small(c, "partition")), small(c, "n", 1));
  StoredLoglet loglet{.stream = small(c, "stream"),
                      .state = {.loglet = id,
                                .trim_point = Offset(small(c, "trim")),
                                .last = Offset(small(c, "last")),
                                .sealed = tests::has_word(c, "sealed")}};
  for (const auto offset : tests::numbers<std::uint64_t>(c, "records"))
    loglet.records.insert(offset);
  return loglet;
}

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    if (c.verb == "loglet") {
      inventory_.push_back(loglet_of(c));
      return "";
    }
    const std::optional<Step> step = answer(c);
    return (step ? text(*step) : "unknown command") + "\n";
  }

 private:
  std::optional<Step> answer(const tests::Command& c) {
    if (c.verb == "start") {
      change_.emplace(Change::Options{.wanted = small(c, "wanted"),
                                      .reserve_bytes = tests::number(c, "reserve", 100),
                                      .features_of_build = small(c, "build", 5),
                                      .features_of_cluster = small(c, "cluster", 5),
                                      .is_alone = tests::has_word(c, "alone")});
      return Inspect{};
    }
    if (c.verb == "inspected") {
      return change_->inspected({.first = small(c, "first"), .count = small(c, "count")},
                                tests::numbers<std::uint32_t>(c, "folders"));
    }
    if (c.verb == "opened") {
      return change_->opened(std::exchange(inventory_, {}), tests::number(c, "live"),
                             tests::number(c, "free", 1000));
    }
    if (c.verb == "copied") return change_->copied(std::exchange(inventory_, {}));
    if (c.verb == "removed") return change_->removed();
    if (c.verb == "committed") return change_->committed();
    if (c.verb != "failed") return std::nullopt;
    return change_->failed(tests::has_word(c, "cancelled") ? Error{Code::cancelled, "cancelled"}
                                                           : Error{Code::failed, "disk error"});
  }

  std::optional<Change> change_;
  Inventory inventory_;
};

}  // namespace
}  // namespace perdure::reshard

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::reshard::Driver());
}
