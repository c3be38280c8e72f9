"""Runs the Debian package under real systemd in a guest: an upgrade, and the manual's hardened set-up. Needs root."""
import argparse
import re
import shutil
import subprocess
import sys
from pathlib import Path

import guest
from sandbox import run

PACKAGES = ("systemd", "libnss-systemd", "dpkg", "passwd", "libc-bin", "bash", "coreutils", "util-linux", "curl",
            "openssl")
HUNG_SECONDS = 1800
# The service as the releases up to 0.3 had it.
EARLIER_UNIT = """[Service]
ExecStart=/usr/bin/earlier-perdure serve --data-dir /var/lib/perdure --partitions 2
DynamicUser=yes
StateDirectory=perdure
"""
TEST_UNIT = """[Unit]
Requires=basic.target
After=basic.target
[Service]
Type=oneshot
ExecStart=/usr/bin/bash /root/test.sh
ExecStopPost=/usr/bin/systemctl --force --force reboot
StandardOutput=tty
TTYPath=/dev/ttyS0
"""
SCRIPT = """set -eEu
trap 'echo "FAILED: $BASH_COMMAND"; journalctl --no-pager -n 30 -u perdure' ERR
ready() { until curl -sf -o /dev/null localhost:5122/health/ready; do
  [ "$(systemctl show -P SubState perdure)" = running ]; sleep 1; done; }

systemctl start perdure
ready
getent passwd perdure | grep -q Dynamic
curl -sf -o /dev/null localhost:9070/kafka-clusters \\
  --json '{"name": "kept", "properties": {"bootstrap.servers": "127.0.0.1:1"}}'
dpkg --install --force-depends /root/perdure.deb 2>/dev/null
systemctl restart perdure
ready
curl -sf localhost:9070/kafka-clusters | grep -q kept
[ "$(stat -c '%F %U %a' /var/lib/perdure)" = 'directory perdure 700' ]
echo "passed: an upgrade under the running service keeps its data"

bash -e /root/manual.sh
ready
[ "$(stat -c %a /etc/perdure/tokens)" = 600 ]
read -r _ _ token </etc/perdure/tokens
services=(curl -s -o /dev/null -w '%{http_code}' --unix-socket /run/perdure/admin.sock localhost/services)
[ "$("${services[@]}")" = 401 ]
[ "$(setpriv --reuid nobody --regid perdure --clear-groups "${services[@]}" -H "Authorization: Bearer $token")" = 200 ]
echo "passed: the tokens file is private, and the group reaches the socket"
perdure backup create --node localhost:5122
[ -n "$(ls /var/backups/perdure)" ]
echo "passed: the backup folder is written"

sed -i "s/$token/$token-next/" /etc/perdure/tokens
until [ "$("${services[@]}" -H "Authorization: Bearer $token-next")" = 200 ]; do sleep 1; done
systemctl stop perdure
[ "$(systemctl show -P Result perdure)" = success ]
echo "passed: it reloads a token, and stops cleanly"
"""


def commands_of_the_manual():
    page = (guest.TESTS.parent / "docs/user/operating.md").read_text()
    return re.search(r"## Install as a systemd service.*?```sh\n(.*?)```", page, re.S)[1]


def add_files(root, build, package):
    guest.install_program(build / "perdure", root)
    (root / "usr/bin/perdure").rename(root / "usr/bin/earlier-perdure")
    # No package's script has run, so these are missing.
    files = {"etc/passwd": "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n",
             "etc/group": "root:x:0:\n",
             "etc/nsswitch.conf": "passwd: files systemd\ngroup: files systemd\nhosts: files\n",
             "etc/hosts": "127.0.0.1 localhost\n", "etc/machine-id": "", "var/lib/dpkg/status": "", "tmp/.keep": "",
             "usr/lib/systemd/system/perdure.service": EARLIER_UNIT, "etc/systemd/system/test.service": TEST_UNIT,
             "root/test.sh": SCRIPT, "root/manual.sh": commands_of_the_manual()}
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    shutil.copy(package, root / "root/perdure.deb")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory, with perdure and perdure-sim")
    parser.add_argument("cache", type=Path, help="for the guest's packages, and the files of a failed run")
    arguments = parser.parse_args()
    build, cache = arguments.build.resolve(), arguments.cache.resolve()
    root, folder = guest.prepare_root(cache, *PACKAGES), cache / "run"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    run("cpack", "-B", folder / "packages", cwd=build)
    machine = guest.Guest(root, folder)
    add_files(machine.root, build, next(folder.glob("packages/*.deb")))
    with machine.running("exec /usr/lib/systemd/systemd --unit=test.service\n", "user,restrict=on") as qemu:
        try:
            qemu.wait(HUNG_SECONDS)
        except subprocess.TimeoutExpired:
            print(f"the guest still runs after {HUNG_SECONDS} s")
    console = machine.console.read_text(errors="replace")
    passed = re.findall(r"passed: [^\r\n]*", console)
    if len(passed) != SCRIPT.count("passed: "):
        sys.exit(f"the guest's console ends with:\n{console[-6000:]}")
    print("\n".join(passed))
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
