"""Installs the chart with Helm and runs its pods under load. README.md says what is real here."""
import argparse
import collections
import contextlib
import pathlib
import secrets
import ssl
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "cluster"), str(HERE.parent / "s3")]

from control_plane import ApiError, ControlPlane, make_certificate  # noqa: E402
from helm_release import NAME, Release  # noqa: E402
from kubelet import LAPTOP, MACHINES, Kubelet  # noqa: E402
from pod_network import DNS_LAG_SECONDS, LOOPBACK_SERVICE_ADDRESS, Network  # noqa: E402
from radosgw import radosgw  # noqa: E402
from sandbox import enter_sandbox  # noqa: E402
from service import Service  # noqa: E402

SILENCE_SECONDS = 15  # longer than a node waits for silent peers by default
DNS_CACHE_SECONDS = 30  # how long the usual configuration of CoreDNS may serve a pod's old address
QUICK_CHECKPOINTS = ("--set", "settings.checkpoint-every=5s")  # Moves of replicas and trims wait for them.


def cold_start(release, deployment, count, *arguments):
    with release.step(f"{count} pods that start at once form one cluster"):
        release.apply(*arguments)
        release.settle(count)
        release.start_load(deployment)


def scaling(kubelet, deployment):
    release = Release(kubelet, "scaling")
    cold_start(release, deployment, 3)
    first_pods, first_ids = release.pods(), release.node_ids()
    machines = {pod.name: pod.object["spec"]["nodeName"] for pod in first_pods.values()}
    zones = {node["name"]: node["zone"] for node in release.status()["nodes"]}
    assert zones == {name: MACHINES[machine] for name, machine in machines.items()}, (zones, machines)
    assert len(set(zones.values())) == 3, zones
    assert all(name in release.perdure("cluster", "nodes") for name in first_pods)

    with release.step("scaling from 3 to 5 joins and rebalances"):
        release.apply("--set", "replicas=5")
        release.settle(5)
        five_ids = release.node_ids()
    with release.step("scaling from 5 to 3 drains and removes"):
        release.apply()
        release.settle(3)
        assert release.pods() == first_pods, "scaling restarted a pod"
        assert release.node_ids() == first_ids
    with release.step("a pod that is scaled back onto its old volume joins as a new node"):
        release.scale(4)
        release.settle(4)
        assert release.node_ids()[f"{NAME}-3"] > max(five_ids.values())
        release.scale(3)
        release.settle(3)
    release.uninstall()
    assert not any("node.leave.began" in pod.log() for pod in first_pods.values())


def restarts(kubelet, deployment):
    release = Release(kubelet, "restarts")
    cold_start(release, deployment, 3)
    first_pods, first_ids = release.pods(), release.node_ids()
    with release.step("a rolling restart with stale DNS records removes no node"), release.http2_load():
        kubelet.network.dns_lag = DNS_CACHE_SECONDS
        release.apply("--set", "podAnnotations.restarted=once")
        release.wait_until_replaced(first_pods.values())
        release.settle(3)
        kubelet.network.dns_lag = DNS_LAG_SECONDS
        assert release.node_ids() == first_ids
    with release.step("the disruption budget admits one eviction at a time"):
        budget = f"/apis/policy/v1/namespaces/{release.namespace}/poddisruptionbudgets/{NAME}"
        release.wait_for("the budget", lambda: release.api.request("GET", budget)["status"]["disruptionsAllowed"] != 1)
        pods, refused = list(release.pods().values()), []
        for pod in pods:
            try:
                release.api.request("POST", f"{pod.path}/eviction",
                                    {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}})
            except ApiError as error:
                refused.append(error.status)
        assert refused == [429, 429], refused
        release.wait_until_replaced(pods[:1])
        release.settle(3)
    with release.step("scaling to 0 and back removes no node", requests_may_fail=True):
        pods = release.pods().values()
        release.scale(0)
        release.wait_until_replaced(pods)
        release.scale(3)
        release.settle(3)
        assert release.node_ids() == first_ids
    with release.step("a release that is installed again starts from its volumes"):
        release.uninstall()
        release.apply()
        release.settle(3)
        release.continue_load()
        assert release.node_ids() == first_ids
    release.uninstall()
    assert not any("node.leave.began" in pod.log() for pod in release.all_pods())


