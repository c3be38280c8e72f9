"""Check the tree for what the compiler and the linters do not see.

- C++ files contain none of the banned words in WORDS, and have at most 800 lines.
- Every repository path in backticks in a Markdown file exists.
- No source or Markdown file is empty.

`self_test` runs first, and shows every check and every banned word an example that it must report.
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

# Modules in which an object may have several owners. In the rest of the engine it has one.
SHARED_OWNERSHIP = "node|ops|replica|rocks|reads|routing"

# (where, banned, use instead)
WORDS = [
    ("engine/", r"\bis_simulated\b|\bIS_SIM\b", "an interface in engine/io that net and sim both implement"),
    ("engine/", r"_clock::now\(\)", "the Instant or WallTime you were given"),
    ("engine/", r"catch \(\.\.\.\)", "nothing: a simulated crash unwinds by exception"),
    ("engine/", r"\bstd::(thread|mutex|condition_variable|atomic|async)\b", "fibers; shards share nothing"),
    ("engine/", r"\bstd::random_device\b|\bstd::mt19937", "io::Random"),
    ("engine/", r"\bstd::(cout|cerr|clog)\b|\bprintf\(|\bputs\(", "io::Trace"),
    ("engine/", r"\bthread_local\b", "a member of an object that the shard owns"),
    ("engine/", r"\bstd::unordered_", "an ordered map or a sorted vector"),
    (f"engine/(?!({SHARED_OWNERSHIP})/|wire/shared_vector.h)", r"\bstd::(shared_ptr|make_shared)\b",
     "one owner: std::unique_ptr"),
    ("engine/", r"\bstd::hash<\w+\s*\*>", "an id; addresses differ from run to run"),
    ("(engine|net|sim|host|sdk|faults)/", r"\b(TODO|FIXME|XXX|HACK)\b", "the issue tracker, or finish the work"),
    ("tests/", r"\b(sleep_for|usleep|DISABLED_\w*|GTEST_SKIP)\b", "virtual time; or delete the test"),
    ("(engine|net|sim|host)/.*\\.h$", r"#include <(rocksdb|nghttp2|nlohmann|spdlog|boost|openssl)/(?!json_fwd)", "it in the .cpp"),
    ("", r"\t", "two spaces"),
]
# Files whose business it is to name a banned word.
EXEMPT = {"tests/tidy/tidy.py", "tests/symbols.py"}
HOST_FILES = {  # what each pattern may be excused in, with the reason
    ("engine/query/virtual_tables.h", r"catch \(\.\.\.\)"): "SQLite is C: what unwinds is thrown again behind it",
    ("tests/posix/process_test.cpp", r"sleep_for"): "a guest process sleeps in virtual time",
    ("tests/posix/call_sequence.cpp", r"usleep"): "the same; on the real kernel, the test repeats with a longer sleep",
    ("engine/base/check.cpp", r"printf"): "the last words of a process",
    ("sim/perdure/contract/api_document.h", r"nlohmann"): "only the contract includes it, and each of its files needs JSON",
}
SOURCE = (".cpp", ".h", ".py", ".cmake", ".txt")


def tracked():
    out = subprocess.run([ROOT / "cmake/environment/list_files"], cwd=ROOT, capture_output=True, text=True, check=True)
    return [name for name in out.stdout.splitlines() if (ROOT / name).exists()]


def bad_words(file, text):
    if file in EXEMPT:
        return
    for where, banned, instead in WORDS:
        if not re.match(where, file):
            continue
        for number, line in enumerate(text.splitlines(), 1):
            code = re.sub(r"//.*", "", line) if "TODO" not in banned else line
            found = re.search(banned, code)
            if found and not any(file == f and re.search(w, found[0]) for f, w in HOST_FILES):
                yield f"{file}:{number}: '{found[0].strip() or 'tab'}': use {instead}"


def long_files(file, text):
    if file.endswith((".cpp", ".h")) and text.count("\n") > 800:
        yield f"{file}: {text.count(chr(10))} lines: split it; the limit is 800"


def empty_files(file, text):
    if not text.strip():
        yield f"{file}: is empty: delete it"


def missing_files(file, text, names):
    """Paths in backticks in our documents must exist."""
    if not file.endswith(".md"):
        return
    folders = {str(p) for name in names for p in pathlib.PurePosixPath(name).parents}
    for path in re.findall(r"`((?:engine|net|sim|host|faults|tests|docs|scenarios|sdk)/[\w./-]+)`", text):
        stem = path.rstrip("/")
        if stem not in names and stem not in folders:
            yield f"{file}: names {path}, which does not exist"


def check_tree():
    names = set(tracked())
    wrong = []
    for name in sorted(names):
        if not name.endswith((*SOURCE, ".md")):
            continue
        text = (ROOT / name).read_text(errors="replace")
        wrong += empty_files(name, text)
        wrong += missing_files(name, text, names)
        if name.endswith((".cpp", ".h")):
            wrong += bad_words(name, text)
            wrong += long_files(name, text)
    return wrong


# (file, line): each must be reported exactly once.
VIOLATIONS = [
    ("engine/log/a.cpp", "if (is_simulated) {}"),
    ("engine/log/a.cpp", "auto now = std::chrono::steady_clock::now();"),
    ("engine/log/a.cpp", "} catch (...) {"),
    ("engine/log/a.cpp", "std::mutex mutex;"),
    ("engine/log/a.cpp", "std::mt19937_64 random;"),
    ("engine/log/a.cpp", 'std::printf("x");'),
    ("engine/log/a.cpp", "thread_local int count;"),
    ("engine/log/a.cpp", "std::unordered_map<int, int> m;"),
    ("engine/replica/a.cpp", "std::unordered_set<int> s;"),
    ("engine/log/a.cpp", "std::shared_ptr<int> p;"),
    ("engine/metadata/a.cpp", "auto p = std::make_shared<int>();"),
    ("engine/log/a.cpp", "std::hash<Node*> hash;"),
    ("engine/base/check.cpp", 'std::mutex mutex; std::printf("x");'),
    ("net/a.cpp", "int x;  // TODO later"),
    ("tests/a_test.cpp", "TEST(Log, DISABLED_Trims) {"),
    ("tests/a_test.cpp", "TEST(DISABLED_Log, Trims) {"),
    ("tests/a_test.cpp", "GTEST_SKIP();"),
    ("tests/a_test.cpp", "std::this_thread::sleep_for(1s);"),
    ("engine/http/a.h", "#include <nghttp2/nghttp2.h>"),
    ("sdk/a.cpp", "\tint x;"),
]
ALLOWED = [
    ("sim/a.cpp", "std::unordered_map<int, int> m;"),
    ("engine/replica/a.cpp", "std::shared_ptr<int> p;"),
    ("engine/log/a.cpp", "// Unlike std::thread, a fiber is not preempted."),
    ("engine/http/a.cpp", "#include <nghttp2/nghttp2.h>"),
]


def self_test():
    for file, line in VIOLATIONS:
        assert len(list(bad_words(file, line))) == 1, (file, line)
    for file, line in ALLOWED:
        assert not list(bad_words(file, line)), (file, line)
    for where, banned, _ in WORDS:
        assert any(re.match(where, file) and re.search(banned, line) for file, line in VIOLATIONS), \
            f"add an example of {banned} to VIOLATIONS"
    assert list(empty_files("a.h", " \n"))
    assert not list(empty_files("a.h", "#pragma once\n"))
    assert not list(long_files("a.cpp", "\n" * 800))
    assert list(missing_files("docs/x.md", "see `engine/none.h`", {"engine/some.h"}))
    assert not list(missing_files("docs/x.md", "see `engine/some.h`", {"engine/some.h"}))
    assert list(long_files("a.cpp", "\n" * 801))


if __name__ == "__main__":
    self_test()
    wrong = check_tree()
    print("\n".join(wrong) or "tidy: no banned word, no dead path")
    sys.exit(bool(wrong))
