"""The nightly part for the Helm chart. Its tools stay in its directory between runs."""
import os
import shutil
import sys
from pathlib import Path

from releases import FIRST_RELEASE, server_of
from run import ROOT, Failure, Run

TOOLS = ("kubernetes-helm=4.2", "kubernetes-server=1.34", "etcd")
PACKAGES = ("bubblewrap", "dnsmasq-base", "iproute2", "nftables", "radosgw", "util-linux")
HUNG_SECONDS = 3600


def install_tools(run: Run) -> Path:
    folder = run.directory / "tools/bin"
    if not (folder / "helm").exists():
        if not shutil.which("micromamba"):
            raise Failure(f"micromamba is not installed; it is needed to get {', '.join(TOOLS)} from conda-forge")
        run.require("micromamba", "micromamba", "create", "--yes", "--prefix", folder.parent,
                    "--channel", "conda-forge", *TOOLS)
    return folder


def kubernetes(run: Run) -> str:
    """Validate the Helm chart, then scale, upgrade and damage its pods under load, once. Needs root."""
    if os.geteuid() != 0:
        raise Failure("this part creates network namespaces; run it as root")
    python = ["env", f"PATH={install_tools(run)}:{os.environ['PATH']}", sys.executable]
    validated = run.require("validate", *python, ROOT / "tests/kube/validate.py", limit=HUNG_SECONDS)
    pods = run.directory / "pods"
    shutil.rmtree(pods, ignore_errors=True)
    steps = run.require("namespaces", *python, ROOT / "tests/kube/namespaces.py", run.build / "perdure",
                        server_of(run, FIRST_RELEASE), pods, "--seed", run.seed, limit=HUNG_SECONDS)
    shutil.rmtree(pods)  # The logs and volumes of a failed run stay.
    return f"{validated.splitlines()[-1]}\n{steps.rstrip()}"
