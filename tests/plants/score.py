"""Records the score of a set of unseen mutants: score.py run.json

Takes the output of `perdure-sim mutate --json`, stores it in unseen.json, and lists the survivors, to be
read for docs/testing/mutation.md. Unlike results.json, it is not updated when the checks improve.
"""
import json
import pathlib
import sys
from typing import Any

STORE = pathlib.Path(__file__).parent / "unseen.json"


def entry_of(mutant: dict[str, Any]) -> dict[str, Any]:
    if mutant["verdict"] not in ("found", "missed") or len(mutant["ranges"]) != 1:
        sys.exit(f"{mutant['id']} cannot be scored: it must compile and have the class MEDIUM or HARD")
    seeds = mutant["ranges"][0]
    return {"id": mutant["id"], "description": mutant["description"],
            "verdict": mutant["verdict"], "check": mutant["check"], "gap": mutant["gap"],
            "test": mutant.get("test"),
            "scenario": seeds.get("scenario"), "seeds": seeds["seeds"], "seeds_in": seeds["seeds_in"]}


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    run = json.loads(pathlib.Path(sys.argv[1]).read_text())
    if not any(mutant["id"] == "canary" and mutant["found"] for mutant in run["plants"]):
        sys.exit("the run is incomplete or invalid: it did not find the mutant 'canary'")
    entries = [entry_of(mutant) for mutant in run["plants"] if mutant["id"] != "canary"]
    lines = ",\n".join(json.dumps(entry) for entry in entries)
    STORE.write_text(f'{{"build": {json.dumps(run["build"])}, "mutants": [\n{lines}\n]}}\n')
    found = sum(entry["verdict"] == "found" for entry in entries)
    for entry in entries:
        if entry["verdict"] != "found":
            print(entry["id"], entry["description"], f"(fails {entry['test']})" if entry["test"] else "")
    by_tests = sum(entry["verdict"] != "found" and entry["test"] is not None for entry in entries)
    print(f"of {len(entries)} mutants, the seeds found {found}, and the tests {by_tests} more")


if __name__ == "__main__":
    main()
