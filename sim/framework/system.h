// What the system under test adds to the framework, beyond its scenarios' own code.
//
// Perdure's simulation fills in all of it (sim/perdure/system.cpp). A program that links only the
// framework gets the defaults. The linker makes the connection, so a test that builds a Universe
// by hand needs no initialization.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/world.h"
#include "sim/framework/scenario.h"
#include "sim/framework/scenario_texts.h"
#include "sim/framework/triggers.h"
#include "sim/framework/world/table_engine.h"

namespace perdure::sim {

namespace text {
class Application;
}

struct SystemUnderTest {
  // The source that replay tokens name. Empty if it is unknown.
  std::string_view commit;
  bool is_modified = false;

  std::span<const Scenario> scenarios;
  std::span<const ScenarioText> scenario_files;
  // Seed n of `every_server` runs the scenario mix[n % mix.size()]. If empty, there is no mix.
  std::span<const std::string_view> mix;
  // The scenario that runs a file which names none. If empty, it is the default scenario.
  std::string_view scenario_of_files;
  std::vector<std::string_view> operations;  // the names that a file's `mix` may give weights to
  std::span<const Trigger> triggers;         // the marks, besides probes, at which faults strike

  // The settings that the shrinker lowers, in order. If empty, it tries every "limit." setting.
  struct Shrinkable {
    std::string_view setting;
    std::uint64_t least = 0;
  };
  std::span<const Shrinkable> shrinkable;

  // Each of these functions may be null.

  // Without it, every call of a shard's io::Http fails.
  std::unique_ptr<io::Http> (*http)(Shard& shard, io::Streams& streams, io::Clock& clock,
                                    io::Trace& trace) = nullptr;
  // Used instead of the in-memory tables in the runs that have UniverseOptions::rocks.
  std::unique_ptr<TableEngine> (*table_engine)(Universe& universe, Host& host, Life life) = nullptr;
  // How many bytes at the start of a file may be corrupted. Without it, all may.
  std::uint64_t (*corruptible_bytes)(std::string_view path, const std::string& content) = nullptr;

  // Without these, a scenario file may have no `application`.
  using Fails = std::function<bool(const text::Application&)>;
  Result<void> (*validate_application)(std::string_view scenario,
                                       const text::Application& application) = nullptr;
  text::Application (*shrink_application)(text::Application application,
                                          const Fails& fails) = nullptr;

  std::string_view focus_table;  // see focus.h; if empty, no seed has a focus

  // The versions of the libraries that can change a run, such as "RocksDB 7.8.3, zstd 1.5.4".
  // Replay tokens carry a hash of this text, unless it is empty.
  std::string libraries;

  std::span<const std::string_view> procedures;  // the scenarios that `sweep` runs by default
  // Makes a Universe::name_frame for one run. It may be null.
  std::function<std::string(std::string_view frame)> (*frame_namer)() = nullptr;
};

const SystemUnderTest& system_under_test();

}  // namespace perdure::sim

// A weak reference takes nothing from a static library, so the library that defines this function
// must also give the linker --undefined=perdure_describe_system.
extern "C" [[gnu::weak]] void perdure_describe_system(perdure::sim::SystemUnderTest& system);
