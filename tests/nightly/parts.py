"""The parts of the nightly suite. To add one, write a function and add a row to PARTS.

The first line of the function's docstring appears in `./dev nightly --help`.
"""
import concurrent.futures
import itertools
import json
import math
import random
import re
import shutil
import sys
from pathlib import Path

import kubernetes_part
from arm64 import arm64
from clouds_part import clouds
from line_coverage import coverage, probes
from releases import FIRST_RELEASE, RELEASES, checkout_of, server_of
from replay_tokens import tokens
from run import ROOT, Failure, Part, Run
from telemetry import metrics, traces

RESTATE_CLI_VERSION = "1.7.12"
SEEDS_PER_SECOND_MAX = 100  # more than one process can run, so the budget ends a campaign
MUTANTS_PER_BUILD = 40      # mutants of one batch share most of their compilation
MUTANT_SECONDS = 60         # to build one; a short budget gets smaller batches, or it would end in the first build
SAMPLED_MUTANT_SECONDS = 18
SURVEY_SEEDS = 300
CHAOS_ROUND_SECONDS = 60    # Porcupine's memory grows with the square of a history's length
CHAOS_HUNG_SECONDS = 600
SQL_HUNG_SECONDS = 900
SDK_HUNG_SECONDS = 1800     # includes downloading and compiling the SDK
KAFKA_HUNG_SECONDS = 1800   # includes downloading the broker
TSAN_HUNG_SECONDS = 3600
UPGRADE_HUNG_SECONDS = 900
SIMULATION_TESTS = "^(scenarios|sim|tests/sim)/"
TSAN_UNIT_TESTS = "^tests/(host|net|kafka)/"
# A network namespace with only loopback, because Restate's server makes requests to the internet.
WITHOUT_NETWORK = ("unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
RESTATE_VERSION = "1.8.1"
SDK_PACKAGES = ("go", "java", "mvn")


def run_ctest(run: Run, seconds: float, *arguments: str, environment: str = "", must_finish: bool = False) -> int:
    """Run tests in random order for at most `seconds`, and return how many passed."""
    outcome = run.execute("ctest", "env", *filter(None, [environment]), "ctest", "--test-dir", run.build,
                          "-j", run.jobs, "--schedule-random", "--output-on-failure", "--no-tests=error", *arguments,
                          limit=seconds)
    output = outcome.output()
    # A ctest that was stopped has no exit status, but has already printed its failures.
    failed = re.findall(r"^.*Test +#\d+: .*\*\*\*.*$", output, re.MULTILINE)
    if failed:
        raise Failure("\n".join([*failed, f"command: {outcome.command}", f"full output: {outcome.log}"]))
    if outcome.status != 0 and (must_finish or outcome.status is not None):
        raise outcome.failure()
    return len(re.findall(r"Test +#\d+: .* Passed ", output))


def require_progress(count: int, what: str) -> str:
    if count == 0:
        raise Failure(f"no {what} finished within the budget; raise --budget")
    return f"{count} {what}"


def seeds(run: Run, scenario: str = "servers") -> str:
    """Simulate servers and clusters with new seeds, and shrink the first failure."""
    seconds = max(1, round(run.seconds_left()))
    first = run.seed * 1000
    end = first + seconds * run.jobs * SEEDS_PER_SECOND_MAX
    # The simulator discards what its worker processes print, so sanitizers must report to files.
    reports = [f"{name}_OPTIONS=log_path={run.directory}/sanitizer-report" for name in ("ASAN", "UBSAN")]
    output = run.require("seeds", "env", *reports, run.build / "perdure-sim", "run", "--seed-range", f"{first}:{end}",
                         "--scenario", scenario, "--jobs", run.jobs, "--time-budget", f"{seconds}s", "--shrink",
                         "--variants", min(end - first, 1_000_000), cwd=run.directory)
    passed = re.findall(r"^(\d+) passed, 0 failed", output, re.MULTILINE)
    return f"{require_progress(int(passed[-1]) if passed else 0, 'seeds')}, starting at {first}"


def backup(run: Run) -> str:
    """Simulate backups and restores with new seeds, and shrink the first failure."""
    return seeds(run, "backup")


def sweeps(run: Run) -> str:
    """Sweep all branches of every procedure with a new seed, in random order, and go on with further seeds."""
    simulator, first = run.build / "perdure-sim", run.seed * 1000
    names = [line.split()[0] for line in run.require("list", simulator, "sweep", "--scenario", "list").splitlines()]
    random.Random(run.seed).shuffle(names)
    output = run.require("sweeps", simulator, "sweep", "--scenario", ",".join(names), "--jobs", run.jobs,
                         "--seed-range", f"{first}:{first + 1000}",
                         "--time-budget", f"{max(1, round(run.seconds_left()))}s")
    passed = re.findall(r"^(\d+) passed, 0 failed", output, re.MULTILINE)
    return f"{require_progress(int(passed[-1]) if passed else 0, 'branches')}, starting at seed {first}"


def scenarios(run: Run) -> str:
    """Run the scenario files with 8 new seeds each, in random order, and then the doctor with 10."""
    simulator, first, folder = run.build / "perdure-sim", run.seed * 1000, ROOT / "scenarios"
    names = sorted(str(path.relative_to(folder).with_suffix("")) for path in folder.rglob("*.txtpb"))
    random.Random(run.seed).shuffle(names)
    commands = [("run", "--scenario", name, "--seed-range", f"{first}:{first + 8}", "--extend-to", "300",
                 "--rerun-one-in", "4") for name in names]
    finished = 0
    for command in [*commands, ("doctor", "--seeds", "10")]:
        if run.seconds_left() == 0:
            break
        run.require("scenario", simulator, *command, "--jobs", run.jobs)
        finished += 1
    return f"{require_progress(finished, 'runs')} of {len(commands) + 1}, starting at seed {first}"


def asan(run: Run) -> str:
    """Run all tests except the end-to-end and slow ones, then new seeds, under ASan and UBSan."""
    # A simulation takes minutes here, so a few of them would use up the time of all other tests.
    tests = run_ctest(run, run.seconds_left() * 3 / 5, "-LE", "e2e|slow", "-E", SIMULATION_TESTS)
    simulations = run_ctest(run, run.seconds_left() / 2, "-LE", "e2e|slow", "-R", SIMULATION_TESTS)
    return f"{require_progress(tests, 'tests')}, {simulations} tests of simulations, {seeds(run)}"


def asan_check(run: Run) -> str:
    """Run `./dev check-asan`, with its fixed tests and seeds, once."""
    return run.require("check", ROOT / "dev", "check-asan").rpartition("== ")[2].splitlines()[0]


def slow_check(run: Run) -> str:
    """Run `./dev check-slow`, which has the lint of every file and the tests that CI leaves out, once."""
    return run.require("check", ROOT / "dev", "check-slow").rpartition("== ")[2].splitlines()[0]


def tsan(run: Run) -> str:
    """Run the tests of real clusters and of Kafka once under TSan, then repeat the unit tests of threads."""
    reports = run.directory / "reports"
    shutil.rmtree(reports, ignore_errors=True)
    reports.mkdir()
    # The tests kill and restart servers, so an exit status would not show a race.
    options = f"TSAN_OPTIONS=log_path={reports}/report:exitcode=0:suppressions={ROOT}/tests/nightly/tsan.supp"

    def require_no_race() -> None:
        for report in sorted(reports.iterdir()):
            raise Failure(f"{report.read_text(errors='replace')[:8000]}\nTSan's reports are in {reports}")

    try:
        servers = run_ctest(run, TSAN_HUNG_SECONDS, "-R", "^(cluster|kafka)/", environment=options, must_finish=True)
        units = run_ctest(run, TSAN_HUNG_SECONDS, "-R", TSAN_UNIT_TESTS, environment=options, must_finish=True)
        while run.seconds_left() > 0:
            units += run_ctest(run, run.seconds_left(), "-R", TSAN_UNIT_TESTS, environment=options)
    finally:
        require_no_race()
    return f"{servers} tests with real servers, {units} runs of unit tests"


def fuzz(run: Run) -> str:
    """Fuzz every target in tests/fuzz with libFuzzer, under ASan and UBSan."""
    sources = ROOT / "tests/fuzz"
    names = sorted(path.name.removesuffix("_fuzz.cpp") for path in sources.glob("*_fuzz.cpp"))
    seconds = max(1, int(run.seconds_left() / math.ceil(len(names) / run.jobs)))

    def fuzz_target(name: str) -> str:
        # libFuzzer adds inputs to the first directory, so each run continues where the last ended.
        corpus = run.directory / name
        corpus.mkdir(exist_ok=True)
        dictionary = [f"-dict={path}" for path in sources.glob(f"{name}.dict")]
        output = run.require(name, run.build / f"tests/fuzz/{name}_fuzz", f"-max_total_time={seconds}", "-timeout=25",
                             f"-seed={run.seed}", f"-artifact_prefix={run.directory}/{name}-", *dictionary,
                             corpus, sources / name)
        done = re.search(r"^#(\d+)\s+DONE\s+cov: (\d+)", output, re.MULTILINE)
        if not done:
            raise Failure(f"{name}_fuzz reported no coverage; see {run.directory}/{name}.log")
        return f"\n  {name}: {done[1]} inputs, {done[2]} edges covered"

    with concurrent.futures.ThreadPoolExecutor(run.jobs) as pool:
        results = [pool.submit(fuzz_target, name) for name in names]
    if errors := [str(error) for result in results if (error := result.exception())]:
        raise Failure("\n\n".join(errors))
    return f"{len(names)} targets, {seconds} s each{''.join(result.result() for result in results)}"


def cli(run: Run) -> str:
    """Run Restate's command line against a server with TLS and tokens, and on rules and queues, once."""
    package = "@restatedev/restate-linux-x64"
    run.require("npm", "npm", "install", "--no-save", "--prefix", run.directory, f"{package}@{RESTATE_CLI_VERSION}")
    run.require("secured", "env", f"RESTATE_CLI={run.directory}/node_modules/{package}/bin/restate",
                ROOT / "tests/e2e/run", run.build / "perdure", "secured.test.ts", "limits.test.ts")
    return f"restate {RESTATE_CLI_VERSION}"


def sdks(run: Run) -> str:
    """Run services written with Restate's Java and Rust SDKs against the server, once."""
    languages = ("java", "rust")
    for language in languages:
        run.require(language, sys.executable, ROOT / "tests/sdks/check.py", run.build / "perdure", language,
                    limit=SDK_HUNG_SECONDS)
    return " and ".join(languages)


def console(run: Run) -> str:
    """Drive every page and action of the web console in Chromium, once."""
    screenshots = run.directory / "screenshots"
    shutil.rmtree(screenshots, ignore_errors=True)
    output = run.require("browser", "env", f"SCREENSHOTS={screenshots}", ROOT / "tests/ui/run", run.build / "perdure",
                         *sorted(ROOT.glob("tests/ui/*.browser.test.ts")))
    passed = re.findall(r"^ℹ pass (\d+)", output, re.MULTILINE)
    return f"{require_progress(int(passed[-1]) if passed else 0, 'tests')}; screenshots are in {screenshots}"


def mutants(run: Run) -> str:
    """Check that the simulator still finds the mutants of tests/plants, in random order."""
    directory = ROOT / "tests/plants"
    recorded = json.loads((directory / "results.json").read_text())
    ids = sorted(name for path in directory.glob("*.txtpb")
                 for name in re.findall(r'^id: "(\w+)"', path.read_text(), re.MULTILINE))
    # The mutants that are recorded as missed would fail every run and use up the budget.
    ids = [name for name in ids if recorded.get(name, {}).get("verdict") != "missed"]
    random.Random(run.seed).shuffle(ids)
    finished = 0
    batch = max(1, min(MUTANTS_PER_BUILD, int(run.seconds_left() / MUTANT_SECONDS)))
    for number, first in enumerate(range(0, len(ids), batch), 1):
        if run.seconds_left() == 0:
            break
        report = run.directory / f"batch{number}.json"
        report.unlink(missing_ok=True)
        outcome = run.execute(f"batch{number}", run.build / "perdure-sim", "mutate", "--jobs", run.jobs,
                              "--json", report, "--only", ",".join(ids[first:first + batch]),
                              "--work", run.directory / "work", limit=run.seconds_left())
        # The report is rewritten after each mutant, so it also covers a batch that was stopped.
        results = json.loads(report.read_text() or "{}").get("plants", []) if report.exists() else []
        if outcome.status not in (0, None) or any(result["verdict"] not in ("found", "clean") for result in results):
            raise outcome.failure()
        finished += sum(result["id"] in ids for result in results)
    return f"{require_progress(finished, 'mutants')} of {len(ids)}"


def sample(run: Run) -> str:
    """Generate new mutants, run each on up to 60 seeds that execute it, and list the survivors."""
    folder, report = run.directory / "mutants", run.directory / "results.json"
    shutil.rmtree(folder, ignore_errors=True)
    report.unlink(missing_ok=True)
    count = max(1, round(run.seconds_left() / SAMPLED_MUTANT_SECONDS))
    run.require("generate", sys.executable, ROOT / "tests/plants/generate.py", folder, "--seed", run.seed,
                "--count", count)
    outcome = run.execute("mutate", run.build / "perdure-sim", "mutate", "--mutants", folder, "--survey", SURVEY_SEEDS,
                          "--seeds", 60, "--jobs", run.jobs, "--json", report, "--work", run.directory / "work")
    if outcome.status not in (0, 1):  # 1 means survivors, and many of those are harmless.
        raise outcome.failure()
    results = [each for each in json.loads(report.read_text())["plants"]
               if each["id"] != "canary" and each["verdict"] != "unfit"]
    survivors = [f"\n  {each['id']}: {each['description']} ({each['gap']})" for each in results if not each["found"]]
    return f"{len(results) - len(survivors)} of {require_progress(len(results), 'mutants')} found{''.join(survivors)}"


def limits(run: Run) -> str:
    """Kill the nodes of a real cluster while a handler counts its invocations against a limit of 5."""
    seconds = max(10, round(run.seconds_left()))
    output = run.require("limits", sys.executable, ROOT / "tests/cluster/service_limit.py", run.build / "perdure",
                         "--seed", run.seed, "--seconds", seconds, limit=seconds + CHAOS_HUNG_SECONDS)
    return str(re.findall(r"\d+ kills.*", output)[0])


def busy(run: Run) -> str:
    """Send large calls and a full load to three real nodes on one core, which must move no leader, once."""
    return run.require("busy", "env", f"PYTHONPATH={ROOT}/tests/backup", sys.executable,
                       ROOT / "tests/cluster/busy_nodes.py", run.build / "perdure", run.build / "tests/backup_bank",
                       limit=CHAOS_HUNG_SECONDS).splitlines()[-1]


def chaos(run: Run) -> str:
    """Inject faults into clusters of real processes, and check their histories with Porcupine."""
    source = ROOT / "tests/cluster/porcupine"
    porcupine = run.directory / "porcupine"
    run.require("go-test", "go", "test", cwd=source)
    run.require("go-build", "go", "build", "-buildvcs=false", "-o", porcupine, cwd=source)
    operations = 0
    for rounds, nodes in enumerate(itertools.cycle((3, 5)), 1):
        seed = run.seed + rounds
        folder = run.directory / f"seed{seed}"
        shutil.rmtree(folder, ignore_errors=True)
        run.require("cluster", sys.executable, ROOT / "tests/cluster/cluster.py", run.build / "perdure",
                    "--nodes", nodes, "--seed", seed, "--folder", folder,
                    "--seconds", max(10, min(CHAOS_ROUND_SECONDS, round(run.seconds_left()))), limit=CHAOS_HUNG_SECONDS)
        output = run.require("porcupine", porcupine, folder / "history.jsonl")
        operations += sum(int(count) for count in re.findall(r"(\d+) operations: Ok", output))
        shutil.rmtree(folder)  # The data directories of a failed round stay.
        if run.seconds_left() == 0:
            break
    return f"{rounds} rounds, {operations} linearizable operations"


def power(run: Run) -> str:
    """Start a server from 100 power cuts each of ext4 and XFS, recorded in a QEMU guest, once. It needs root."""
    return "".join(f"\n  {line}" for line in run.require(
        "cuts", sys.executable, ROOT / "tests/guest/power_cuts.py", run.build / "perdure",
        run.build / "tests/backup_bank", run.directory, "--seed", run.seed).splitlines())


def systemd(run: Run) -> str:
    """Run the Debian package under real systemd in a QEMU guest, once. It needs root."""
    return "".join(f"\n  {line}" for line in run.require(
        "guest", sys.executable, ROOT / "tests/guest/systemd.py", run.build, run.directory).splitlines())


def restate_server(run: Run, version: str = RESTATE_VERSION) -> Path:
    """Return its program, which may run only WITHOUT_NETWORK."""
    restate = run.directory / f"restate-{version}"
    binary = restate / "node_modules/@restatedev/restate-server-linux-x64/bin/restate-server"
    if not binary.exists():
        run.require("npm", "npm", "install", "--no-save", "--ignore-scripts", "--prefix", restate,
                    f"@restatedev/restate-server@{version}")
    return binary


def sql(run: Run) -> str:
    """Compare the rows of generated SQL queries with those of Restate's server."""
    binary = restate_server(run)
    run.require("sdk", ROOT / "tests/e2e/install")
    summaries = []
    for seed in itertools.count(run.seed):
        output = run.require("differential", *WITHOUT_NETWORK, sys.executable, ROOT / "tests/sql/differential.py",
                             run.build / "perdure", binary, "--seed", seed, limit=SQL_HUNG_SECONDS)
        summaries.append(f"\n  seed {seed}: {output.splitlines()[-1]}")
        if run.seconds_left() == 0:
            break
    return f"{len(summaries)} rounds{''.join(summaries)}"


def kafka(run: Run) -> str:
    """Consume from Apache Kafka across crashes of the server and the broker, and with SASL over TLS, once."""
    return run.require("kafka", sys.executable, ROOT / "tests/kafka/real_broker.py", run.build / "perdure",
                       run.build / "tests/kafka/kafka_service", run.directory, "--seed", run.seed,
                       limit=KAFKA_HUNG_SECONDS).splitlines()[-1]


def upgrade(run: Run) -> str:
    """Upgrade three nodes under load from the binary of each earlier release, one at a time, with a rollback."""
    servers = {release[:7]: server_of(run, release) for release in RELEASES}
    summaries = {}
    for seed in itertools.count(run.seed):
        for name, old in servers.items():
            summaries[name] = run.require(
                f"from-{name}", "env", f"PYTHONPATH={ROOT}/tests/cluster", sys.executable,
                ROOT / "tests/compat/rolling_upgrade.py", old, run.build / "perdure", "--seed", seed,
                limit=UPGRADE_HUNG_SECONDS).splitlines()[-1]
        if run.seconds_left() == 0:
            break
    return f"{seed - run.seed + 1} rounds" + "".join(f"\n  from {name}: {last}" for name, last in summaries.items())


def package(run: Run) -> str:
    """Build the release artifacts, and try each one outside the checkout, once. It needs root."""
    run.require("package", ROOT / "dev", "package")
    run.require("e2e", ROOT / "tests/e2e/run", ROOT / "build/release/packaging/perdure")  # optimised and static
    checkout_of(run, FIRST_RELEASE)
    return run.require("artifacts", sys.executable, ROOT / "tests/artifacts/check.py", run.directory).splitlines()[-1]


def fetch(run: Run) -> str:
    """Build a C++ project that gets the last commit through CMake's FetchContent, once."""
    return run.require("fetch", sys.executable, ROOT / "tests/install/fetch_content.py").splitlines()[-1]


def tutorial(run: Run) -> str:
    """Follow the framework's tutorials with the last commit, fetched and installed without the server, once."""
    ways = (("fetch", "replicated_register"), ("install", "replicated_register"), ("fetch", "existing_code"))
    script = ROOT / "tests/docs/own_system.py"
    outputs = {"-".join(way): run.require("-".join(way), sys.executable, script, *way) for way in ways}
    return "; ".join(f"{name}: {output.splitlines()[-1]}" for name, output in outputs.items())


def services(run: Run) -> str:
    """Run `perdure-sim test` on the stock SDKs: each example's bug is found in 50 seeds, and 300 pass without it."""
    tests, simulator = ROOT / "tests/service_test", run.build / "perdure-sim"
    run.require("correct", "env", "SEEDS=200", sys.executable, tests / "command_test.py", simulator, "-k", "correct")
    run.require("corrected", "env", "SEEDS=300", sys.executable, tests / "mistakes_test.py", simulator, "-k", "correct")
    run.require("runners", "env", "SEEDS=40", sys.executable, tests / "runners.py", run.build, "vitest", "pytest", "go")
    output = run.require("examples", sys.executable, tests / "examples.py", simulator, "--seeds", 300)
    return "".join(f"\n  {line}" for line in output.splitlines())


def verdicts(run: Run) -> str:
    """Test correct services in three languages on a server and in simulations, 20 times beside eight busy processes."""
    output = run.require("verdicts", sys.executable, ROOT / "tests/service_test/runners.py", run.build,
                         "node", "pytest", "go", "--only", "verdicts", "--busy", 20)
    return output.splitlines()[-1]


def journals(run: Run) -> str:
    """Run `perdure-sim check-upgrade` with each stock SDK, and on the journals of Perdure and of Restate, once."""
    test = (sys.executable, ROOT / "tests/service_test/upgrade_test.py", run.build / "perdure-sim")
    run.require("perdure", "env", "JOURNALS=10000", "PAIRS=600", "SDKS=typescript python go java rust", *test)
    run.require("restate", *WITHOUT_NETWORK, "env", "JOURNALS=100", f"RESTATE_SERVER={restate_server(run)}", *test)
    return f"10,000 journals from Perdure, and 100 from Restate {RESTATE_VERSION}"


def migration(run: Run) -> str:
    """Move from Restate's own servers: by the guide, from old and busy ones, and with generated services."""
    run.require("typescript", ROOT / "tests/e2e/install")
    run.require("python", ROOT / "tests/sdks/build", "python")
    servers = {version: restate_server(run, version) for version in ("1.6.2", "1.7.12", RESTATE_VERSION)}

    def require(name: str, script: str, *restates: Path) -> None:
        run.require(name, *WITHOUT_NETWORK, "env", f"PYTHONPATH={ROOT}/tests/backup:{ROOT}/tests/kafka",
                    sys.executable, ROOT / "tests/migration" / script, run.build / "perdure",
                    run.build / "tests/backup_bank", *restates)

    for version in ("1.7.12", RESTATE_VERSION):
        require(version, "from_restate.py", servers[version])
    require("old and busy", "old_and_busy.py", *servers.values())
    require("generated", "compare_after_move.py", servers[RESTATE_VERSION])
    return "from Restate " + ", ".join(servers)


PARTS = [
    Part("asan", "1h", "asan", ("all",), asan),
    Part("asan-ci", "1h", "asan", ("perdure-sim",), asan_check),
    Part("slow", "30m", "release", ("all",), slow_check),
    Part("tsan", "10m", "tsan", ("tests_host", "tests_net", "tests_kafka", "perdure", "kafka_service"), tsan),
    Part("fuzz", "30m", "fuzz", ("fuzzers",), fuzz, packages=("clang-22", "libclang-rt-22-dev", "llvm-22")),
    Part("cli", "1m", "release", ("perdure",), cli),
    Part("traces", "1m", "release", ("perdure",), traces, packages=("go",)),
    Part("metrics", "1m", "release", ("perdure",), metrics),
    Part("sdks", "1m", "release", ("perdure",), sdks, packages=("java", "mvn", "cargo")),
    Part("console", "5m", "release", ("perdure", "perdure-sim"), console, packages=("chromium", "nginx-light")),
    Part("mutants", "2h", "release", ("perdure-sim",), mutants),
    Part("sample", "1h", "release", ("perdure-sim",), sample),
    Part("limits", "5m", "release", ("perdure",), limits),
    Part("busy", "1m", "release", ("perdure", "backup_bank"), busy),
    Part("chaos", "30m", "release", ("perdure",), chaos, packages=("go",)),
    Part("power", "10m", "release", ("perdure", "backup_bank"), power,
         packages=("qemu-system-x86", "e2fsprogs", "xfsprogs", "iproute2")),
    Part("systemd", "5m", "release", ("perdure", "perdure-sim"), systemd, packages=("qemu-system-x86", "e2fsprogs")),
    Part("sql", "2m", "release", ("perdure",), sql, packages=("iproute2",)),
    Part("kafka", "3m", "release", ("perdure", "kafka_service"), kafka, packages=("java", "mvn")),
    Part("clouds", "3m", "release", ("perdure", "backup_bank", "cloud_contract"), clouds,
         packages=("go",)),
    Part("upgrade", "5m", "release", ("perdure",), upgrade),
    Part("package", "30m", "release", ("perdure", "perdure-sim", "example_counter", "backup_bank"), package,
         packages=("debootstrap", "iproute2", "skopeo", "umoci", "mandoc", "zsh", "fish", "qemu-user")),
    Part("fetch", "15m", "release", ("perdure-sim",), fetch),
    Part("tutorial", "5m", "release", ("sim_framework_api",), tutorial),
    Part("kube", "20m", "release", ("perdure",), kubernetes_part.kubernetes, packages=kubernetes_part.PACKAGES),
    Part("kubelet", "20m", "release", ("perdure",), kubernetes_part.kubelet, packages=kubernetes_part.GUEST_PACKAGES),
    Part("services", "20m", "release", ("perdure", "perdure-sim"), services, packages=SDK_PACKAGES),
    Part("verdicts", "20m", "release", ("perdure", "perdure-sim"), verdicts, packages=SDK_PACKAGES),
    Part("journals", "5m", "release", ("perdure", "perdure-sim"), journals,
         packages=(*SDK_PACKAGES, "cargo", "iproute2")),
    Part("migration", "5m", "release", ("perdure", "backup_bank"), migration, packages=("iproute2",)),
    Part("seeds", "1h", "release", ("perdure-sim",), seeds),
    Part("sweeps", "90m", "release", ("perdure-sim",), sweeps),
    Part("scenarios", "1h", "release", ("perdure-sim",), scenarios),
    Part("probes", "15m", "release", ("perdure-sim",), probes),
    Part("coverage", "30m", "release", ("perdure-sim-coverage",), coverage),
    Part("tokens", "10m", "release", ("perdure-sim",), tokens),
    Part("arm64", "10m", "release", ("perdure", "perdure-sim", "backup_bank"), arm64, packages=("qemu-user",)),
    Part("backup", "15m", "release", ("perdure-sim",), backup),
]
