// The register as a real program: a node, or a client.
#include <iostream>

#include "net/runner/runner.h"
#include "register.h"

using namespace perdure;

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  const std::string verb = argc > 1 ? words[1] : "";
  const int first_node = verb == "serve" ? 4 : verb == "put" ? 3 : verb == "get" ? 2 : argc;
  if (argc <= first_node) {
    std::cerr << "usage: register serve DATA_DIR ADDRESS NODE...\n"
                 "       register put VALUE NODE...\n"
                 "       register get NODE...\n";
    return 64;
  }
  const replicated::Addresses nodes(words.begin() + first_node, words.end());

  Result<void> outcome;
  const Result<void> ran =
      runner::run({.data_dir = verb == "serve" ? words[2] : ""}, [&](io::Process& process) {
        if (verb == "serve") {
          outcome = replicated::serve(process, {.listen = words[3], .nodes = nodes});
        } else if (verb == "put") {
          outcome = replicated::put(process, nodes, words[2]);
        } else if (const Result<std::string> value = replicated::get(process, nodes)) {
          std::cout << *value << "\n";
        } else {
          outcome = std::unexpected(value.error());
        }
      });
  if (ran && outcome) return 0;
  std::cerr << (ran ? outcome : ran).error().detail << "\n";
  return 1;
}
