"""A QEMU guest with Debian's kernel. It is emulated in software, so it needs no KVM."""
import contextlib
import re
import shutil
import subprocess
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path += [str(TESTS.parent / "packaging"), str(TESTS / "kube")]
from debian_root import Packages  # noqa: E402
from sandbox import run  # noqa: E402

ADDRESS = "10.0.2.15"
HOST_ADDRESS = "10.0.2.2"  # It leads to the loopback interface of QEMU's network namespace.
INIT = f"""#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev || true
modprobe -a virtio_pci virtio_blk virtio_net
ip link set lo up
ip link set eth0 up
ip address add {ADDRESS}/24 dev eth0
ip route add default via {HOST_ADDRESS}
"""


def prepare_root(cache, *more_packages):
    """Returns a root file system with the kernel's modules and a shell. Its first call needs the network."""
    root = cache / "root"
    if not (cache / "root.done").exists():
        packages = Packages(cache / "apt", "amd64")
        packages.download(["busybox-static", "kmod", *more_packages])
        packages.download_dependency_of("linux-image-cloud-amd64")
        packages.unpack(root)
        for name in ("proc", "sys", "dev"):
            (root / name).mkdir(exist_ok=True)
        for command in run(root / "usr/bin/busybox", "--list").split():
            if not any((root / folder / command).is_symlink() for folder in ("usr/bin", "usr/sbin")):
                with contextlib.suppress(FileExistsError):
                    (root / "usr/bin" / command).symlink_to("busybox")
        [kernel] = (root / "usr/lib/modules").iterdir()
        run("chroot", root, "/usr/sbin/depmod", kernel.name)
        (cache / "root.done").touch()
    return root


def install_program(program, root):
    """Copies it to /usr/bin below `root`, with the shared libraries that it loads on this machine."""
    listed = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout
    files = {library: root / library.lstrip("/") for library in re.findall(r"(/\S+) \(0x", listed)}
    # The guest would not look for the compiler's runtime where this machine has it.
    files |= {library: root / "usr/lib/x86_64-linux-gnu" / Path(library).name for library in files
              if not library.startswith(("/lib", "/usr/lib/"))}
    for source, target in (files | {program: root / "usr/bin" / Path(program).name}).items():
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, target)


def forwarding(ports):
    """Returns a network through which these ports of 127.0.0.1 lead to the guest."""
    return "user" + "".join(f",hostfwd=tcp:127.0.0.1:{port}-:{port}" for port in ports)


class Guest:
    """A copy of `root` in `folder`, to which a test adds its files before it boots."""

    def __init__(self, root, folder):
        self.root, self._image, self.console = folder / "root", folder / "root.img", folder / "console.log"
        run("cp", "-a", root, self.root)

    @contextlib.contextmanager
    def running(self, script, network, *options):
        """Runs the shell script as process 1. `network` goes to -netdev. Leaving the block cuts the power."""
        (self.root / "init").write_text(INIT + script)
        (self.root / "init").chmod(0o755)
        self.console.touch()
        run("mkfs.ext4", "-q", "-d", self.root, self._image, "16G")
        [kernel] = self.root.glob("boot/vmlinuz-*")
        # Newer processors have features that are slow to emulate, and so are other clocks than the TSC.
        command = ["qemu-system-x86_64", "-accel", "tcg", "-cpu", "Westmere", "-m", "4G", "-nodefaults",
                   "-display", "none", "-serial", f"file:{self.console}", "-no-reboot", "-kernel", kernel, "-append",
                   "root=/dev/nvme0n1 rootwait rw init=/init console=ttyS0 quiet mitigations=off tsc=reliable panic=-1",
                   "-drive", f"file={self._image},format=raw,if=none,id=root", "-device", "nvme,drive=root,serial=root",
                   "-netdev", f"{network},id=net", "-device", "virtio-net-pci,netdev=net,romfile=", *options]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL) as qemu:
            try:
                yield qemu
            except Exception as error:
                error.add_note(f"the guest's console ends with:\n{self.console.read_text(errors='replace')[-3000:]}")
                raise
            finally:
                qemu.kill()
