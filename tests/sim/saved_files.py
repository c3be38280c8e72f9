"""The simulator reads its text files with any encoding and line ends: saved_files.py PERDURE_SIM"""
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]


def simulator(*words: object) -> str:
    return subprocess.check_output([sys.argv[1], *map(str, words)], text=True)


def main(path: pathlib.Path) -> None:
    simulator("run", "--scenario", "journal", "--seeds", 2, "--json", path)
    for text, command in (
            (path.read_text(), ["coverage"]),
            ("# A comment.\n" + (ROOT / "scenarios/log/torn_tail.txtpb").read_text(), ["expand", "--seed", 1]),
            ("# A comment.\n" + (ROOT / "tests/plants/A01.txtpb").read_text(),
             ["mutate", "--check", "--source", ROOT, "--mutants"])):
        path.write_text(text)
        expected = simulator(*command, path)
        for saved in (text.replace("\n", "\r").encode(), text.replace("\n", "\r", 1).encode("utf-8-sig"),
                      text.replace("\n", "\r\n").encode("utf-16")):
            path.write_bytes(saved)
            assert simulator(*command, path) == expected, (command, saved[:80])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(pathlib.Path(folder, "file.txtpb"))
