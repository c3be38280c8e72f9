"""Lays out the npm package and the wheel from their sources, around the programs of a build."""
import os
import shutil
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def install(project, build):
    """Scripts in `project` can then import both."""
    for source, package, programs in (("npm", "node_modules/perdure", f"{os.uname().machine}/bin"),
                                      ("python/perdure", "perdure", "bin")):
        shutil.copytree(ROOT / "packaging" / source, project / package)
        (project / package / programs).parent.mkdir(exist_ok=True)
        (project / package / programs).symlink_to(build)


def link_node_modules(project, *sources):
    """Make the packages that are installed in `sources` available in `project`."""
    (project / "node_modules").mkdir(exist_ok=True)
    for source in sources:
        for package in (source / "node_modules").glob("[!.]*"):
            if not (link := project / "node_modules" / package.name).exists():
                link.symlink_to(package)
