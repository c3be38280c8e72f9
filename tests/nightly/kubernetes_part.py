"""The nightly parts for the Helm chart. The tools of each stay in its directory between runs."""
import os
import shutil
import sys

from releases import FIRST_RELEASE, PREVIOUS_RELEASE, server_of
from run import ROOT, Failure, Run

TOOLS = ("kubernetes-helm=4.2", "kubernetes-server=1.34", "etcd")
PACKAGES = ("bubblewrap", "dnsmasq-base", "iproute2", "nftables", "radosgw", "util-linux")
GUEST_TOOLS = ("kubernetes-node=1.34", "coredns")
GUEST_PACKAGES = ("e2fsprogs", "iproute2", "nftables", "qemu-system-x86")
HUNG_SECONDS = 3600


def python_with(run: Run, *tools: str) -> list[str]:
    """Return the command for Python, with these packages of conda-forge on its PATH."""
    if os.geteuid() != 0:
        raise Failure("this part creates network namespaces; run it as root")
    folder = run.directory / "tools/bin"
    if not (folder / "helm").exists():
        if not shutil.which("micromamba"):
            raise Failure(f"micromamba is not installed; it is needed to get {', '.join(tools)} from conda-forge")
        run.require("micromamba", "micromamba", "create", "--yes", "--prefix", folder.parent,
                    "--channel", "conda-forge", *tools)
    return ["env", f"PATH={folder}:{os.environ['PATH']}", sys.executable]


def kubernetes(run: Run) -> str:
    """Validate the Helm chart, then scale, upgrade and damage its pods under load, once. Needs root."""
    python = python_with(run, *TOOLS)
    validated = run.require("validate", *python, ROOT / "tests/kube/validate.py", limit=HUNG_SECONDS)
    pods = run.directory / "pods"
    shutil.rmtree(pods, ignore_errors=True)
    steps = run.require("namespaces", *python, ROOT / "tests/kube/namespaces.py", run.build / "perdure",
                        server_of(run, FIRST_RELEASE), pods, "--seed", run.seed, limit=HUNG_SECONDS)
    shutil.rmtree(pods)  # The logs and volumes of a failed run stay.
    return f"{validated.splitlines()[-1]}\n{steps.rstrip()}"


def kubelet(run: Run) -> str:
    """Run the chart and the release's image under a real kubelet in a QEMU guest, with faults, once. It needs root."""
    python = python_with(run, *TOOLS, *GUEST_TOOLS)
    image = os.environ.get("IMAGE") or run.require("package", ROOT / "dev", "package", "image").splitlines()[-1]
    steps = run.require("guest", *python, ROOT / "tests/kube/real_kubelet.py", image, server_of(run, PREVIOUS_RELEASE),
                        run.directory)
    return "".join(f"\n  {line}" for line in steps.splitlines())
