#!/usr/bin/env python3
"""Sends generated SQL queries to Perdure and to Restate, over the same data, and compares the rows.

It fails if the rows of a query differ, or if Perdure refuses too many queries that Restate answers.
"""
import argparse
import collections
import enum
import json
import math
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import data
import servers
from queries import Query, generate
from servers import Result, Server

REFUSED_SHARE_MAX = 0.05  # of the queries that Restate answers


class Verdict(enum.Enum):
    EQUAL = "answered equally"
    DIFFERENT = "answered differently"
    INCONSISTENT = "answered equally only after a rewrite for Restate"
    REFUSED = "refused only by Perdure"
    ACCEPTED = "refused only by Restate"
    INVALID = "refused by both"


def are_equal(one: object, other: object) -> bool:
    """Floats may differ in their last digits, because the servers add rows in different orders."""
    if isinstance(one, bool) or isinstance(other, bool):
        return one is other
    if isinstance(one, float) and isinstance(other, float):
        return math.isclose(one, other, rel_tol=1e-12, abs_tol=1e-12)
    if isinstance(one, list) and isinstance(other, list):
        return len(one) == len(other) and all(map(are_equal, one, other, strict=True))
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(are_equal(one[name], other[name]) for name in one)
    return one == other


def judge(query: Query, ours: Result, theirs: Result) -> Verdict:
    if ours.rows is None:
        return Verdict.INVALID if theirs.rows is None else Verdict.REFUSED
    if theirs.rows is None:
        return Verdict.ACCEPTED
    if query.is_ordered:
        return Verdict.EQUAL if are_equal(ours.rows, theirs.rows) else Verdict.DIFFERENT
    unmatched = list(theirs.rows)
    for row in ours.rows:
        match = next((index for index, other in enumerate(unmatched) if are_equal(row, other)), None)
        if match is None:
            return Verdict.DIFFERENT
        del unmatched[match]
    return Verdict.DIFFERENT if unmatched else Verdict.EQUAL


def excerpt(result: Result, other: Result) -> str:
    """The error, or the first rows that the other result lacks."""
    if result.rows is None:
        return result.error[:200]
    shared = [json.dumps(row) for row in other.rows or []]
    rows = [row for row in result.rows if json.dumps(row) not in shared] or result.rows
    return f"{len(result.rows)} rows, such as {json.dumps(rows[:3], ensure_ascii=False)[:200]}"


def compare(perdure: Server, restate: Server, queries: Iterator[Query], count: int, shown: set[Verdict]) -> bool:
    """Compare until both servers have answered `count` queries, and return whether the test passed."""
    counts: collections.Counter[Verdict] = collections.Counter()
    while counts[Verdict.EQUAL] + counts[Verdict.DIFFERENT] < count and counts.total() < 3 * count:
        query = next(queries)
        ours, theirs = perdure.query(query.sql), restate.query(query.sql)
        verdict = judge(query, ours, theirs)
        if (verdict is Verdict.DIFFERENT and query.equivalent
                and judge(query, ours, restate.query(query.equivalent)) is Verdict.EQUAL):
            verdict = Verdict.INCONSISTENT
        counts[verdict] += 1
        if verdict in shown:
            print(f"{verdict.value}: {query.sql}\n  Perdure: {excerpt(ours, theirs)}\n"
                  f"  Restate: {excerpt(theirs, ours)}", flush=True)
    print(f"{counts.total()} queries: " + ", ".join(f"{counts[verdict]} {verdict.value}" for verdict in Verdict))
    if counts[Verdict.REFUSED] > REFUSED_SHARE_MAX * (counts[Verdict.EQUAL] + counts[Verdict.REFUSED]):
        print(f"Perdure refused more than {REFUSED_SHARE_MAX:.0%} of the queries that Restate answered.")
        return False
    return counts[Verdict.EQUAL] == count


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("perdure", help="the perdure binary")
    parser.add_argument("restate", help="the restate-server binary")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=2000, help="how many queries both servers must answer")
    parser.add_argument("--verbose", action="store_true", help="also print the queries that only one server refuses")
    options = parser.parse_args()
    shown = {Verdict.DIFFERENT, Verdict.INCONSISTENT}
    if options.verbose:
        shown |= {Verdict.REFUSED, Verdict.ACCEPTED}
    with (tempfile.TemporaryDirectory() as folder,
          servers.services(Path(folder)) as services_port,
          servers.perdure(options.perdure, Path(folder)) as perdure,
          servers.restate(options.restate, Path(folder)) as restate):
        data.load(perdure, services_port)
        data.load(restate, services_port)
        return 0 if compare(perdure, restate, generate(options.seed), options.queries, shown) else 1


if __name__ == "__main__":
    sys.exit(main())
