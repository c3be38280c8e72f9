"""One Apache Kafka broker in KRaft mode, on loopback ports. Maven downloads the version in broker/pom.xml."""
import json
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "s3"))
from issuer import base64url
from processes import free_port

USER, PASSWORD = "perdure", "correct-horse-battery"
ISSUER = "https://issuer.example"
MSK_REGION, MSK_SECRET = "eu-west-1", "the-secret-of-an-aws-key"
PARTITIONS = 8  # of each topic; the first producer creates it
START_SECONDS_MAX = 120


def download_jars(directory: Path) -> Path:
    pom = Path(__file__).resolve().parent / "broker/pom.xml"
    stamp = directory / "pom.xml"
    if not stamp.exists() or stamp.read_bytes() != pom.read_bytes():
        shutil.rmtree(directory, ignore_errors=True)
        subprocess.run(["mvn", "--quiet", "--batch-mode", "--strict-checksums", "--file", pom,
                        f"-DoutputDirectory={directory.resolve()}", "dependency:copy-dependencies"], check=True)
        shutil.copy(pom, stamp)
    return directory


class Broker:
    """Use it in a `with` statement.

    `address` is plain text, and the others need TLS. `secure_address` needs SCRAM, `oauth_address` a JWT that sign()
    has signed, and `msk_address` a token of Amazon MSK.
    """

    def __init__(self, jars: Path, folder: Path) -> None:
        self.folder, self._jars = folder, jars
        self.data = folder / "data"
        self.certificate = folder / "certificate.pem"
        self.version = next(jars.glob("kafka-clients-*.jar")).stem.removeprefix("kafka-clients-")
        self._port = free_port()
        self.address = f"127.0.0.1:{self._port}"
        self.secure_address = f"127.0.0.1:{free_port()}"
        self.oauth_address = f"127.0.0.1:{free_port()}"
        self.msk_address = f"127.0.0.1:{free_port()}"
        self._key = folder / "key.pem"
        self._key_set = folder.resolve() / "jwks.json"
        # Without the optimising compiler, the broker starts sooner and leaves more CPU to the server.
        self._java = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                      "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{jars}/*:{folder}",
                      f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self._key_set.as_uri()}"]
        self._settings = folder / "server.properties"
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Broker:
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        self._write_settings(self._make_key_store())
        self._write_key_set()
        subprocess.run(["javac", "-cp", f"{self._jars}/*", "-d", self.folder,
                        Path(__file__).resolve().parent / "broker/MskValidator.java"], check=True)
        users = [f"--add-scram=SCRAM-SHA-{bits}=[name={USER},password={PASSWORD}]" for bits in (256, 512)]
        subprocess.run([*self._java, "kafka.tools.StorageTool", "format", "--config", self._settings,
                        "--cluster-id", "cGVyZHVyZS1rYWZrYS0wMQ", *users], check=True, stdout=subprocess.DEVNULL)
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def _make_key_store(self) -> Path:
        key, store = self._key, self.folder / "store.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=broker",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.certificate],
                       check=True, capture_output=True)
        store.write_text(key.read_text() + self.certificate.read_text())
        return store

    def _write_key_set(self) -> None:
        modulus = subprocess.check_output(["openssl", "rsa", "-in", self._key, "-noout", "-modulus"], text=True)
        key = {"kty": "RSA", "kid": "test", "e": "AQAB", "n": base64url(bytes.fromhex(modulus.partition("=")[2]))}
        self._key_set.write_text(json.dumps({"keys": [key]}))

    def sign(self, content: bytes) -> bytes:
        return subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self._key], input=content)

    def _write_settings(self, key_store: Path) -> None:
        controller = f"127.0.0.1:{free_port()}"
        login = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        oauth = "org.apache.kafka.common.security.oauthbearer."
        bearer = f'{oauth}OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker"'
        settings = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{self.address},SASL_SSL://{self.secure_address},CONTROLLER://{controller},"
                         f"OAUTH://{self.oauth_address},MSK://{self.msk_address}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT,"
                                              "OAUTH:SASL_SSL,MSK:SASL_SSL",
            "listener.name.oauth.sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.name.oauth.oauthbearer.sasl.jaas.config": f"{bearer};",
            "listener.name.oauth.oauthbearer.sasl.server.callback.handler.class":
                f"{oauth}OAuthBearerValidatorCallbackHandler",
            "listener.name.oauth.oauthbearer.connections.max.reauth.ms": 3_600_000,  # or when the token expires
            # This validator checks the audience; the default one may not.
            "listener.name.oauth.sasl.oauthbearer.jwt.validator.class": f"{oauth}BrokerJwtValidator",
            "sasl.oauthbearer.jwks.endpoint.url": self._key_set.as_uri(),
            "sasl.oauthbearer.expected.audience": "kafka",
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.clock.skew.seconds": 0,
            "listener.name.msk.sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.name.msk.oauthbearer.sasl.jaas.config": f'{bearer} region="{MSK_REGION}" secret="{MSK_SECRET}";',
            "listener.name.msk.oauthbearer.sasl.server.callback.handler.class": "MskValidator",
            "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
            "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": login,
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": login,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": key_store,
            "log.dirs": self.data,
            "log.cleaner.dedupe.buffer.size": 4 << 20,
            "log.retention.ms": -1,  # Some records have old timestamps.
            "num.partitions": PARTITIONS,
            "group.initial.rebalance.delay.ms": 0,
            "group.min.session.timeout.ms": 1000,
            "broker.heartbeat.interval.ms": 500,
            "broker.session.timeout.ms": 3000,  # A killed broker can register again after this time.
            "offsets.topic.num.partitions": 1,
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
        }
        self._settings.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def start(self) -> None:
        """Return when the broker listens."""
        log = self.folder / "broker.log"
        with log.open("ab") as file:
            self._process = subprocess.Popen([*self._java, "kafka.Kafka", self._settings], stdout=file, stderr=file)
        deadline = time.monotonic() + START_SECONDS_MAX
        while self._process.poll() is None and time.monotonic() < deadline:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self._port)) == 0:
                    return
            time.sleep(0.1)
        self.kill()
        raise RuntimeError(f"the broker did not start:\n{log.read_text()[-3000:]}")

    def stop(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait()

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def send_signal(self, number: int) -> None:
        assert self._process is not None
        self._process.send_signal(number)

    def change_topic(self, topic: str, *operation: object) -> None:
        program = Path(__file__).resolve().parent / "broker/TopicAdmin.java"
        subprocess.run([*self._java, program, self.address, topic, *map(str, operation)], check=True)

    def codecs(self, topic: str) -> set[str]:
        """Return the compression of the first stored batch of each partition that has one."""
        names = ("none", "gzip", "snappy", "lz4", "zstd")
        attributes = 22  # the position of the low byte of a batch's attributes
        segments = (path.read_bytes() for path in self.data.glob(f"{topic}-[0-9]*/*.log"))
        return {names[segment[attributes] & 7] for segment in segments if segment}
