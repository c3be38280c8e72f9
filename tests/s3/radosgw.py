"""A real S3 server for tests: Ceph's radosgw with one monitor and one in-memory OSD, on loopback.

    with radosgw() as s3:
        subprocess.run([perdure, "serve", "--snapshot-destination", s3.url + "/prefix"], env=s3.environment)

`python3 tests/s3/radosgw.py COMMAND...` runs a command with that environment and with BUCKET_URL.
"""
import contextlib
import dataclasses
import datetime
import hashlib
import hmac
import http.client
import os
import pathlib
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import uuid

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))
from processes import free_port

START_TIMEOUT = 120  # seconds; a loaded machine needs several
REGION = "us-east-1"

# radosgw does not start without cephx. The short Paxos intervals cut seconds from the creation of each pool.
CONFIG = """
[global]
fsid = {fsid}
mon host = [v2:127.0.0.1:{monitor_port}]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
keyring = {folder}/keyring
run dir = {folder}
crash dir = {folder}
admin socket =
log file = {folder}/$name.log
mon cluster log file = {folder}/cluster.log
paxos propose interval = 0.01
paxos min wait = 0.005
mon data avail crit = 1
mon allow pool size one = true
osd pool default size = 1
osd pool default min size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
osd heartbeat interval = 1
[mon]
mon data = {folder}/mon
mon tick interval = 1
[osd]
osd data = {folder}/osd
osd class dir = {classes}
osd objectstore = memstore
memstore device bytes = {capacity}
osd check max object name len on startup = false
osd op num shards = 1
[client.rgw]
rgw data = {folder}/rgw
rgw frontends = beast {frontend}
rgw dns name = localhost
rgw thread pool size = 16
rgw override bucket index max shards = 1
rgw enable lc threads = false
rgw enable quota threads = false
rgw run sync thread = false
rgw crypt require ssl = false
rgw crypt s3 kms backend = testing
rgw crypt s3 kms encryption keys = backups=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=
"""
CAPABILITIES = {
    "mon.": {"mon": "allow *"},
    "client.admin": {"mon": "allow *", "osd": "allow *"},
    "client.rgw": {"mon": "allow rwx", "osd": "allow rwx"},
    "osd.0": {"mon": "allow profile osd", "osd": "allow *"},
}


@dataclasses.dataclass
class User:
    key_id: str
    secret: str


