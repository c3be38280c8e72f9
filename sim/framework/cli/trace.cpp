// perdure-sim trace: the story of one seed, as lines, or as a picture.
//
//     perdure-sim trace TOKEN --node n1 --kind apply,commit
//     perdure-sim trace TOKEN --around event:84131
//     perdure-sim trace TOKEN --follow invocation:inv_1hG...
//     perdure-sim trace TOKEN --html run.html
//     perdure-sim trace TOKEN --out run.story
//     perdure-sim trace run.story
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/told.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/old_names.h"
#include "sim/framework/trace/page.h"
#include "sim/framework/trace/perfetto.h"
#include "sim/framework/trace/story_file.h"
#include "sim/framework/trace/view.h"

namespace perdure::sim::cli {
namespace {

class Trace final : public Verb {
 public:
  explicit Trace(CLI::App& command) {
    command.add_option("token", token_, "A replay token, a schedule file, or a file from --out")
        ->required();
    command.add_option("--node", nodes_, "Show only entries of these hosts")->type_name("HOST...");
    command
        .add_option("--kind", kinds_, "Show only these kinds, such as send,arrive,apply; or all")
        ->type_name("KINDS");
    command.add_option("--around", around_, "Show only entries near this event, given as event:N")
        ->type_name("EVENT");
    command.add_option("--span", choice_.span, "Number of events on each side of --around")
        ->type_name("N")
        ->capture_default_str();
    command
        .add_option("--follow", follow_,
                    "Show entries that mention this invocation ID, key or other text,\nand the "
                    "causes that connect them")
        ->type_name("TEXT");
    command.add_option("--name", choice_.name, "Show only entries that contain this text")
        ->type_name("TEXT");
    command.add_option("--html", html_, "Write a self-contained HTML timeline")->type_name("FILE");
    command
        .add_option("--perfetto", perfetto_, "Write Chrome trace JSON, which ui.perfetto.dev opens")
        ->type_name("FILE");
    command
        .add_option("--out", out_,
                    "Save the whole trace; `trace` and `why` of any build can read it")
        ->type_name("FILE");
    command.add_flag("--json", json_, "Print one line of JSON for each entry");
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto ready = make_choice();
    if (!ready) return complain(ready.error());
    const auto story = find_story(token_, force_);
    if (!story) return complain(story.error());
    if (!html_.empty() || !perfetto_.empty() || !out_.empty()) return write(**story);
    print(**story);
    return all_passed;
  }

 private:
  static int complain(const Error& error) {
    std::cerr << error.detail << "\n";
    return bad_usage;
  }

  Result<void> make_choice() {
    for (const std::string& node : nodes_) choice_.nodes.insert({node, current_host_names(node)});
    TRY_VOID(trace::choose_kinds(choice_, kinds_));
    if (!around_.empty()) {
      TRY(event, event_number(around_));
      choice_.around = event;
    }
    constexpr std::string_view prefix = "invocation:";
    choice_.follow = follow_.starts_with(prefix) ? follow_.substr(prefix.size()) : follow_;
    return {};
  }

  int write(const trace::Story& story) const {
    const auto file = [](const std::string& path, auto make) -> Result<void> {
      if (path.empty()) return {};
      TRY_VOID(trace::write_file(path, make()));
      std::cout << "wrote " << path << "\n";
      return {};
    };
    const auto done = [&]() -> Result<void> {
      TRY_VOID(file(html_, [&] {
        return trace::page_of(story, command_text({"replay", story.about.token}));
      }));
      TRY_VOID(file(perfetto_, [&] { return trace::perfetto_of(story); }));
      return file(out_, [&] { return trace::to_bytes(story); });
    }();
    return done ? static_cast<int>(all_passed) : complain(done.error());
  }

  void print(const trace::Story& story) const {
    const std::vector<std::uint64_t> numbers = trace::chosen(story, choice_);
    if (json_) {
      for (const std::uint64_t number : numbers) std::cout << trace::json_of(story, number) << "\n";
      return;
    }
    const bool colour = ::isatty(STDOUT_FILENO) != 0;
    std::cout << trace::opening_of(story) << trace::column_heads();
    for (const std::uint64_t number : numbers) {
      std::cout << trace::line_of(story, number, colour) << "\n";
    }
    std::cout << fmt::format("{} of {} trace entries shown\n", numbers.size(), story.size())
              << trace::verdict_of(story);
  }

  std::string token_, kinds_, around_, follow_, html_, perfetto_, out_;
  std::vector<std::string> nodes_;
  trace::Choice choice_;
  bool json_ = false, force_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_trace(CLI::App& command) { return std::make_unique<Trace>(command); }

}  // namespace perdure::sim::cli
