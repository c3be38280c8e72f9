"""A service whose handlers have JSON schemas and content types of their own."""
import contextlib
import http.client
import json
from collections.abc import Iterator

from bank import Site, insist
from processes import Node
from restate_replay import serving

EVENT, PROBLEM = "application/cloudevents+json", "application/problem+json"
TYPED = {"input": {"required": True, "contentType": EVENT, "jsonSchema": {"type": "object"}},
         "output": {"contentType": PROBLEM, "jsonSchema": {"title": "Problem"}}}
MANIFEST = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 5, "services": [
    {"name": "Events", "ty": "SERVICE", "handlers": [
        {"name": "take"}, {"name": "takeSend", **TYPED}, {"name": "inner", "ingressPrivate": True, **TYPED}]},
    {"name": "Private", "ty": "VIRTUAL_OBJECT", "ingressPrivate": True, "handlers": [{"name": "take", **TYPED}]}]}


def send(node: Node, path: str, content_type: str | None) -> int:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.ports["ingress"])) as connection:
        connection.request("POST", f"{path}/send", *(("{}", {"content-type": content_type}) if content_type else ()))
        return connection.getresponse().status


def register(restate: Node) -> None:
    with serving(lambda _: (200, json.dumps(MANIFEST)), "application/vnd.restate.endpointmanifest.v3+json") as flags:
        insist(restate, "admin", "POST", "/deployments", {"uri": flags[1], "use_http_11": True})


def check_move(site: Site, *source: str) -> Iterator[tuple[str, bool]]:
    said = "".join(site.perdure("export", *source, "--to", site.folder / "export")[1:])
    yield f"only the private handler is named: {said}", "content types of inner;" in said and "omissions: 1" in said
    [node] = site.cluster(1, "--import-from", f"{site.folder}/export", "--start-paused")
    for content_type, status in ((EVENT, 202), ("application/json", 400), (None, 400)):
        yield f"{content_type} gets {status}", send(node, "/Events/takeSend", content_type) == status
    yield "the output keeps its type", PROBLEM in json.dumps(insist(node, "admin", "GET", "/services/Events/openapi"))
