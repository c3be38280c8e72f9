"""The packages for apt, npm and pip."""
import os
import re
import shutil
import sys
import unittest.mock

from support import (BUILD, ROOT, artifact, mount_kernel_directories, post, run, runs_the_readme, runs_first_steps_in,
                     serving)
from test_servers import counter_service, run_helper_test

LINT = ROOT / "tests/lint"


def debian(place, suite):
    root = place.scratch / "root"
    run("cp", "-a", place.cache / suite, root)
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")  # An installer writes it, but debootstrap does not.
    mount_kernel_directories(root)
    return root


def install(root, package):
    shutil.copy(package, root / "tmp/perdure.deb")
    return run("chroot", root, "apt-get", "install", "-y", "--no-install-recommends", "/tmp/perdure.deb")


def package_on_debian_13(place):
    root = debian(place, "trixie")
    assert " 1 newly installed" in install(root, artifact("*.deb"))
    assert run("chroot", root, "dpkg", "--verify", "perdure") == ""
    assert "\nopenssl=" in (root / "usr/share/doc/perdure/THIRD-PARTY-LICENSES.txt").read_text()
    runs_first_steps_in(root, "/usr/bin")
    run("chroot", root, "apt-get", "purge", "-y", "perdure")
    assert (root / "lib").is_symlink(), "the unit's directory took /lib with it"


def debian_upgrade(place):
    """On Debian 12, install the first release's package, change its settings, store data, and upgrade."""
    root = debian(place, "bookworm")

    def service():
        unit = (root / "lib/systemd/system/perdure.service").read_text()
        return serving("chroot", root, *re.search(r"^ExecStart=(.*)$", unit, re.M)[1].split())

    install(root, place.cache / "first-release.deb")
    settings = root / "etc/perdure/perdure.toml"
    changed = settings.read_text() + 'ingress = "127.0.0.1:8181"\n'
    settings.write_text(changed)
    with counter_service(BUILD) as url:
        with service():
            assert post("http://127.0.0.1:9070/deployments", {"uri": url})[0] == 201
            assert post("http://127.0.0.1:8181/Counter/apples/add", 5) == (200, 5)
        assert "1 upgraded" in install(root, artifact("*.deb"))
        assert settings.read_text() == changed
        with service():
            assert post("http://127.0.0.1:8181/Counter/apples/add", 2) == (200, 7)
    runs_first_steps_in(root, "/usr/bin")
    run("chroot", root, "apt-get", "purge", "-y", "perdure")
    assert any((root / "var/lib/perdure").iterdir()), "removing the package deleted the data"


def npm_package(place):
    project = place.scratch
    (project / "package.json").write_text('{"private": true}')
    run("npm", "install", "--offline", "--save-dev", artifact("*.tgz"), cwd=project)
    runs_the_readme(project / "node_modules/.bin")
    run_helper_test(BUILD, project, "node", "server.test.mjs")
    (project / "typed.mts").write_text("""
        import { simulate, startServer } from "perdure";
        await simulate({ run: "node app.js", seeds: 3 }, (simulation) => simulation.advance("1d"));
        // @ts-expect-error: there is no such mode
        await simulate({ run: "node app.js", time: "real" }, () => {});
        await using server = await startServer({ args: ["--shards", "2"] });
        const id: string = await server.register(server.ingressUrl);
        // @ts-expect-error: the URL is a string
        await server.register(9080);""")
    run(LINT / "node_modules/typescript-7/bin/tsc", "--noEmit", "--strict",
        "--module", "nodenext", "--target", "es2022", "typed.mts", cwd=project)
    installs_on_a_mac(project)


def installs_on_a_mac(project):
    (project / "mac.cjs").write_text("""
        Object.defineProperty(process, "platform", { value: "darwin" });
        Object.defineProperty(process, "arch", { value: "arm64" });""")
    on_a_mac = ["env", f"NODE_OPTIONS=--require {project / 'mac.cjs'}"]
    run(*on_a_mac, "npm", "ci", "--offline", cwd=project)
    program = "require('perdure').startServer().catch((error) => console.log(error.message))"
    assert "not on darwin arm64" in run(*on_a_mac, "node", "--eval", program, cwd=project)


def wheel(place):
    project = place.scratch
    run(sys.executable, "-m", "venv", project / "venv")
    python = project / "venv/bin/python"
    run(python, "-m", "pip", "install", "--no-index", artifact("*x86_64.whl"))
    # The package's sources must not hide the installed one from its own programs.
    with unittest.mock.patch.dict(os.environ, PACKAGES=str(project)):
        runs_the_readme(python.parent)
    run_helper_test(BUILD, project, python, "server_test.py")
    (project / "typed.py").write_text("import perdure\nperdure.Server().register(9080)\n")
    findings = run(LINT / ".venv/bin/python", "-m", "mypy", "--strict", "--python-executable", python, "typed.py",
                   cwd=project, status=1)
    assert 'expected "str"' in findings and "Found 1 error" in findings, findings


def tutorial(place):
    """Run the tutorial on service tests with nothing but the two packages."""
    project = place.scratch
    (project / "package.json").write_text('{"private": true}')
    run("npm", "install", "--offline", artifact("*.tgz"), cwd=project)
    run(ROOT / "build/sdks/python/bin/python", "-m", "pip", "install", "--no-index", "--target", project,
        artifact("*x86_64.whl"))
    run("env", f"PACKAGES={project}", sys.executable, ROOT / "tests/docs/run_examples.py",
        project / "node_modules/.bin", ROOT / "docs/user/testing_services.md")


CHECKS = [package_on_debian_13, debian_upgrade, npm_package, wheel, tutorial]
