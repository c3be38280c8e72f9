"""A real Kubernetes node in a QEMU guest: containerd, the kubelet, kube-proxy and CoreDNS. Use it only in the sandbox.

The control plane and the clients stay outside, where they need no emulation. A tap device is the guest's only network.
"""
import contextlib
import hashlib
import io
import json
import pathlib
import shutil
import sys
import tarfile
import time

from control_plane import API_PORT, SERVICE_NETWORK, ApiError
from sandbox import in_background, run, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "guest"))
import guest

PACKAGES = ("containerd", "runc", "containernetworking-plugins", "nftables", "mount")
NAME = "guest"
POD_NETWORK = "10.244.0.0/24"
VOLUMES = [f"/volumes/{number}" for number in range(8)]
HUNG_SECONDS = 1800
SCRIPT = f"""
hostname {NAME}
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mount --make-rshared /
modprobe -a overlay veth bridge nf_conntrack
mkdir -p {" ".join(VOLUMES)}
containerd --log-level warn &
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
for image in /images/*; do ctr --timeout 0 --connect-timeout 10m -n k8s.io images import "$image"; done
kubelet --config /etc/kubelet.json --kubeconfig /etc/kubeconfig --node-ip {guest.ADDRESS} &
kube-proxy --kubeconfig /etc/kubeconfig --proxy-mode nftables --conntrack-max-per-core 0 &
coredns -conf /etc/Corefile &
wait
"""
SETTINGS = {
    "etc/containerd/config.toml": """version = 2
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "docker.io/library/pause:test"
        cni.bin_dir = "/usr/lib/cni"
        """,
    "etc/cni/net.d/pods.conflist": json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [
        {"type": "bridge", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": POD_NETWORK}}]}),
    "etc/kubelet.json": json.dumps({
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs",
        "clusterDNS": [guest.ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
        "makeIPTablesUtilChains": False, "authorization": {"mode": "AlwaysAllow"},
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}}),
    "etc/Corefile": """.:53 {
        errors
        kubernetes cluster.local {
          kubeconfig /etc/kubeconfig test
        }
        cache
        }
        """,
    "etc/passwd": "root:x:0:0::/:/bin/sh\n",
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/resolv.conf": "",
    "etc/machine-id": f"{1:032x}\n",
}


def prepare_root(cache):
    """Its first call needs the network."""
    return guest.prepare_root(cache, *PACKAGES)


def write_image(path, tag, program, *arguments):
    """Writes an image that has only this program and its libraries, in the format of `docker save`."""
    root, layer = path.with_suffix(""), io.BytesIO()
    guest.install_program(program, root)
    with tarfile.open(fileobj=layer, mode="w") as archive:
        archive.add(root, ".")
    shutil.rmtree(root)
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}"]}
    config = {"architecture": "amd64", "os": "linux", "rootfs": layers,
              "config": {"Entrypoint": [f"/usr/bin/{program.name}", *arguments]}}
    manifest = [{"Config": "config.json", "RepoTags": [tag], "Layers": ["layer.tar"]}]
    with tarfile.open(path, "w") as archive:
        for name, content in (("layer.tar", layer.getvalue()), ("config.json", json.dumps(config).encode()),
                              ("manifest.json", json.dumps(manifest).encode())):
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return path


def connect_network(api):
    run("ip", "-batch", "-", input=f"""tuntap add {NAME} mode tap
        address add {guest.HOST_ADDRESS}/24 dev {NAME}
        link set {NAME} up
        route add {POD_NETWORK} via {guest.ADDRESS}
        route add {SERVICE_NETWORK} via {guest.ADDRESS}\n""")
    pathlib.Path(f"/proc/sys/net/ipv4/conf/{NAME}/route_localnet").write_text("1")
    run("nft", "-f", "-", input=f"""table ip host {{
        chain to_loopback {{ type nat hook prerouting priority -100; ip daddr {guest.HOST_ADDRESS} dnat to 127.0.0.1; }}
        }}\n""")
    api.request("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
        "metadata": {"name": "kubernetes", "labels": {"kubernetes.io/service-name": "kubernetes"}},
        "addressType": "IPv4", "endpoints": [{"addresses": [guest.HOST_ADDRESS]}],
        "ports": [{"name": "https", "port": API_PORT}]})


