"""Checks the chart with `helm lint`, and its objects with a real API server. No pod runs."""
import argparse
import pathlib
import re
import tempfile

from control_plane import CHART, ApiError, ControlPlane
from sandbox import enter_sandbox, wait_for

HERE = pathlib.Path(__file__).resolve().parent
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
MONITORED = ["--set", "serviceMonitor.enabled=true"]
EVERYTHING = ["--values", HERE / "values_everything.yaml"]
USUAL_KINDS = {"ConfigMap", "PodDisruptionBudget", "Role", "RoleBinding", "Secret", "Service", "ServiceAccount",
               "StatefulSet"}

# name: (arguments of Helm, the kinds of the rendered objects)
VARIANTS = {
    "defaults": ([], USUAL_KINDS),
    "monitored": (MONITORED, USUAL_KINDS | {"ServiceMonitor"}),
    "everything": (EVERYTHING + MONITORED, USUAL_KINDS - {"Secret"} | {"Deployment", "ServiceMonitor"}),
    "old-release": (["--values", HERE / "values_82e8e19.yaml"], USUAL_KINDS),
    "single": (["--set", "replicas=1,replication.copies=1,antiAffinity=none,podDisruptionBudget.enabled=false",
                "--set", "serviceAccount.create=false,serviceAccount.name=own,rbac.create=false"],
               {"ConfigMap", "Secret", "Service", "StatefulSet"}),
    "zones": (["--set", "replicas=1,zone=a,replication.zones=2,ingressService.type=LoadBalancer,image.tag=7",
               "--set", "pools.b.replicas=2,pools.b.zone=b,pools.b.roles={metadata,log,worker}",
               "--set", "persistence.storageClass=fast,antiAffinity=preferred,nodeSelector.disk=ssd",
               "--set", "settings.allowed-hosts={a.example,b.example},settings.concurrent-requests-max=1000000"],
              USUAL_KINDS),
}

# --set: a part of the error message
REFUSALS = {
    "replica=3": "replica",
    "podDisruptionBudget.enabled=false,podDisruptionBudget.guardUpgrades=true": "needs podDisruptionBudget.enabled",
    "replicas=-1": "replicas",
    "replicas=1": "raise replicas or lower replication.copies",
    "replication.zones=3": "cannot span 3 zones",
    "roles={log,worker}": "roles must include metadata",
    "roles={metadata,workers}": "roles",
    "pools.extra.replicas=1": "roles",
    "pools.main.replicas=1,pools.main.roles={ingress}": "main",
    "persistence.size=20GB": "size",
    "settings.join=elsewhere": "settings.join cannot be set",
    "settings.data-dir=/data": "settings.data-dir cannot be set",
    f"fullnameOverride={'a' * 53}": "at most 52 characters",
}


def apply_all(api, namespace, text):
    """Returns the kinds of the objects. The API server refuses unknown and duplicate fields."""
    kinds = set()
    for document in re.split(r"^---$", text, flags=re.MULTILINE):
        if not (kind := re.search(r"^kind: (\w+)$", document, re.MULTILINE)):
            continue
        version = re.search(r"^apiVersion: (\S+)$", document, re.MULTILINE)[1]
        name = re.search(r'^  name: "?([^"\n]+)', document, re.MULTILINE)[1]
        path = f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/{namespace}/{kind[1].lower()}s/{name}"
        api.request("PATCH", f"{path}?fieldManager=test&fieldValidation=Strict", document,
                    "application/apply-patch+yaml")
        kinds.add(kind[1])
    return kinds


def why_no_service_monitors(api):
    try:
        api.items("/apis/monitoring.coreos.com/v1/servicemonitors")
    except ApiError as error:
        return error
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--crd", type=pathlib.Path, default=HERE / "service_monitor_crd.yaml",
                        help="the definition of ServiceMonitor, such as the one of the Prometheus Operator")
    arguments = parser.parse_args()
    enter_sandbox()
    version = re.search(r"project\(perdure VERSION (\S+)", (HERE.parents[1] / "CMakeLists.txt").read_text())[1]
    assert f"appVersion: {version}\n" in (CHART / "Chart.yaml").read_text(), f"the chart's appVersion is not {version}"
    api = ControlPlane(pathlib.Path(tempfile.mkdtemp(dir="/run")))
    api.request("POST", CRDS, arguments.crd.read_text(), "application/yaml")
    wait_for("the ServiceMonitor resource", lambda: why_no_service_monitors(api))
    for name, (values, kinds) in VARIANTS.items():
        api.helm("lint", "--strict", CHART, *values)
        api.create_namespace(name)
        applied = apply_all(api, name, api.helm("template", "db", CHART, "--namespace", name, *values))
        assert applied == kinds, (name, applied)
        assert not api.warnings, (name, api.warnings)
        print(f"ok  {name}")
    monitor = api.items("/apis/monitoring.coreos.com/v1/namespaces/monitored/servicemonitors")[0]
    assert monitor["spec"]["endpoints"][0].get("honorLabels"), monitor
    for pool in api.items("/apis/apps/v1/statefulsets") + api.items("/apis/apps/v1/deployments"):
        selector = pool["spec"]["template"]["spec"]["nodeSelector"]
        assert selector["kubernetes.io/os"] == "linux" and "kubernetes.io/arch" not in selector, pool
    for values, expected in REFUSALS.items():
        try:
            api.helm("template", "db", CHART, "--set", values)
        except RuntimeError as error:
            assert expected in str(error).partition("\n")[2], error
        else:
            raise AssertionError(f"the chart accepts {values}")
    print(f"{len(VARIANTS)} sets of values accepted, {len(REFUSALS)} refused")


if __name__ == "__main__":
    main()
