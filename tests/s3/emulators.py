"""Azurite and fake-gcs-server on loopback, each with an empty bucket named `perdure`.

No variable of a real cloud is passed on, and the metadata services are a mock.
"""
import base64
import contextlib
import dataclasses
import hmac
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator, Mapping

from issuer import issuer, jwt

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))
from processes import free_port

START_SECONDS_MAX = 120
ACCOUNT = "backups"
CLOUD_VARIABLES = ("AZURE_", "IDENTITY_", "GOOGLE_", "CLOUDSDK_", "GCE_", "STORAGE_EMULATOR_HOST")


@dataclasses.dataclass
class Emulator:
    scheme: str
    endpoint: str
    identities: dict[str, dict[str, str]]  # whole environments, by the kind of credentials
    refused: dict[str, dict[str, str]]     # the same, by what the error must say
    secrets: list[str]

    def url(self, path: str) -> str:
        return f"{self.scheme}://{path}?endpoint={self.endpoint}"


def isolated(folder: pathlib.Path, mock: str) -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith(CLOUD_VARIABLES)} | {
        "CLOUDSDK_CONFIG": str(folder), "GCE_METADATA_HOST": mock, "AZURE_POD_IDENTITY_AUTHORITY_HOST": mock,
        "AZURE_AUTHORITY_HOST": mock, "AWS_EC2_METADATA_DISABLED": "true"}


@contextlib.contextmanager
def running(command: list[str], folder: pathlib.Path, first: urllib.request.Request,
            trust: ssl.SSLContext | None = None, environment: Mapping[str, str] | None = None) -> Iterator[None]:
    """Start a server, and wait until it has accepted the request `first`."""
    log = folder / "emulator.log"
    with log.open("wb") as file, subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], cwd=folder,
                                                  stdout=file, stderr=file, env=environment) as process:
        try:
            deadline = time.monotonic() + START_SECONDS_MAX
            while True:
                try:
                    urllib.request.urlopen(first, timeout=START_SECONDS_MAX, context=trust).close()
                    break
                except OSError as error:
                    if process.poll() is not None or time.monotonic() > deadline:
                        raise RuntimeError(f"{command[0]} did not start: {error}\n{log.read_text()}") from None
                    time.sleep(0.1)
            yield
        finally:
            process.kill()


def openssl(folder: pathlib.Path, *arguments: str) -> str:
    return subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def fake_gcs_server(program: str, folder: pathlib.Path) -> Iterator[Emulator]:
    """It checks no credentials, so only the mock can refuse some."""
    port, token = free_port(), secrets.token_hex(16)
    endpoint = f"http://127.0.0.1:{port}"

    def answer(target: str, _headers: Mapping[str, str], _body: str) -> tuple[int, object]:
        if target == "/revoked":
            return 400, {"error": "invalid_grant"}
        return 200, {"access_token": token, "expires_in": 3600}

    create = urllib.request.Request(f"{endpoint}/storage/v1/b", b'{"name": "perdure"}')
    command = [program, "-scheme", "http", "-host", "127.0.0.1", "-port", str(port), "-backend", "memory",
               "-log-level", "error"]
    with issuer(answer) as mock, running(command, folder, create):
        base, key = isolated(folder, mock), openssl(folder, "genpkey", "-algorithm", "RSA")

        def key_file(name: str) -> str:
            path = folder / f"{name}.json"
            path.write_text(json.dumps({"type": "service_account", "client_email": "perdure@example.invalid",
                                        "private_key": key, "token_uri": f"{mock}/{name}"}))
            return str(path)

        yield Emulator("gs", endpoint, {
            "the metadata server": base,
            "a service account's key": base | {"GOOGLE_APPLICATION_CREDENTIALS": key_file("token")},
        }, {"invalid_grant": base | {"GOOGLE_SERVICE_ACCOUNT": key_file("revoked")}}, [token])


def container_signature(key: bytes, permissions: str) -> str:
    fields = {"sp": permissions, "se": "2099-01-01T00:00:00Z", "sv": "2020-12-06", "sr": "c"}
    lines = [permissions, "", fields["se"], f"/blob/{ACCOUNT}/perdure", "", "", "", fields["sv"], "c", *[""] * 7]
    signature = base64.b64encode(hmac.digest(key, "\n".join(lines).encode(), "sha256"))
    return urllib.parse.urlencode(fields | {"sig": signature.decode()})


@contextlib.contextmanager
def azurite(node: str, program: str, folder: pathlib.Path) -> Iterator[Emulator]:
    """It verifies keys and SAS tokens. Of a bearer token, which needs TLS, it checks the claims."""
    port, key, now = free_port(), secrets.token_bytes(64), int(time.time())
    endpoint, key_text = f"https://127.0.0.1:{port}/{ACCOUNT}", base64.b64encode(key).decode()
    token = jwt({"aud": "https://storage.azure.com/", "iss": "https://sts.windows.net/tenant/",
                 "iat": now - 60, "nbf": now - 60, "exp": now + 86400})
    openssl(folder, "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=azurite",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "certificate.pem")
    (folder / "federated").write_text("a-token-of-kubernetes\n")

    create = urllib.request.Request(f"{endpoint}/perdure?restype=container", method="PUT",
                                    headers={"authorization": f"Bearer {token}", "x-ms-version": "2020-10-02"})
    command = [node, program, "--blobHost", "127.0.0.1", "--blobPort", str(port), "--inMemoryPersistence", "--silent",
               "--disableTelemetry", "--oauth", "basic", "--cert", "certificate.pem", "--key", "key.pem"]
    with issuer(lambda *_: (200, {"access_token": token, "expires_in": "3600"})) as mock, \
            running(command, folder, create, ssl.create_default_context(cafile=folder / "certificate.pem"),
                    os.environ | {"AZURITE_ACCOUNTS": f"{ACCOUNT}:{key_text}"}):
        base = isolated(folder, mock) | {"AZURE_STORAGE_ACCOUNT_NAME": ACCOUNT,
                                         "SSL_CERT_FILE": str(folder / "certificate.pem")}
        signature, too_weak = container_signature(key, "rwdl"), container_signature(key, "r")
        yield Emulator("az", endpoint, {
            "the account's key": base | {"AZURE_STORAGE_ACCOUNT_KEY": key_text},
            "a SAS token": base | {"AZURE_STORAGE_SAS_TOKEN": signature},
            "a managed identity": base,
            "workload identity": base | {"AZURE_FEDERATED_TOKEN_FILE": str(folder / "federated"),
                                         "AZURE_CLIENT_ID": "client", "AZURE_TENANT_ID": "tenant"},
        }, {
            "check the account's name and its key": base | {"AZURE_STORAGE_ACCOUNT_KEY": key_text[4:]},
            "may read, write, delete and list": base | {"AZURE_STORAGE_SAS_TOKEN": too_weak},
        }, [key_text[4:], token, *(query.rpartition("=")[2] for query in (signature, too_weak))])
