"""Usage: ./dev new KIND NAME

Creates the files for a new item, and prints the steps that remain.

    ./dev new command Postpone         a command of the partition processor, with its text fixture
    ./dev new endpoint postponed       an endpoint of the admin API
    ./dev new fault disk/LostSector    a kind of fault for the simulator
    ./dev new scenario log/full_disk   a simulation scenario
    ./dev new table Lease              a row type in a partition's tables, with its test
    ./dev new mutant L99               a deliberate bug for mutation testing
"""
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

COMMAND = """// {name}: describe who sends this command, what it changes, and when it has no effect.
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {{

void reads(Gather& gather, const wire::{name}& {snake}) {{
  gather.have(tables::live_key({snake}.id));
}}

void on(Context& context, const wire::{name}& {snake}) {{
  Live* live = context.live({snake}.id);
  if (!live) return;
}}

}}  // namespace perdure::processor
"""
COMMAND_TEST = """# State in one sentence what {name} guarantees, then list the steps that show it.
# To fill in the expected output, run this command and review the diff:
#   build/release/tests/tests_engine_processor_apply_script {path} --rewrite
"""
COMMAND_NEXT = """Next steps:
  engine/wire/command.h: add the struct.
  engine/wire/command_kinds.h: add it at the end of the list, with a new number and its feature level.
  sim/perdure/model/reference: say what it does to the reference model.
  {test}: write the fixture.
  docs/glossary.md: define the term if it is new."""
ENDPOINT = """// {title}: describe what this endpoint reports or changes.
#include <nlohmann/json.hpp>

#include "engine/admin/routes.h"
#include "engine/admin/text.h"

namespace perdure::admin {{

MaybeReply get_{name}(Call& call) {{
  nlohmann::ordered_json body{{{{"version", call.options.version}}}};
  return json_reply(200, body);
}}

}}  // namespace perdure::admin
"""
ENDPOINT_NEXT = """Next steps:
  engine/admin/routes.h, routes.cpp: declare get_{name} and add its route, summary and contract.
  tests/engine/admin/golden/requests.json: add a request and its complete response.
  docs/user: document the endpoint."""
FAULT = """// faults/{folder}/{snake}.h
//
// Describe the real failure that this fault models. It lasts between 100 ms and 10 s.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {{

struct {name} {{
  static constexpr Kind kind = Kind::{snake};
  static constexpr std::string_view name = "{snake}";
  static constexpr std::string_view story = "Describe the fault in one sentence.";
  static constexpr double per_minute = 1;  // for each node, in the "rough" profile

  std::string host;
  Duration lasts = {{}};

  template <class Self, class Visit>
  static void fields(Self& self, Visit&& visit) {{
    visit("host", self.host);
    visit("lasts", self.lasts);
  }}
  static {name} draw(Drawer& draw, const Victims& victims) {{
    {name} fault = {{.host = draw.one_of(victims.nodes)}};
    fault.lasts = draw.span(std::chrono::milliseconds(100), std::chrono::seconds(10));
    return fault;
  }}
}};

}}  // namespace perdure::faults
"""
FAULT_NEXT = """Next steps:
  engine/io: check that the interface lists this failure under "Allowed", and add it if not.
  faults/kind.h: add {snake} at the end, because the order of the kinds must not change.
  faults/fault.h: include the header, and add {name} to Fault at the same position.
  sim/framework/nemesis.cpp: inject the fault. The compiler reports where.
  sim/framework/scenario.proto: add message {name} and a field in Op.
  docs/user/scenarios.md: add a row to the table of faults.
  scenarios/{folder}: add a scenario that triggers the fault, with ./dev new scenario {folder}/NAME"""
