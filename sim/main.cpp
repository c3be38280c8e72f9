// perdure-sim: runs seeds, replays one, tells its story, examines itself.
//
//     perdure-sim run --seeds 1000 --jobs 2
//     perdure-sim replay S2-af70091c2d3e-3fa2c1d0-journal-77120
//     perdure-sim doctor
//
// Each verb is a file in sim/framework/cli; the exit codes stand in sim/framework/cli/report.h.
#include "sim/program.h"
#include "sim/tools/service_test/commands.h"
#include "sim/tools/upgrade_check/command.h"

int main(int argc, char** argv) {
  perdure::sim::service_test::add_commands();
  perdure::sim::upgrade_check::add_command();
  return perdure::sim::program(argc, argv);
}
