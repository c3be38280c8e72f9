"""The services of tests/e2e/described_services.ts, and requests to them."""
import json
import pathlib

from bank import PATIENT, insist, request, sql, wait_until
from busy_bank import TESTS, Services

QUICK = {"inactivityTimeout": 200, "retryPolicy": {"maxAttempts": 2, "initialInterval": 100}}
STRICT = {"retryPolicy": {"maxAttempts": 2, "initialInterval": 100, "onMaxAttempts": "kill"}}


def described(name, kind, options=None, **handlers):
    return {"name": name, "type": kind, "options": options or QUICK, "handlers": {"run": {}} | handlers}


class DescribedServices(Services):
    def __init__(self, folder, *services):
        super().__init__("typescript", folder)
        self.command[-1], self.file = TESTS / "e2e/described_services.ts", pathlib.Path(folder, "services.json")
        self.file.write_text(json.dumps(services))

    def start(self, *_):
        super().start(self.file)

    def register(self, node, **more):
        insist(node, "admin", "POST", "/deployments", {"uri": f"http://127.0.0.1:{self.port}", **more})

    def resolve(self, node):
        """Resolves every awakeable that a handler has made so far."""
        for (name, kind), ids in self.steps().items():
            if kind == "awakeable":
                insist(node, "ingress", "POST", f"/restate/awakeables/{ids[0]}/resolve", name)


def send(node, path, *program, delay="", key=None):
    return insist(node, "ingress", "POST", f"{path}/send" + (f"?delay={delay}" if delay else ""), program,
                  {"idempotency-key": key} if key else {})["invocationId"]


def outcome(node, invocation):
    status, text = request(node, "ingress", "GET", f"/restate/invocation/{invocation}/attach")
    return status, json.loads(text) if status else text


def list_of(node, path):
    return insist(node, "ingress", "POST", path, [["get"]])[0]


def wait_for_status(node, status, *ids):
    query = f"select id from sys_invocation_status where status = '{status}'"
    wait_until(lambda: set(ids) <= {row["id"] for row in sql(node, query)}, PATIENT, f"{ids} are {status}")


def wait_until_all_completed(node):
    wait_until(lambda: not sql(node, "select id from sys_invocation_status where status != 'completed'"), PATIENT,
               "every invocation finishes")
