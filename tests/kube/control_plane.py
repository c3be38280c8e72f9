"""A real Kubernetes control plane on loopback, and Helm. The programs must be on PATH."""
import base64
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request

from sandbox import run, wait_for

CHART = pathlib.Path(__file__).resolve().parents[2] / "deploy/helm/perdure"
API_PORT = 6443
API_SERVICE_ADDRESS = "10.96.0.1"
SERVICE_NETWORK = "10.96.0.0/16"
CONTROLLERS = ["statefulset", "deployment", "replicaset", "endpointslice", "disruption", "garbagecollector",
               "persistentvolume-binder", "pvc-protection", "serviceaccount", "root-ca-cert-publisher"]


def make_certificate(folder, name, alternative_names):
    """Writes NAME.crt and NAME.key. The certificate is its own authority."""
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2",
        "-subj", f"/CN={name}", "-addext", f"subjectAltName={alternative_names}",
        "-keyout", folder / f"{name}.key", "-out", folder / f"{name}.crt")
    return folder / f"{name}.crt", folder / f"{name}.key"


class ApiError(Exception):
    def __init__(self, status, message):
        super().__init__(message)
        self.status = status


class ControlPlane:
    def __init__(self, folder):
        self.folder = folder
        self.warnings = []  # of the API server, such as violations of a Pod Security Standard
        self._programs = {}
        self._token = secrets.token_hex(16)
        self._certificate, key = make_certificate(folder, "api", f"IP:127.0.0.1,IP:{API_SERVICE_ADDRESS}")
        self._tls = ssl.create_default_context(cafile=self._certificate)
        self._kubeconfig = folder / "kubeconfig"
        self._kubeconfig.touch(mode=0o600)
        self._kubeconfig.write_text(self.kubeconfig("127.0.0.1"))
        # All clients share one user. The chart's admission policy knows the controllers by this name.
        (folder / "tokens.csv").write_text(f"{self._token},system:kube-controller-manager,test,system:masters\n")
        self._start("etcd", "--data-dir=/run/etcd", "--listen-client-urls=http://127.0.0.1:2379",
                    "--advertise-client-urls=http://127.0.0.1:2379", "--listen-peer-urls=http://127.0.0.1:2380")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                    f"--secure-port={API_PORT}", f"--advertise-address={API_SERVICE_ADDRESS}",
                    "--endpoint-reconciler-type=none", f"--service-cluster-ip-range={SERVICE_NETWORK}",
                    f"--tls-cert-file={self._certificate}", f"--tls-private-key-file={key}",
                    f"--token-auth-file={folder}/tokens.csv", "--authorization-mode=RBAC",
                    "--service-account-issuer=https://kubernetes.default.svc",
                    f"--service-account-key-file={self._certificate}",
                    f"--service-account-signing-key-file={key}", "--disable-admission-plugins=TaintNodesByCondition",
                    "--kubelet-preferred-address-types=InternalIP", "--feature-gates=PodTopologyLabelsAdmission=true")
        wait_for("the API server", self._why_unready)

    def kubeconfig(self, address):
        """Returns the settings of a client that reaches the API server at this address."""
        cluster = {"server": f"https://{address}:{API_PORT}", "tls-server-name": API_SERVICE_ADDRESS,
                   "certificate-authority-data": base64.b64encode(self._certificate.read_bytes()).decode()}
        return json.dumps({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                           "clusters": [{"name": "test", "cluster": cluster}],
                           "users": [{"name": "test", "user": {"token": self._token}}],
                           "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]})

    def start_controllers(self):
        common = [f"--kubeconfig={self._kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        self._start("kube-controller-manager", *common, f"--controllers={','.join(CONTROLLERS)}",
                    f"--root-ca-file={self._certificate}", "--pvclaimbinder-sync-period=1s")
        self._start("kube-scheduler", *common)

    def _start(self, program, *arguments):
        with (self.folder / f"{program}.log").open("w") as log:
            self._programs[program] = subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL,
                                                       stdout=log, stderr=log)

    def _why_unready(self):
        for name, process in self._programs.items():
            assert process.poll() is None, (self.folder / f"{name}.log").read_text()[-2000:]
        try:
            self.request("GET", "/api/v1/namespaces/default/services/kubernetes")
            self.request("GET", "/readyz")
        except (OSError, ApiError) as error:
            return f"{error}; see {self.folder}/kube-apiserver.log"
        return None

    def open(self, method, path, body=None, content_type="application/json", timeout=60):
        """Returns the response, unread. A body that is a string is sent as it is."""
        data = None if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
        request = urllib.request.Request(
            f"https://127.0.0.1:{API_PORT}{path}", data, method=method,
            headers={"authorization": f"Bearer {self._token}", "content-type": content_type})
        try:
            return urllib.request.urlopen(request, timeout=timeout, context=self._tls)
        except urllib.error.HTTPError as error:
            raise ApiError(error.code, f"{method} {path}: {error.read().decode()}") from None

    def request(self, *arguments):
        """Takes the arguments of `open`, and returns the body, parsed if it is JSON."""
        with self.open(*arguments) as response:
            self.warnings += response.headers.get_all("warning", [])
            return json.load(response) if response.headers.get_content_type() == "application/json" else response.read()

    def items(self, path):
        return self.request("GET", path)["items"]

    def patch(self, path, changes):
        return self.request("PATCH", path, changes, "application/merge-patch+json")

    def create_namespace(self, name):
        """Its pods must meet the strictest Pod Security Standard."""
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})

    def helm(self, *arguments):
        home = {f"HELM_{kind}_HOME": str(self.folder / "helm") for kind in ("CACHE", "CONFIG", "DATA")}
        return run("helm", *arguments, env=os.environ | home | {"KUBECONFIG": str(self._kubeconfig)})
