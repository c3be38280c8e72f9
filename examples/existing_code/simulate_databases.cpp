// SQLite and LevelDB, as the system has them, under crashes and power cuts. After each restart a
// database must be intact, and have every commit that it had acknowledged.
#include <string>
#include <vector>

#include "programs.h"
#include "sim/posix/posix.h"

using namespace perdure;
using namespace std::chrono_literals;

namespace {

framework::Scenario counter(std::string name, int (*main)(int, char**),
                            const std::vector<std::string>& arguments,
                            framework::FileSystem file_system = framework::FileSystem::posix) {
  const auto body = [=](framework::Simulation& simulation) {
    long committed = 0;
    bool is_last_start = false;
    bool has_opened = false;
    const auto check = [&](std::string_view text) {
      const std::string line(text);
      // SQLite also calls a read error corruption. Real damage is still there when the faults stop.
      if (line.starts_with("corrupt") && is_last_start) simulation.fail("intact", line);
      if (line.starts_with("committed ")) committed = std::stol(line.substr(10));
      if (!line.starts_with("found ")) return;
      has_opened = is_last_start;
      if (std::stol(line.substr(6)) < committed)
        simulation.fail("durable", line + " after commit " + std::to_string(committed));
    };
    simulation.add_node("n1", posix::program(main, arguments, {.on_line = check}));
    simulation.use_file_system(file_system);
    simulation.add_final_client("last", [&](io::Process& client) {
      is_last_start = true;
      while (!has_opened) (void)client.fibers.sleep_until(client.fibers.now() + 100ms);
    });
    simulation.run();
  };
  return {.name = std::move(name), .body = body};
}

framework::Scenario on_leveldb(std::string name, framework::FileSystem file_system) {
  framework::Scenario scenario =
      counter(std::move(name), leveldb_counter_main, {"counter"}, file_system);
  // LevelDB 1.23 also loses commits if it cannot read its directory or its log when it opens.
  scenario.without_faults = {"io_error", "read_errors"};
  return scenario;
}

}  // namespace

int main(int argc, char** argv) {
  return framework::run_program(argc, argv,
                                {counter("sqlite_extra", sqlite_counter_main, {"counter", "EXTRA"}),
                                 counter("sqlite_off", sqlite_counter_main, {"counter", "OFF"}),
                                 on_leveldb("leveldb", framework::FileSystem::posix),
                                 on_leveldb("leveldb_ordered", framework::FileSystem::ordered)});
}
