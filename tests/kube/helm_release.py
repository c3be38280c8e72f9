"""One Helm release of the chart, the load on it, and the checks that hold in every step."""
import contextlib
import http.client
import json
import pathlib
import subprocess
import time

from counter_clients import Clients
from control_plane import CHART
from sandbox import wait_for

NAME = "perdure"
FAULT_TIMEOUT_SECONDS = 5  # of a request, in steps that may fail requests


class Release:
    def __init__(self, kubelet, namespace, *values, tls=None, token=None, hung_seconds=400, pause_seconds=0.2):
        """`values` are arguments of Helm. With `tls`, an SSL context, all ports use TLS."""
        self.kubelet, self.api, self.namespace = kubelet, kubelet.api, namespace
        self.objects = f"/api/v1/namespaces/{namespace}"
        self.apps = f"/apis/apps/v1/namespaces/{namespace}"
        self.clients = None
        self._values, self._tls = values, tls
        self._hung_seconds, self._pause_seconds = hung_seconds, pause_seconds
        self._headers = {"authorization": f"Bearer {token}"} if token else {}
        self._fingerprints = set()
        self.api.create_namespace(namespace)

    def apply(self, *arguments):
        """Installs or upgrades the release, with these further arguments of Helm."""
        self.api.helm("upgrade", "--install", "--reset-values", "--force-conflicts", "--namespace", self.namespace,
                      NAME, CHART, "--set", "partitions=10", *self._values, *arguments)

    def uninstall(self):
        self.clients.stop()
        self.api.helm("uninstall", "--namespace", self.namespace, NAME)
        self.wait_for("the pods to stop", lambda: sorted(self.pods()))

    def scale(self, replicas):
        """As `kubectl scale` does."""
        self.api.patch(f"{self.apps}/statefulsets/{NAME}/scale", {"spec": {"replicas": replicas}})

    def delete_volume(self, pod_name):
        """The claim goes when its pod does, and the StatefulSet then makes an empty one."""
        self.api.request("DELETE", f"{self.objects}/persistentvolumeclaims/data-{pod_name}")

    def all_pods(self):
        return [pod for pod in list(self.kubelet.pods.values()) if pod.namespace == self.namespace]

    def pods(self):
        return {pod.name: pod for pod in self.all_pods() if not pod.is_gone}

    def create_secret(self, name, data):
        self.api.request("POST", f"{self.objects}/secrets", {"metadata": {"name": name}, "stringData": data})

    def perdure(self, *arguments):
        """Runs a subcommand in pod 0, as `kubectl exec` does, and returns its output."""
        result = self.pods()[f"{NAME}-0"].container.execute(["perdure", *map(str, arguments)], 300)
        assert result.returncode == 0, result
        return result.stdout

    def connect(self, address, port, timeout):
        if self._tls:
            return http.client.HTTPSConnection(address, port, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(address, port, timeout=timeout)

    def connect_to_service(self, name):
        spec = self.api.request("GET", f"{self.objects}/services/{name}")["spec"]
        return lambda timeout: self.connect(spec["clusterIP"], spec["ports"][0]["port"], timeout)

    def ask(self, pod, path):
        """Returns the JSON that the pod's node port answers, or None."""
        with (contextlib.suppress(OSError, http.client.HTTPException),
              contextlib.closing(self.connect(pod.address, 5122, 5)) as connection):
            connection.request("GET", path)
            response = connection.getresponse()
            return json.load(response) if response.status == 200 else None
        return None

    def status(self):
        status = None

        def fetch():
            nonlocal status
            status = self.ask(self.pods()[f"{NAME}-0"], "/cluster/status")
            return not status

        self.wait_for("the status of pod 0", fetch)
        return status

    def node_ids(self):
        return {node["name"]: node["id"] for node in self.status()["nodes"]}

    def start_load(self, deployment):
        def register():
            try:
                with contextlib.closing(self.connect_to_service(f"{NAME}-admin")(30)) as connection:
                    connection.request("POST", "/deployments", json.dumps({"uri": deployment, "use_http_11": True}),
                                       {"content-type": "application/json", **self._headers})
                    response = connection.getresponse()
                    return response.status >= 300 and response.read()
            except OSError as error:
                return error

        self.wait_for("the registration", register)
        self.continue_load()

    def continue_load(self):
        """The counters must still be where the earlier clients, if any, left them."""
        self.wait_for("the ingress Service", self._why_unreachable)
        self.clients = Clients(self.connect_to_service(NAME), self._headers, self.clients, self._pause_seconds)

    def _why_unreachable(self):
        try:
            with contextlib.closing(self.connect_to_service(NAME)(5)) as connection:
                return connection.connect()
        except OSError as error:
            return error

    @contextlib.contextmanager
    def http2_load(self):
        """No call of this client may fail, and it must have had to change its connection."""
        address = self.api.request("GET", f"{self.objects}/services/{NAME}")["spec"]["clusterIP"]
        script = pathlib.Path(__file__).with_name("http2_client.mjs")
        with subprocess.Popen(["node", script, f"http://{address}:8080/Counter/http2"], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            yield
            output, _ = client.communicate(timeout=60)
        assert client.returncode == 0, "the HTTP/2 client failed"
        calls, connections = map(int, output.split())
        assert connections > 1, "no pod sent GOAWAY"
        print(f"    HTTP/2: {calls} calls on {connections} connections")

    def wait_for(self, what, obstacle):
        """Meanwhile no call may be lost, no container may crash, and no second cluster may appear."""
        def checked():
            assert not self.kubelet.errors, self.kubelet.errors[0]
            assert not (self.clients and self.clients.wrong), self.clients.wrong[:5]
            problems = [f"{pod.folder} {problem}" for pod in self.all_pods() for problem in pod.problems]
            assert not problems, problems
            assert len(self._fingerprints) <= 1, f"there is a second cluster: {self._fingerprints}"
            return obstacle()

        wait_for(what, checked, self._hung_seconds)

    def wait_until_replaced(self, pods):
        self.wait_for("the old pods to go", lambda: [pod.name for pod in pods if not pod.is_gone])

    def wait_for_calls(self):
        before = list(self.clients.acknowledged)
        self.wait_for("ten more calls of each client", lambda: any(
            now < then + 10 for now, then in zip(self.clients.acknowledged, before, strict=True))
            and self.clients.failures[-1:] + [self.clients.acknowledged])

    def settle(self, count):
        """Waits until the rollouts are over, `count` pods are the cluster's members, and it is balanced."""
        self.wait_for(f"a settled cluster of {count} nodes", lambda: self._unsettled(count))

    def _unsettled(self, count):
        pods = self.pods()
        views = {name: self.ask(pod, "/cluster/status") for name, pod in pods.items() if pod.is_ready}
        self._fingerprints |= {view["fingerprint"] for view in views.values() if view}
        for workload in self.api.items(f"{self.apps}/statefulsets") + self.api.items(f"{self.apps}/deployments"):
            status, wanted = workload["status"], workload["spec"]["replicas"]
            if (status.get("observedGeneration") != workload["metadata"]["generation"]
                    or any(status.get(key, 0) != wanted for key in ("replicas", "updatedReplicas", "readyReplicas"))):
                return f"{workload['metadata']['name']} has the status {status}"
        if len(pods) != count or len(views) != count or not all(views.values()) or len(self._fingerprints) > 1:
            return f"the pods are {sorted(pods)}, of which {sorted(name for name in views if views[name])} serve"
        view = views[f"{NAME}-0"]
        nodes = view["nodes"]
        if sorted((node["name"], node["state"], node["health"]) for node in nodes) != sorted(
                (name, "active", "alive") for name in pods):
            return f"the nodes are {nodes}"
        with_role = {role: {node["id"] for node in nodes if role in node["roles"]}
                     for role in ("metadata", "log", "worker")}
        if set(view["metadata"]["voters"]) != with_role["metadata"]:
            return f"the metadata group is {view['metadata']}"
        placement, logs = (self.ask(pods[f"{NAME}-0"], f"/cluster/{what}") for what in ("partitions", "logs"))
        if not placement or not logs:
            return "the placement is unknown"
        lines = placement["partitions"]
        replicas = [sum(node in line["replicas"] for line in lines) for node in with_role["worker"]]
        leaders = [each["node"] for each in view["partitions"] if each["mode"] == "leader"]
        if (any(len(line["replicas"]) != 2 for line in lines) or sum(replicas) != 2 * len(lines)
                or max(replicas) - min(replicas) > 2 or set(leaders) != with_role["worker"]
                or len(leaders) != len(lines)):
            return f"the placement is {lines}, and the leaders are {leaders}"
        holders = {node for log in logs["logs"] for loglet in log["loglets"] for node in loglet["nodeset"]}
        return holders - with_role["log"] and f"the log still has records on the nodes {holders}"

    @contextlib.contextmanager
    def step(self, claim, requests_may_fail=False):
        """The load must continue after the step."""
        began, clients = time.monotonic(), self.clients
        calls = sum(clients.acknowledged) if clients else 0
        if clients:
            clients.failures.clear()
            clients.slowest = 0
            clients.timeout = FAULT_TIMEOUT_SECONDS if requests_may_fail else 60
        yield
        self.wait_for_calls()
        clients = self.clients
        assert requests_may_fail or not clients.failures, clients.failures[:10]
        print(f"ok  {claim}: {time.monotonic() - began:.0f} s, {sum(clients.acknowledged) - calls} calls, "
              f"{len(clients.failures)} failed requests, the slowest success took {clients.slowest:.1f} s")
