"""Builds earlier releases from the history, for the parts that upgrade from them."""
import os
from pathlib import Path

from run import ROOT, Run

FIRST_RELEASE = "82e8e19b7d186a2b12cac20e659d7ea6e8a12f4e"
PREVIOUS_RELEASE = "36d66fd967e71305cb13d6982968ec491863b848"
RELEASES = (PREVIOUS_RELEASE, "f06743544447b09b62b0671a7f13bf58c5405ead", "2080037e6d4ad6cf777c06f56ad8e513a5181cd2",
            FIRST_RELEASE)


def checkout_of(run: Run, commit: str) -> Path:
    """Return a checkout of the release. All parts share it and its build, and it stays between runs."""
    directory = ROOT / "build/nightly/releases" / commit[:7]
    if not (directory / "dev").exists():
        run.require(f"init-{commit[:7]}", "git", "init", directory)
        run.require(f"fetch-{commit[:7]}", "git", "fetch", "--depth=1", "--upload-pack",
                    "git -c uploadpack.allowAnySHA1InWant=true upload-pack", ROOT, commit, cwd=directory)
        run.require(f"checkout-{commit[:7]}", "git", "checkout", commit, cwd=directory)
    return directory


def server_of(run: Run, commit: str) -> Path:
    checkout = checkout_of(run, commit)
    binary = checkout / "build/release/perdure"
    if not binary.exists():
        # These releases need Debian's compiler, which their ./dev installs.
        run.require(f"build-{commit[:7]}", "env", f"PATH=/usr/bin:{os.environ['PATH']}", "PRESET=release", "./dev",
                    "build", "perdure", cwd=checkout)
    return binary
