"""Generates services, options and programs, and moves them half way through. Restate then goes on too, and both
servers must behave the same: compare_after_move.py SERVER BACKUP_BANK RESTATE_SERVER [SEED...]
"""
import contextlib
import http.client
import json
import os
import random
import sys
import time

from bank import PATIENT, Site, insist, run, sql, wait_until
from described import DescribedServices, described, outcome
from exports import exported, of_kind
from restate_server import RestateServer

RESTATE = os.path.abspath(sys.argv[3])
HOUR = 3_600_000
OPTIONS = {"journalRetention": (0, HOUR), "idempotencyRetention": (HOUR, 48 * HOUR), "inactivityTimeout": (100, 60_000),
           "abortTimeout": (HOUR,),
           "retryPolicy": ({"maxAttempts": 3, "onMaxAttempts": "kill"}, {"initialInterval": 70})}
BODIES = ((None, ""), ("application/json", "[]"), ("text/plain", "[]"), ("application/octet-stream", "[]"),
          (None, "[]"))
UNFINISHED = "select id from sys_invocation_status where status != 'completed'"


class Generated:
    def __init__(self, seed):
        self.random, self.count = random.Random(seed), 0
        self.services = [self.service(f"{kind.title()}{number}", kind)
                         for kind in ("service", "object", "workflow") for number in range(3)]
        self.requests = [self.request() for _ in range(60)]

    def options(self, kind):
        choices = OPTIONS | ({} if kind == "service" else {"enableLazyState": (True, False)})
        if kind == "workflow":
            del choices["idempotencyRetention"]
        return {name: self.random.choice(values) for name, values in choices.items() if self.random.random() < 0.4}

    def service(self, name, kind):
        handlers = {"run": self.options(kind)}
        if kind != "workflow":
            handlers["hidden"] = {"ingressPrivate": True}
            handlers["other"] = self.options(kind) | {"shared": kind == "object"}
            accepts = ({}, {"accept": "text/plain"}, {"accept": "text/*"}, {"accept": "*/*"})
            handlers["raw"] = {"serde": self.random.choice(("binary", "empty")), **self.random.choice(accepts)}
        return described(name, kind, **handlers) | {"options": self.options(kind)}

    def name(self):
        self.count += 1
        return f"n{self.count}"

    def target(self, hidden):
        service = self.random.choice(self.services)
        left_out = ("raw",) if hidden else ("raw", "hidden")
        handler = self.random.choice([each for each in service["handlers"] if each not in left_out])
        key = {} if service["type"] == "service" else {"key": self.name()}
        return {"service": service["name"], "method": handler, **key}, bool(key) and handler != "other"

    def program(self, writes, depth=0):
        def operation():
            kind = self.random.choice(["run", "random", "header", "sleep", "awakeable"] + ["append", "get"] * writes +
                                      ["call", "send"] * (depth < 2))
            if kind in ("call", "send"):
                target, may_write = self.target(hidden=True)
                return [kind, target, self.program(may_write, depth + 1), self.random.choice((1, 4000))]
            return [kind, self.random.choice((1, 3000)) if kind == "sleep" else self.name()]

        ending = [["fail", self.random.choice((402, 409, 503))]] if self.random.random() < 0.25 else []
        return [operation() for _ in range(self.random.randrange(4))] + ending

    def request(self):
        target, writes = self.target(hidden=False)
        headers = {"x-note": self.name()}
        if not target["service"].startswith("Workflow"):
            headers["idempotency-key"] = self.name()
        path = "/".join(["", target["service"], *([target["key"]] if "key" in target else []), target["method"]])
        return path + "/send" + self.random.choice(("", "", "?delay=4s")), self.program(writes), headers


def without_random(value):
    """The servers seed invocations that begin after the move differently."""
    if isinstance(value, list):
        return [without_random(each) if isinstance(each, list) or len(str(each)) != 36 else "uuid" for each in value]
    return value


def probe(node, path, content_type, body):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.ports["ingress"], timeout=PATIENT)) as link:
        link.request("POST", path, body, {"content-type": content_type} if content_type else {})
        response = link.getresponse()
        text = response.read().decode() if response.status == 200 else ""
        return response.status, response.getheader("content-type"), text


def observe(node, generated, services, ids):
    def finish():
        services.resolve(node)
        time.sleep(0.3)
        return not sql(node, UNFINISHED)

    wait_until(finish, PATIENT, "every invocation finishes")
    seen = {}
    for invocation, (path, program, headers) in zip(ids, generated.requests, strict=True):
        status, body = outcome(node, invocation)
        own = [without_random(each) if isinstance(each, list) else each for each in body] if status == 200 else body
        seen[f"the outcome of {path} {program}"] = status, own
        repeated = insist(node, "ingress", "POST", path, program, headers)
        seen[f"a repetition of {path}"] = repeated | {"executionTime": ""}
    seen["the state"] = sql(node, "select service_name, service_key, key, value from state order by 1, 2, 3")
    for service in generated.services:
        for handler in service["handlers"]:
            for number, (content_type, body) in enumerate(BODIES):
                key = "" if service["type"] == "service" else f"/probe{number}"
                seen[f"{service['name']}/{handler} {service['handlers'][handler]} with {content_type} {body}"] = \
                    probe(node, f"/{service['name']}{key}/{handler}", content_type, body)
    seen["the retention of new invocations"] = sql(node, "select distinct target_service_name, target_handler_name, "
        "journal_retention from sys_invocation_status where target_service_key like 'probe%' "
        "and journal_retention > interval '0 seconds' order by 1, 2")
    return seen


def compare(seed):
    def script(binary, folder):
        generated = Generated(seed)
        with Site(binary, folder) as site, DescribedServices(folder, *generated.services) as services:
            with RestateServer(RESTATE, folder) as restate:
                services.register(restate)
                ids = [insist(restate, "ingress", "POST", *each)["invocationId"] for each in generated.requests]
                items = exported(site, restate.url("admin"), "export", "--pause", f"{folder}/paused")
                services.at_export = services.output.read_text()
                yield f"seed {seed}: nothing is omitted: {of_kind(items, 'omission')}", not of_kind(items, "omission")
                yield f"seed {seed}: some work is unfinished", len(sql(restate, UNFINISHED)) > 5
                site.perdure("export", "--from", restate.url("admin"), "--undo-pause", f"{folder}/paused")
                theirs = observe(restate, generated, services, ids)
            [node] = site.cluster(1, "--import-from", f"{folder}/export", "--start-paused")
            services.output.write_text(services.at_export)
            site.ask(node, "cluster", "resume")
            for name, ours in observe(node, generated, services, ids).items():
                yield f"seed {seed}: {name}: {json.dumps(ours)}; on Restate {json.dumps(theirs[name])}", \
                    ours == theirs[name]
    return script


if __name__ == "__main__":
    sys.exit(max(run(compare(int(seed))) for seed in sys.argv[4:] or [random.randrange(10**6)]))
