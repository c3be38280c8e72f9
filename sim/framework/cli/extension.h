// sim/framework/cli/extension.h
//
// Lets a module above `sim` add subcommands and a kind of file to the command line. main() fills
// in extension() before it calls program().
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "sim/framework/cli/verb.h"
#include "sim/framework/trace/story.h"

namespace perdure::sim::cli {

struct Extension {
  std::vector<VerbEntry> verbs;
  // Called for each subcommand. It may add options, and replace `verb` with a wrapper around it.
  void (*wrap)(CLI::App& command, std::unique_ptr<Verb>& verb) = nullptr;
  // Whether the file is of the extension's kind, and the trace of the run that it holds.
  bool (*owns)(const std::string& path) = nullptr;
  Result<std::unique_ptr<trace::Story>> (*trace)(const std::string& path) = nullptr;
};

inline Extension& extension() {
  static Extension instance;
  return instance;
}

}  // namespace perdure::sim::cli