class Server:
    """`url` names an empty bucket. `environment` is this process's, with AWS variables for that bucket only."""

    def __init__(self, folder, daemons):
        self.folder, self._daemons = folder, daemons
        self.port, self.tls_port = free_port(), free_port()
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.tls_endpoint = f"https://127.0.0.1:{self.tls_port}"
        self.certificate = folder / "certificate.pem"
        self.url = "s3://perdure"
        self.user = User("owner", secrets.token_hex(20))
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
            "AWS_ACCESS_KEY_ID": self.user.key_id,
            "AWS_SECRET_ACCESS_KEY": self.user.secret,
            "AWS_REGION": REGION,
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        }

    def add_user(self, user):
        self.admin("user", "create", "--uid", user.key_id, "--display-name", user.key_id,
                   "--access-key", user.key_id, "--secret-key", user.secret)

    def admin(self, *arguments):
        """Runs radosgw-admin and returns its output."""
        return self._run("radosgw-admin", "--name", "client.rgw", *arguments)

    def request(self, method, target, body=b"", user=None):
        """Sends a signed request and returns (status, body). `target` is escaped, and its query sorted."""
        user = user or self.user
        now = datetime.datetime.now(datetime.UTC).strftime("%Y%m%dT%H%M%SZ")
        digest = hashlib.sha256(body).hexdigest()
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        path, _, query = target.partition("?")
        names = ";".join(headers)
        canonical = "\n".join([method, path, query, *(f"{n}:{v}" for n, v in headers.items()), "", names, digest])
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        key = f"AWS4{user.secret}".encode()
        for part in [*scope.split("/"), text]:
            key = hmac.digest(key, part.encode(), "sha256")
        headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={user.key_id}/{scope}, SignedHeaders={names}, Signature={key.hex()}")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.status, response.read()

    def create_bucket(self, name, user=None):
        status, body = self.request("PUT", f"/{name}", user=user)
        if status != 200:
            raise RuntimeError(f"cannot create bucket {name}: HTTP {status} {body!r}")

    def start(self, capacity):
        fsid, monitor_port = str(uuid.uuid4()), free_port()
        for name in ("mon", "osd", "rgw"):
            (self.folder / name).mkdir()
        self._run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                  "-days", "2", "-subj", "/CN=radosgw", "-addext", "subjectAltName=IP:127.0.0.1",
                  "-keyout", "key.pem", "-out", self.certificate)
        frontend = (f"endpoint=127.0.0.1:{self.port} ssl_endpoint=127.0.0.1:{self.tls_port} tcp_nodelay=1 "
                    f"ssl_certificate={self.certificate} ssl_private_key={self.folder}/key.pem")
        # Debian 13's default for this directory is a relative path.
        classes = next(pathlib.Path("/usr").glob("lib*/*/rados-classes"), "/usr/lib/rados-classes")
        (self.folder / "ceph.conf").write_text(CONFIG.format(
            fsid=fsid, folder=self.folder, monitor_port=monitor_port, capacity=capacity, frontend=frontend,
            classes=classes))
        self._run("ceph-authtool", "--create-keyring", "keyring")
        for name, capabilities in CAPABILITIES.items():
            options = [word for daemon, what in capabilities.items() for word in ("--cap", daemon, what)]
            self._run("ceph-authtool", "keyring", "--gen-key", "--name", name, *options)

        self._run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", f"[v2:127.0.0.1:{monitor_port}]", "monmap")
        self._run("ceph-mon", "--mkfs", "--id", "a", "--monmap", "monmap", "--keyring", "keyring")
        self._spawn("ceph-mon", "--id", "a")
        osd = str(uuid.uuid4())
        self._run("ceph", "osd", "new", osd)
        self._run("ceph-osd", "--mkfs", "--id", "0", "--osd-uuid", osd)
        self._spawn("ceph-osd", "--id", "0")
        self.add_user(self.user)
        self._spawn("radosgw", "--name", "client.rgw")

        deadline = time.monotonic() + START_TIMEOUT
        while True:
            try:
                return self.create_bucket(self.url.removeprefix("s3://"))
            except ConnectionError:
                if time.monotonic() > deadline or any(daemon.poll() is not None for daemon in self._daemons):
                    raise RuntimeError(f"radosgw did not start:\n{self._log_ends()}") from None
                time.sleep(0.05)

    def _options(self):
        return {"cwd": self.folder, "stdin": subprocess.DEVNULL,
                "env": os.environ | {"CEPH_CONF": str(self.folder / "ceph.conf"), "CEPH_ARGS": ""}}

    def _run(self, *command):
        done = subprocess.run(command, capture_output=True, text=True, timeout=START_TIMEOUT, check=False,
                              **self._options())
        if done.returncode != 0:
            raise RuntimeError(f"{command[0]} failed:\n{done.stderr}\n{self._log_ends()}")
        return done.stdout

    def _spawn(self, *command):
        # The kernel ends the daemon if the test is killed.
        with open(self.folder / f"{command[0]}.log", "wb") as log:
            self._daemons.append(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command, "-f"],
                                                  stdout=log, stderr=log, **self._options()))

    def _log_ends(self):
        return "\n".join(f"{log.name}: {line}" for log in sorted(self.folder.glob("*.log"))
                         for line in log.read_text(errors="replace").splitlines()[-5:])


@contextlib.contextmanager
def radosgw(capacity=4 << 30):
    """Yields a running Server. Objects are kept in memory, up to `capacity` bytes.

    Exits with 77, which CTest takes for a skipped test, if radosgw is not installed.
    """
    if not all(shutil.which(program) for program in ("radosgw", "ceph-mon", "ceph-osd")):
        print("skipped: radosgw, the S3 server, is not installed; `./dev test --all` installs it if apt can")
        sys.exit(77)
    daemons = []
    with tempfile.TemporaryDirectory(prefix="radosgw-") as folder:
        try:
            server = Server(pathlib.Path(folder), daemons)
            server.start(capacity)
            yield server
        finally:
            for daemon in reversed(daemons):
                daemon.kill()
                daemon.wait()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with radosgw() as s3:
        sys.exit(subprocess.call(sys.argv[1:], env=s3.environment | {"BUCKET_URL": s3.url}))
