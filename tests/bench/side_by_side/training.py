"""Run the server that BENCH_PERDURE names through the workloads from which packaging/optimize.py takes a profile.

They use the benchmark's driver and service, on one node and on three, with other sizes than the benchmark's cells.
"""
import argparse
import http
import json
import subprocess
import sys
from pathlib import Path

import bench
import tables
from cells import parse_cells
from servers import Server, alone_on_the_machine, running

EVERYWHERE = "echo:100:200,add:100,echo-idem:30:700,steps5:30,chain:30:300,echo-scoped:100,echo:16:20KiB"
ON_ONE_NODE = ("echo:2,send:50,hot-key:10,sleep:100,fanout50:4,http1-echo:30:500,http1-close-add:10,"
               "state-keys:4:200KiB,state-rewrite:4:10KiB,echo:4:300KiB:random,echo:4:100KiB:repeat")
QUERIES = ("SELECT status, count(*) FROM sys_invocation GROUP BY status",
           "SELECT * FROM sys_invocation ORDER BY created_at DESC LIMIT 2000",
           "SELECT count(*) FROM sys_invocation WHERE target LIKE '%add'",
           "SELECT sum(value_length) FROM state")


def run_cells(servers: list[Server], cells: str) -> None:
    for cell in parse_cells(cells):
        result = bench.measure(servers, cell, argparse.Namespace(seconds=1.5, warmup=0, perf=""))
        if tables.problems(result) or not result["ok_total"]:
            sys.exit(f"the workload {cell.name} failed: {tables.first_problem(result)}")


def admin(server: Server, method: str, path: str, body: object) -> None:
    status, text = server.ask("admin", method, path, json.dumps(body))
    if status >= http.HTTPStatus.MULTIPLE_CHOICES:
        sys.exit(f"{method} {path} returned {status}: {text!r}")


def train(nodes: int, cells: str) -> None:
    with alone_on_the_machine(), running("perdure", nodes) as servers:
        run_cells(servers, cells)
        admin(servers[0], "PUT", "/limits/rules", [{"pattern": "*", "limits": {"concurrency": 2}}])
        admin(servers[0], "PUT", "/limits/services/Bench", {"concurrency": 50})
        run_cells(servers, "echo-scoped:100")
        for query in QUERIES:
            admin(servers[0], "POST", "/query", {"query": query})
        for server in servers:
            server.stop()  # It writes its profile as it exits.


if __name__ == "__main__":
    subprocess.run([Path(__file__).with_name("build.sh")], check=True)
    train(1, f"{EVERYWHERE},{ON_ONE_NODE}")
    train(3, EVERYWHERE)