def faults(kubelet, deployment):
    release = Release(kubelet, "faults", *QUICK_CHECKPOINTS)
    cold_start(release, deployment, 3)
    with release.step("the majority serves while the metadata leader is partitioned off", requests_may_fail=True):
        leader = release.status()["metadata"]["leader"]
        victim = next(release.pods()[name] for name, node in release.node_ids().items() if node == leader)
        kubelet.network.isolate(victim.address)
        release.wait_for("the isolated pod to become unready", lambda: victim.is_ready)
        release.wait_for_calls()
        kubelet.network.heal()
        release.settle(3)
    with release.step("a pod that loses its volume replaces its old node", requests_may_fail=True):
        before, victim = release.node_ids(), release.pods()[f"{NAME}-1"]
        release.delete_volume(victim.name)
        victim.lose_power()
        release.wait_until_replaced([victim])
        release.settle(3)
        assert release.node_ids() == before | {victim.name: max(before.values()) + 1}
    with release.step("pod 0 without its volume waits for the silent others", requests_may_fail=True):
        release.scale(4)  # Helm has not put this pod in the join list.
        release.settle(4)
        old, first = release.pods(), f"{NAME}-0"
        kubelet.held = set(old) - {first}
        release.delete_volume(first)
        for pod in old.values():
            pod.lose_power()
        release.wait_until_replaced(old.values())
        release.wait_for("pod 0 to say whom it waits for", lambda: not any(
            "node.join.waits_for" in line and f"{NAME}-3." in line
            for pod in release.pods().values() for line in pod.log().splitlines()))
        time.sleep(SILENCE_SECONDS)
        health = release.ask(release.pods()[first], "/health")
        assert health["status"] == "Starting" and health["partitions"] == 0, health
        kubelet.held = set()
        release.settle(4)
        assert all(pod.address != old[name].address for name, pod in release.pods().items())
    with release.step("a scale-down that is cut short is undone by scaling back", requests_may_fail=True):
        before, victim = release.node_ids(), release.pods()[f"{NAME}-3"]
        lines = release.ask(victim, "/cluster/partitions")["partitions"]
        frozen = next(line["id"] for line in lines if before[victim.name] in line["replicas"])
        release.perdure("cluster", "reconfigure", "--partition", frozen, "--freeze")  # The drain cannot finish.
        release.scale(3)
        release.wait_for("the drain to begin", lambda: "node.leave.waits" not in victim.log())
        victim.lose_power()
        release.wait_until_replaced([victim])
        release.perdure("cluster", "reconfigure", "--partition", frozen, "--unfreeze")
        release.scale(4)
        release.settle(4)
        assert release.node_ids() == before
    release.uninstall()


def upgrade(kubelet, deployment):
    release = Release(kubelet, "upgrade")
    cold_start(release, deployment, 3, "--values", HERE / "values_82e8e19.yaml")
    # That release closes an idle connection without notice, so a client must be prepared to retry on one.
    release.clients.reuse_connections = False
    release.wait_for_calls()
    with release.step("a rolling upgrade from 82e8e19"), release.http2_load():
        old, ids = release.pods(), release.node_ids()
        release.apply()
        release.wait_until_replaced(old.values())
        release.settle(3)
        assert release.node_ids() == ids
        release.wait_for("the new formats to be enabled", lambda: not any(
            "node.features.in_use" in pod.log() for pod in release.pods().values()))
    release.uninstall()


def quorum(kubelet, deployment):
    release = Release(kubelet, "quorum", "--set", "minReadySeconds=3,settings.stop-delay=3s,settings.drain=2s")
    cold_start(release, deployment, 3, "--set", "podAnnotations.round=r0")
    for number, is_guarded in enumerate((False, True)):
        guard = ("--set", f"podDisruptionBudget.guardUpgrades={str(is_guarded).lower()}")
        claim = "deletes no pod" if is_guarded else "stops no node"
        with release.step(f"an upgrade {claim} while a lower pod is down", requests_may_fail=True):
            release.apply(*guard, "--set", f"podAnnotations.round=r{number}")
            lowest, middle, highest = (release.pods()[f"{NAME}-{ordinal}"] for ordinal in range(3))
            kubelet.network.isolate(lowest.address)
            release.wait_for("the isolated pod to become unready", lambda pod=lowest: pod.is_ready)
            release.wait_for_calls()
            release.apply(*guard, "--set", f"podAnnotations.round=r{number + 1}")
            time.sleep(2 * SILENCE_SECONDS)
            assert not highest.is_gone and not middle.is_terminating, "the upgrade has taken the quorum"
            assert highest.is_terminating != is_guarded
            release.wait_for_calls()
            kubelet.network.heal()
            release.wait_until_replaced((lowest, middle, highest))
            release.settle(3)
    release.uninstall()