TABLE = """// engine/tables/{snake}.h
//
// {name}: describe what a row holds, which command writes it, and when it is deleted.
#pragma once

#include "engine/tables/keys.h"
#include "engine/wire/codec.h"

namespace perdure::tables {{

struct {name}Row {{
  WallTime until;
  static constexpr auto fields = wire::list(wire::field(1, "until", &{name}Row::until));
}};

// The key determines the order of the rows. The partition key, if there is one, comes first.
inline Key {snake}_key(const wire::InvocationId& id) {{
  return Key().be(static_cast<std::uint8_t>({snake}_kind)).id(id);
}}

}}  // namespace perdure::tables
"""
TABLE_TEST = """#include "engine/tables/{snake}.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace perdure::tables {{
namespace {{

wire::InvocationId id_of(std::uint64_t partition_key, std::uint64_t low) {{
  return {{.partition_key = partition_key, .uuid = {{.high = 0, .low = low}}}};
}}

TEST({name}, KeysSortByPartitionKeyWithinTheirKind) {{
  const std::string first = {snake}_key(id_of(1, 0xFFFF)).str();
  const std::string second = {snake}_key(id_of(2, 0)).str();
  EXPECT_LT(first, second);
  const KeyRange all = all_of({snake}_kind);
  EXPECT_LE(all.from, first);
  EXPECT_LT(second, all.to);
}}

TEST({name}, RowSurvivesEncodingAndDecoding) {{
  const {name}Row row{{.until = WallTime(std::chrono::seconds(7))}};
  const auto read = wire::decode<{name}Row>(wire::encode(row));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->until, row.until);
}}

}}  // namespace
}}  // namespace perdure::tables
"""
TABLE_NEXT = """Next steps:
  engine/tables/row_kinds.h: add {snake} as a CONSTANT, with a new number and its feature level.
  tests/engine/processor/show_rows.h: print the row.
  sim/perdure/check/debt.cpp: decide whether a row that remains after a run is leaked state.
  engine/processor: name the row in the `reads` of each command that reads it.
  docs/glossary.md: define the term if it is new."""
SCENARIO = """# Describe the failure and why the server should survive it. Link a public report if there is one.
description: "State in one sentence the guarantee that this scenario tests."
reaches: "client.add.answered"
time {{ chaos_ms: 20000 }}
workload {{ clients: 3 operations: 30 mix {{ operation: "add" weight: 5 }} }}
swarm {{ profile: "mild" only: ["slow_network"] }}
nemesis {{ at_ms: 5000 op {{ power_loss {{ host: "n1" restart_after_ms: 100 }} }} }}
"""
SCENARIO_NEXT = """Next steps:
  {path}: edit the description, the marks to reach and the faults. sim/framework/scenario.proto lists the fields.
  Try it with ./dev sim --scenario {name} --seeds 100
  ./dev test --all now runs it with a few seeds."""
MUTANT = """id: "{name}"  class: EASY  expect: "PP-3"  kind: EXPR
description: "Describe the bug in one sentence."
edit {{ file: "engine/…"  old: "the correct code, which must occur once in the file"  new: "the wrong code" }}
"""
MUTANT_NEXT = """Next steps:
  {path}: fill in the fields. tests/plants/README.md describes them.
  Try it with build/release/perdure-sim mutate --only {name}"""


def snake(name):
    return re.sub(r"(?<!^)(?=[A-Z])", "_", name).lower()


def files_for(kind, name):
    """The files to write, and a text that says what is next."""
    if kind == "command":
        if not re.fullmatch(r"([A-Z][a-z]+)+", name):
            raise SystemExit(f"invalid command name '{name}': use CamelCase, such as Postpone")
        test = f"tests/engine/processor/apply/{snake(name)}.txt"
        return {
            f"engine/processor/on_{snake(name)}.cpp": COMMAND.format(name=name, snake=snake(name)),
            test: COMMAND_TEST.format(name=name, path=test),
        }, COMMAND_NEXT.format(test=test)
    if kind == "endpoint":
        if not re.fullmatch(r"[a-z]+(_[a-z]+)*", name):
            raise SystemExit(f"invalid endpoint name '{name}': use snake_case, such as postponed")
        title = name.replace("_", " ").capitalize()
        return {f"engine/admin/{name}.cpp": ENDPOINT.format(name=name, title=title)}, ENDPOINT_NEXT.format(name=name)
    if kind == "fault":
        found = re.fullmatch(r"(bucket|clock|disk|network|process)/((?:[A-Z][a-z]+)+)", name)
        if not found:
            raise SystemExit(f"invalid fault name '{name}': use a directory of faults/ and CamelCase, such as disk/LostSector")
        folder, name = found.groups()
        words = {"folder": folder, "name": name, "snake": snake(name)}
        return {f"faults/{folder}/{snake(name)}.h": FAULT.format(**words)}, FAULT_NEXT.format(**words)
    if kind == "table":
        if not re.fullmatch(r"([A-Z][a-z]+)+", name):
            raise SystemExit(f"invalid table name '{name}': use CamelCase, such as Lease")
        words = {"name": name, "snake": snake(name)}
        return {
            f"engine/tables/{snake(name)}.h": TABLE.format(**words),
            f"tests/engine/tables/{snake(name)}_test.cpp": TABLE_TEST.format(**words),
        }, TABLE_NEXT.format(**words)
    if kind == "scenario":
        if not re.fullmatch(r"[a-z]+/[a-z0-9]+(_[a-z0-9]+)*", name):
            raise SystemExit(f"invalid scenario name '{name}': use a directory and snake_case, such as log/full_disk")
        path = f"scenarios/{name}.txtpb"
        return {path: SCENARIO.format()}, SCENARIO_NEXT.format(name=name, path=path)
    if kind in ("mutant", "plant"):  # "plant" is the former name
        if not re.fullmatch(r"\w+", name):
            raise SystemExit(f"invalid mutant name '{name}': use letters and digits, such as L99")
        path = f"tests/plants/{name}.txtpb"
        return {path: MUTANT.format(name=name)}, MUTANT_NEXT.format(name=name, path=path)
    raise SystemExit(f"unknown kind '{kind}'\n\n{__doc__}")