def create_volumes(api):
    """Unlike hostPath, a local volume gets the pod's fsGroup. One that was released is never bound again."""
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NAME]}]}
    for number, path in enumerate(VOLUMES):
        api.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume-{number}"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "20Gi"}, "local": {"path": path},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}})


class Node:
    """Has the attributes that a Release reads of the stand-in in kubelet.py."""

    def __init__(self, api, folder):
        self.api, self.folder = api, folder
        self.pods = {}    # every pod that was ever scheduled, by uid
        self.errors = []  # of the threads that follow them

    @contextlib.contextmanager
    def running(self, root, images):
        machine = guest.Guest(root, self.folder)
        for program in ("kubelet", "kube-proxy", "coredns"):
            guest.install_program(shutil.which(program), machine.root)
        for name, text in (SETTINGS | {"etc/kubeconfig": self.api.kubeconfig(guest.HOST_ADDRESS)}).items():
            (machine.root / name).parent.mkdir(parents=True, exist_ok=True)
            (machine.root / name).write_text(text)
        for name in ("images", "run", "tmp", "var/log"):
            (machine.root / name).mkdir(parents=True, exist_ok=True)
        write_image(machine.root / "images/pause.tar", "pause:test", root / "usr/bin/busybox", "sleep", "inf")
        for image in images:
            shutil.copy(image, machine.root / "images")
        connect_network(self.api)
        create_volumes(self.api)
        # The guest's clock follows its own work, so a slow machine makes no probe or timeout in it expire.
        with machine.running(SCRIPT, f"tap,ifname={NAME},script=no,downscript=no", "-icount", "shift=2") as qemu:
            wait_for("the node", lambda: self._why_unready(qemu), HUNG_SECONDS)
            in_background(self.errors, self._follow)
            yield

    def _why_unready(self, qemu):
        assert qemu.poll() is None, "the guest has stopped"
        conditions = [each for node in self.api.items("/api/v1/nodes") for each in node["status"]["conditions"]]
        is_ready = any((each["type"], each["status"]) == ("Ready", "True") for each in conditions)
        return not is_ready and f"its conditions are {conditions}"

    def _follow(self):
        """A watch, unlike polling, also shows the last status of a pod that goes."""
        while True:
            with self.api.open("GET", "/api/v1/pods?watch=true&resourceVersion=0", timeout=None) as events:
                for event in map(json.loads, events):
                    assert event["type"] != "ERROR", event
                    uid = event["object"]["metadata"]["uid"]
                    if uid not in self.pods:
                        self.pods[uid] = Pod(self, event["object"])
                    self.pods[uid].see(event)


class Pod:
    def __init__(self, node, pod):
        self._node = node
        self.namespace, self.name = pod["metadata"]["namespace"], pod["metadata"]["name"]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.folder = node.folder / f"{self.name}.{len(node.pods)}"
        self.folder.mkdir()
        (self.folder / "log").touch()
        self.address = self.image = self.exit_code = None
        self.is_ready = self.is_gone = self._is_killed = self._is_logging = False
        self.problems = []  # restarts and unclean stops

    def see(self, event):
        status = event["object"]["status"]
        self.address = status.get("podIP", self.address)
        for container in status.get("containerStatuses", []):
            self.is_ready, self.image = container["ready"], container["image"]
            if "running" in container["state"] and not self._is_logging:
                self._is_logging = True
                in_background(self._node.errors, self._copy_log)
            if container["restartCount"]:
                self.problems.append(f"was restarted after {container['lastState']}")
            if stopped := container["state"].get("terminated"):
                self.exit_code = stopped["exitCode"]
                if self.exit_code != 0 and not self._is_killed:
                    self.problems.append(f"stopped with {stopped}")
        self.is_gone = event["type"] == "DELETED"

    def _copy_log(self):
        with (self.folder / "log").open("wb", buffering=0) as file:
            while not self.is_gone:
                with (contextlib.suppress(ApiError),  # The kubelet's own port may not answer in time.
                      self._node.api.open("GET", f"{self.path}/log?follow=true", timeout=None) as lines):
                    file.writelines(lines)
                    return
                time.sleep(1)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def delete(self):
        self._node.api.request("DELETE", self.path)

    def kill(self):
        """The grace period ends before the server's stop delay, so the kubelet sends SIGKILL."""
        self._is_killed = True
        self._node.api.request("DELETE", self.path, {"gracePeriodSeconds": 1})
