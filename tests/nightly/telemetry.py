"""The nightly parts that test traces and metrics against the programs that consume them."""
import json
import sys

from run import ROOT, Run

# The Jaeger 1.31 of conda-forge cannot receive OTLP.
JAEGER_VERSION = "v1.42.0"
HUNG_SECONDS = 900


def traces(run: Run) -> str:
    """Check that Jaeger shows a call chain with a retry as one connected trace."""
    jaeger = run.directory / f"jaeger-{JAEGER_VERSION}"
    if not jaeger.exists():
        module = run.require("download", "go", "mod", "download", "-json",
                             f"github.com/jaegertracing/jaeger@{JAEGER_VERSION}", cwd=run.directory)
        source = json.loads(module[module.index("{"):])["Dir"]
        run.require("go-build", "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-o", jaeger,
                    "./cmd/all-in-one", cwd=source)
    run.require("jaeger", "env", f"JAEGER={jaeger}", ROOT / "tests/e2e/run", run.build / "perdure",
                "jaeger.nightly.ts", limit=HUNG_SECONDS)
    return f"Jaeger {JAEGER_VERSION}"


def metrics(run: Run) -> str:
    """Check the metrics, the alert rules and the dashboard's queries with Prometheus and promtool."""
    programs = run.directory / "usr/bin"
    if not (programs / "promtool").exists():
        # Installing the package would start a server, so it is only unpacked.
        run.require("download", "apt-get", "download", "prometheus", cwd=run.directory)
        run.require("unpack", "dpkg", "--extract", *run.directory.glob("prometheus_*.deb"), run.directory)
    output = run.require("prometheus", sys.executable, ROOT / "tests/cluster/prometheus.py", run.build / "perdure",
                         programs, limit=HUNG_SECONDS)
    return output.splitlines()[-1]
