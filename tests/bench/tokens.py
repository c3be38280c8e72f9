"""Compares what an echo call costs the server with a JWT that it has seen before, and with a token of the file."""

import argparse
import base64
import functools
import http.server
import json
import pathlib
import secrets
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from instructions import IN_FLIGHT, per_request
from servers import Server, alone_on_the_machine, load, service


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*arguments: str, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def publish_issuer(folder: pathlib.Path, url: str, claim_bytes: int) -> str:
    """Writes the issuer's documents, and returns one of its tokens."""
    key = str(folder / "key.pem")
    openssl("genrsa", "-out", key, "2048")
    modulus = bytes.fromhex(openssl("rsa", "-in", key, "-noout", "-modulus").decode().partition("=")[2])
    (folder / "keys").write_text(json.dumps({"keys": [{"kty": "RSA", "n": base64url(modulus), "e": "AQAB"}]}))
    (folder / ".well-known").mkdir()
    (folder / ".well-known/openid-configuration").write_text(json.dumps({"issuer": url, "jwks_uri": f"{url}/keys"}))
    claims = {"iss": url, "aud": "bench", "sub": "bench", "exp": int(time.time()) + 86400,
              "other": secrets.token_hex(claim_bytes // 2)}
    signed = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
    return f"{signed}.{base64url(openssl('dgst', '-sha256', '-sign', key, data=signed.encode()))}"


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


def cpu_ratios(env: dict[str, str], protocol: str, headers: tuple[str, str], rounds: int) -> list[float]:
    """One server takes both tokens in turn, so that a drift of the machine's speed affects both."""
    server = Server("perdure", env=env)

    def cpu_time(header: str) -> int:
        threads = list(pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/schedstat"))
        before = sum(int(thread.read_text().split()[0]) for thread in threads)
        result = load(server.address("ingress"), "echo", IN_FLIGHT, requests=5000, warmup=0, protocol=protocol,
                      authorization=header)
        if result["errors"]:
            sys.exit(f"requests failed: {result['first_error']}")
        return sum(int(thread.read_text().split()[0]) for thread in threads) - before

    try:
        server.start()
        server.wait_healthy()
        server.register()
        times = [[cpu_time(headers[which]) for which in (0, 1, 1, 0)] for _ in range(rounds)]
    finally:
        server.remove()
    return [(second + third) / (first + fourth) for first, second, third, fourth in times]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--claim-bytes", type=int, default=400, help="the size of the JWT's further claims")
    parser.add_argument("--rounds", type=int, default=60, help="of 10,000 calls with each token")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, alone_on_the_machine(), service():
        folder, static = pathlib.Path(name), secrets.token_hex(32)
        issuer = http.server.HTTPServer(("127.0.0.1", 0), functools.partial(QuietFiles, directory=name))
        threading.Thread(target=issuer.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{issuer.server_port}"
        jwt = publish_issuer(folder, url, options.claim_bytes)
        (folder / "tokens").write_text(f"bench invoke {static}\n")
        (folder / "roles").write_text("sub=bench invoke\n")
        env = {"PERDURE_INGRESS_TOKENS_FILE": f"{name}/tokens", "PERDURE_OIDC_ISSUER": url,
               "PERDURE_OIDC_AUDIENCE": "bench", "PERDURE_OIDC_PORTS": "ingress",
               "PERDURE_OIDC_ROLES_FILE": f"{name}/roles"}
        headers = (f"Bearer {static}", f"Bearer {jwt}")
        print(f"| A JWT of {len(jwt)} bytes over | CPU time: median ratio (quartiles) | Instructions: ratio |")
        print("|---|---|---|")
        for protocol in ("http2", "http1"):
            low, median, high = statistics.quantiles(cpu_ratios(env, protocol, headers, options.rounds))
            file, cached = (per_request("perdure", "echo", 10_000, env, protocol=protocol, authorization=header)
                            for header in headers)
            print(f"| {protocol} | {median:.3f} ({low:.3f} to {high:.3f}) | {cached / file:.3f} |", flush=True)


if __name__ == "__main__":
    main()
