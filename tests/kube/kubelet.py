"""Stands in for the kubelets of seven machines, and for a volume provisioner.

It runs the pods that the real scheduler has bound, with their probes, preStop hook, restart policy
and grace period, and reports their status. What it does not implement raises an exception.
"""
import contextlib
import datetime
import http.client
import signal
import subprocess
import threading
import time

from container import Container
from control_plane import ApiError
from sandbox import in_background

MACHINES = {f"machine-{number}": f"zone-{'abc'[number % 3]}" for number in range(6)}
LAPTOP = "laptop"  # a machine in no zone, for the pods that tolerate its taint
POLL_SECONDS = 0.5
RESTART_PAUSE_SECONDS = 2


class Kubelet:
    def __init__(self, api, network, folder, images):
        """`images` maps an image's name to a server binary."""
        self.api, self.network, self.folder, self.images = api, network, folder, images
        self.held = set()   # names of pods whose containers do not start, as during a slow image pull
        self.pods = {}      # every pod that was ever started, by uid
        self.errors = []    # of this stand-in
        self.volumes = folder / "volumes"
        self.volumes.mkdir()
        self._provisioned = set()
        capacity = {"cpu": "16", "memory": "64Gi", "pods": "100"}
        for name in [*MACHINES, LAPTOP]:
            zone = {} if name == LAPTOP else {"topology.kubernetes.io/zone": MACHINES[name]}
            platform = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "arm64" if name == LAPTOP else "amd64"}
            api.request("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, **platform, **zone}},
                "spec": {"taints": [{"key": LAPTOP, "effect": "NoSchedule"}] if name == LAPTOP else []},
                "status": {"capacity": capacity, "allocatable": capacity,
                           "conditions": [{"type": "Ready", "status": "True"}]}})
        in_background(self.errors, self._follow)

    def _follow(self):
        while True:
            self._provision()
            listed = {pod["metadata"]["uid"]: pod for pod in self.api.items("/api/v1/pods")}
            for uid, pod in listed.items():
                if uid in self.pods:
                    self.pods[uid].object = pod
                elif "nodeName" in pod["spec"]:
                    self.pods[uid] = Pod(self, pod)
                    in_background(self.errors, self.pods[uid].live)
            self.network.follow_endpoints()
            time.sleep(POLL_SECONDS)

    def _provision(self):
        for claim in self.api.items("/api/v1/persistentvolumeclaims"):
            reference = {key: claim["metadata"][key] for key in ("namespace", "name", "uid")}
            if reference["uid"] not in self._provisioned:
                self._provisioned.add(reference["uid"])
                name = f"{reference['name']}-{reference['uid'][:8]}"
                self.api.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                    "claimRef": reference, "accessModes": claim["spec"]["accessModes"],
                    "capacity": claim["spec"]["resources"]["requests"], "hostPath": {"path": f"/{name}"}}})


class Pod:
    def __init__(self, kubelet, pod):
        self._kubelet = kubelet
        self.object = pod
        self.namespace, self.name, self.uid = (pod["metadata"][key] for key in ("namespace", "name", "uid"))
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.folder = kubelet.folder / f"{self.namespace}.{self.name}.{len(kubelet.pods)}"
        self.folder.mkdir()
        self.address = self.container = None
        self.is_ready = self.is_gone = self.lost_power = False
        self.problems = []  # restarts, failed liveness probes and unclean stops
        self._status_lock = threading.Lock()

    @property
    def is_terminating(self):
        return "deletionTimestamp" in self.object["metadata"]

    def log(self):
        with contextlib.suppress(FileNotFoundError):
            return (self.folder / "log").read_text(errors="replace")
        return ""

    def lose_power(self):
        """The machine fails, and the pod is deleted so that its controller replaces it."""
        self.lost_power = True
        self._kubelet.network.unplug(self.address)
        self.container.send(signal.SIGKILL)

    def live(self):
        kubelet = self._kubelet
        while self.name in kubelet.held and not self.is_terminating:
            time.sleep(POLL_SECONDS)
        self.address = kubelet.network.add_pod(self.name)
        while not self.is_terminating and not self.lost_power:
            self._run_container()
        kubelet.network.remove_pod(self.address)
        self._kubelet.api.request("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
        self.is_gone = True

    def _run_container(self):
        kubelet = self._kubelet
        binary = kubelet.images[self.object["spec"]["containers"][0]["image"]]
        container = Container(kubelet.api, self.object, self.address, self.folder, kubelet.volumes, binary)
        self.container = container
        self._report(ready=False)
        in_background(kubelet.errors, self._probe, container, "readinessProbe", self._on_readiness)
        in_background(kubelet.errors, self._probe, container, "livenessProbe", self._on_liveness)
        while container.process.poll() is None and not self.is_terminating:
            time.sleep(0.1)
        if container.process.poll() is None:
            self._terminate(container)
        elif not self.lost_power:
            self.problems.append(f"exited with {container.process.returncode}")
            self._report(ready=False)
            time.sleep(RESTART_PAUSE_SECONDS)

    def _terminate(self, container):
        deadline = time.monotonic() + self.object["metadata"]["deletionGracePeriodSeconds"]
        if hook := container.spec.get("lifecycle", {}).get("preStop"):
            time.sleep(hook["sleep"]["seconds"])
        container.send(signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            container.process.wait(deadline - time.monotonic())
        container.send(signal.SIGKILL)
        if container.process.wait() != 0 and not self.lost_power:
            self.problems.append(f"stopped with {container.process.returncode}")

    def _probe(self, container, kind, on_result):
        probe, failures = container.spec[kind], 0
        while container.process.poll() is None:
            failures = 0 if self._passes(container, probe) else failures + 1
            if (failures == 0 or failures >= probe["failureThreshold"]) and container.process.poll() is None:
                on_result(container, failures == 0)
            time.sleep(probe["periodSeconds"])

    def _passes(self, container, probe):
        try:
            if "exec" in probe:
                return container.execute(probe["exec"]["command"], probe["timeoutSeconds"]).returncode == 0
            ports = {port["name"]: port["containerPort"] for port in container.spec["ports"]}
            connection = http.client.HTTPConnection(self.address, ports[probe["httpGet"]["port"]],
                                                    timeout=probe["timeoutSeconds"])
            with contextlib.closing(connection):
                connection.request("GET", probe["httpGet"]["path"], headers={"user-agent": "kube-probe/1.34"})
                return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException, subprocess.TimeoutExpired):
            return False

    def _on_readiness(self, _container, passed):
        if passed != self.is_ready:
            self._report(ready=passed)

    def _on_liveness(self, container, passed):
        if not passed and not self.is_terminating:
            self.problems.append("failed its liveness probe")
            container.send(signal.SIGKILL)

    def _report(self, ready):
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        with self._status_lock:
            try:
                self._kubelet.api.patch(f"{self.path}/status", {"metadata": {"uid": self.uid}, "status": {
                    "phase": "Running", "podIP": self.address, "podIPs": [{"ip": self.address}],
                    "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}})
            except ApiError:
                if not self.is_terminating and not self.lost_power:  # Otherwise the pod may be gone already.
                    raise
            self.is_ready = ready
