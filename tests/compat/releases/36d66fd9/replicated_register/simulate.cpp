// The simulation as a program. `simulate --help` lists its subcommands.
#include "scenarios.h"

int main(int argc, char** argv) {
  return perdure::framework::run_program(
      argc, argv, {replicated::correct_register(), replicated::register_with_failover_bug()});
}