def pools(kubelet, deployment):
    certificate, key = make_certificate(kubelet.folder, NAME, f"DNS:{NAME}")
    tls = ssl.create_default_context(cafile=certificate)
    tls.check_hostname = False  # The clients dial addresses.
    tls.load_cert_chain(certificate, key)
    token = secrets.token_hex(16)
    release = Release(kubelet, "pools", "--values", HERE / "values_everything.yaml", *QUICK_CHECKPOINTS,
                      tls=tls, token=token)
    with radosgw() as s3:
        s3_variables = {"AWS_ACCESS_KEY_ID": s3.user.key_id, "AWS_SECRET_ACCESS_KEY": s3.user.secret,
                        "AWS_ENDPOINT_URL": f"http://{LOOPBACK_SERVICE_ADDRESS}:{s3.port}",
                        "AWS_EC2_METADATA_DISABLED": "true"}
        release.create_secret("s3", s3_variables)
        release.create_secret("access", {"secret": secrets.token_hex(16), "tokens": f"test admin {token}\n"})
        release.create_secret("tls", {"tls.crt": certificate.read_text(), "tls.key": key.read_text(),
                                      "ca.crt": certificate.read_text()})
        cold_start(release, deployment, 8)

        def ingress_pods():
            return [pod for name, pod in release.pods().items() if "-ingress-" in name]

        with release.step("the Services need a token, and the metrics only a certificate"):
            for service, path in ((NAME, "/Counter/k/add"), (f"{NAME}-admin", "/query")):
                with contextlib.closing(release.connect_to_service(service)(30)) as connection:
                    connection.request("POST", path)
                    assert connection.getresponse().status == 401
            for pod in release.pods().values():
                with contextlib.closing(release.connect(pod.address, 5122, 30)) as connection:
                    connection.request("GET", "/metrics")
                    assert b"# TYPE perdure_" in connection.getresponse().read()
        with release.step("stateless pods leave in a rollout"):
            old = ingress_pods()
            release.apply("--set", "pools.ingress.podAnnotations.restarted=once")
            release.wait_until_replaced(old)
            assert all("node.leave.done" in pod.log() for pod in old)
            release.settle(8)
        with release.step("the node of a stateless pod that is killed is removed", requests_may_fail=True):
            victim = ingress_pods()[0]
            victim.lose_power()
            release.wait_until_replaced([victim])
            release.settle(8)
        release.clients.stop()
        assert "created restore point" in release.perdure("backup", "create")
        release.uninstall()

        restored = Release(kubelet, "restored", "--set", "settings.restore-from=s3://perdure/kubernetes",
                           "--set", "backup.existingSecret=s3,antiAffinity=none",
                           "--set", f"nodeSelector.kubernetes\\.io/hostname={LAPTOP},tolerations[0].key={LAPTOP}")
        restored.create_secret("s3", s3_variables)
        restored.clients = release.clients
        with restored.step("three pods on one machine without a zone restore the backup"):
            restored.apply()
            restored.settle(3)
            restored.continue_load()
        restored.uninstall()


SCENARIOS = {function.__name__: function for function in (scaling, restarts, faults, upgrade, quorum, pools)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=pathlib.Path, help="the server")
    parser.add_argument("old_binary", type=pathlib.Path, help="the server of release 82e8e19")
    parser.add_argument("folder", type=pathlib.Path, help="a new folder for logs and volumes")
    parser.add_argument("--only", action="append", choices=SCENARIOS, help="a scenario to run (default: all)")
    parser.add_argument("--seed", type=int, default=1, help="chooses the pods' addresses")
    arguments = parser.parse_args()
    enter_sandbox()
    folder = arguments.folder.resolve()
    folder.mkdir(parents=True)
    api = ControlPlane(folder)
    api.start_controllers()
    images = collections.defaultdict(arguments.binary.resolve, {"perdure:82e8e19": arguments.old_binary.resolve()})
    kubelet = Kubelet(api, Network(api, folder, arguments.seed), folder, images)
    deployment = Service().url.replace("127.0.0.1", LOOPBACK_SERVICE_ADDRESS)
    for name in arguments.only or SCENARIOS:
        print(f"== {name}")
        SCENARIOS[name](kubelet, deployment)


if __name__ == "__main__":
    main()