# What is done by hand for a new command or endpoint, so that its template compiles.
BY_HAND = {
    "command": """#include "engine/processor/context.h"
namespace perdure::wire { struct PostponeIt { InvocationId id; }; }
""",
    "endpoint": """#include "engine/admin/routes.h"
namespace perdure::admin { MaybeReply get_late_ones(Call&); }
""",
    "fault": "",
    "table": "",
}


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}")


def try_out(kind, file, compiler, simulator):
    if kind == "fault":
        file.write_text(file.read_text().replace("Kind::lost_sector", "Kind::pause"))
    if kind == "table":
        header = f'#include "{file.with_name("night_lease.h")}"'
        text = file.read_text().replace("night_lease_kind", "Kind::lock")
        file.write_text(text.replace('#include "engine/tables/night_lease.h"', header))
    if file.suffix in (".cpp", ".h"):
        whole = file.with_name("whole.cpp")
        whole.write_text(BY_HAND[kind] + f'#include "{file}"\n')
        run(compiler, "-std=c++23", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-iquote", ROOT, whole)
    if kind == "scenario":
        run(simulator, "run", "--scenario", file, "--seeds", "1")
    if kind == "mutant":
        text = file.read_text().replace("engine/…", "engine/base/check.h")
        file.write_text(re.sub(r'old: ".*?"', 'old: "#pragma once"', text))
        run(simulator, "mutate", "--check", "--source", ROOT, "--mutants", file)


def self_test(compiler, simulator):
    """Fill in every template, and pass the result through the compiler or the simulator."""
    things = {"command": "PostponeIt", "endpoint": "late_ones", "fault": "disk/LostSector", "table": "NightLease",
              "scenario": "log/some_day", "mutant": "X1"}
    assert all(f"./dev new {kind} " in __doc__ for kind in things)
    for kind, name in things.items():
        files, following = files_for(kind, name)
        assert files and following
        assert all("{name}" not in text and text.strip() for text in files.values()), files
        with tempfile.TemporaryDirectory() as folder:
            for path, text in files.items():
                file = pathlib.Path(folder) / pathlib.Path(path).name
                file.write_text(text)
                try_out(kind, file, compiler, simulator)
    assert "engine/processor/on_postpone_it.cpp" in files_for("command", "PostponeIt")[0]
    assert "faults/disk/lost_sector.h" in files_for("fault", "disk/LostSector")[0]
    assert "tests/engine/tables/night_lease_test.cpp" in files_for("table", "NightLease")[0]
    assert files_for("plant", "X1") == files_for("mutant", "X1")
    assert "scenarios/log/some_day.txtpb" in files_for("scenario", "log/some_day")[0]


if __name__ == "__main__":
    if sys.argv[1:2] == ["--self-test"]:
        self_test(*sys.argv[2:])
        sys.exit(0)
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    files, following = files_for(sys.argv[1], sys.argv[2])
    for path, text in files.items():
        if (ROOT / path).exists():
            raise SystemExit(f"{path} already exists; choose another name")
        (ROOT / path).parent.mkdir(parents=True, exist_ok=True)
        (ROOT / path).write_text(text)
        print(f"wrote {path}")
    print(following)
