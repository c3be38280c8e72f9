"""The tarball, on systems that have another C library or none."""
import contextlib
import gzip
import http.server
import json
import re
import socketserver
import ssl
import sys
import threading

from support import BUILD, PACKAGES, ROOT, artifact, mount_kernel_directories, post, run, runs_first_steps_in, serving

CA_BUNDLES = ("etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt",
              "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/ssl/ca-bundle.pem", "etc/ssl/cert.pem")
MANIFEST = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 5,
            "services": [{"name": "Greeter", "ty": "SERVICE", "handlers": [{"name": "greet"}]}]}

COMPILERS = {"x86_64": "g++", "aarch64": "aarch64-linux-gnu-g++"}


def unpack(prefix, machine="x86_64"):
    prefix.mkdir(parents=True, exist_ok=True)
    run("tar", "-xzf", artifact(f"*-linux-{machine}.tar.gz"), "-C", prefix, "--strip-components=1")
    return prefix


def install_in(root):
    unpack(root / "usr/local")
    mount_kernel_directories(root)
    return root


def debian_11(place):
    run("cp", "-a", place.cache / "bullseye", place.scratch / "root")
    return install_in(place.scratch / "root")


def checksums_and_licences(place):
    assert len(run("sha256sum", "--check", "SHA256SUMS", cwd=PACKAGES).splitlines()) == 14
    for machine, compiler in COMPILERS.items():
        notices = (unpack(place.scratch, machine) / "share/doc/perdure/THIRD-PARTY-LICENSES.txt").read_text()
        for source in ("glibc", "rocksdb", "openssl", "protobuf", "libzstd", "cli11"):
            assert f"\n{source}=" in notices, (machine, source)
        assert f"\ngcc {run(compiler, '-dumpfullversion')}" in notices, machine
        assert re.findall(r"^mimalloc[= ](\d+)\.", notices, re.MULTILINE) == ["2"], "Debian 13's is an alpha release"
        assert "GNU LESSER GENERAL PUBLIC LICENSE" in notices


def bills_of_materials(place):
    """Syft, a consumer of such files, must find the libraries in each."""
    listed = dict(line.split()[::-1] for line in (PACKAGES / "SHA256SUMS").read_text().splitlines())
    for name in (name for name in listed if not name.endswith(".cdx.json")):
        path = PACKAGES / f"{name}.cdx.json"
        assert json.loads(path.read_text())["metadata"]["component"]["hashes"][0]["content"] == listed[name]
        read = json.loads(run("env", "SYFT_CHECK_FOR_APP_UPDATE=false", place.cache / "tools/bin/syft", "convert", path,
                              "--output", "syft-json"))
        kinds = {package["name"]: package["type"] for package in read["artifacts"]}
        assert [kinds[each] for each in ("glibc", "openssl", "rocksdb", "cjose", "react")] == [*["deb"] * 4, "npm"]
        assert "librdkafka" in kinds
        assert ("ca-certificates" in kinds) == ("image" in name), name
        machines = [machine for machine in COMPILERS if re.search(f"{machine}|image|tgz", name)] or ["x86_64"]
        assert ({package["version"] for package in read["artifacts"] if package["name"] == "gcc"} ==
                {run(COMPILERS[machine], "-dumpfullversion").strip() for machine in machines}), name


def tarball_in_an_empty_root(place):
    runs_first_steps_in(install_in(place.scratch), "/usr/local/bin")


def tarball_on_debian_11(place):
    root = debian_11(place)
    assert "2.31" in run("chroot", root, "getconf", "GNU_LIBC_VERSION")
    runs_first_steps_in(root, "/usr/local/bin")


def released_data(place):
    """The server has a later RocksDB than the releases that wrote the data."""
    server = unpack(place.scratch) / "bin/perdure"
    archives = sorted(ROOT.glob("tests/compat/releases/*/*.tar.xz"))
    assert archives
    for archive in archives:
        command = ("env", f"PYTHONPATH={ROOT}/tests/cluster", sys.executable, ROOT / "tests/compat/open_data.py")
        run(*command, server, archive)
        if archive.name == "single.tar.xz":
            run(*command, server, archive, "--without-tables")
    run("env", f"PYTHONPATH={ROOT}/tests/backup", sys.executable, ROOT / "tests/migration/refusals.py", server,
        BUILD / "tests/backup_bank")  # It imports the first export format.


def same_digests(place):
    """The static simulator must replace the same functions of RocksDB as the ordinary one."""
    root = install_in(place.scratch)

    def results(*simulator, file):
        run(*simulator, "run", "--scenario", scenario, "--seeds", 6, "--rerun-one-in", 0, "--json", file)
        return [json.loads(line) for line in (root / "results.jsonl").read_text().splitlines()]

    for scenario in ("single_node", "cluster"):
        static = results("chroot", root, "/usr/local/bin/perdure-sim", file="/results.jsonl")
        ordinary = results(BUILD / "perdure-sim", file=root / "results.jsonl")
        assert any("RocksDB" in result["drawn"] for result in static), f"no seed of {scenario} used RocksDB"
        assert {r["seed"]: r["digest"] for r in static} == {r["seed"]: r["digest"] for r in ordinary}, scenario


class NameServer(socketserver.BaseRequestHandler):
    """Knows one name: greeter.services.test has the address 127.0.0.1."""

    def handle(self):
        query, connection = self.request
        name_end = query.index(b"\0", 12) + 1
        known = query[12:name_end] == b"\7greeter\10services\4test\0"
        answers = known and query[name_end:name_end + 2] == b"\0\1"
        header = query[:2] + bytes([0x81, 0x80 if known else 0x83, 0, 1, 0, answers, 0, 0, 0, 0])
        record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1" if answers else b""
        connection.sendto(header + query[12:name_end + 4] + record, self.client_address)


class Deployment(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = json.dumps(MANIFEST).encode()
        self.send_response(200)
        self.send_header("content-type", "application/vnd.restate.endpointmanifest.v1+json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextlib.contextmanager
def in_background(server):
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield
        server.shutdown()


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def names_and_certificates(place):
    """Register an HTTPS deployment by name, on a system whose own plugins the server cannot load."""
    root = debian_11(place)
    certificate, key = place.scratch / "certificate.pem", place.scratch / "key.pem"
    run("openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=greeter", "-days", 1,
        "-addext", "subjectAltName=DNS:greeter,DNS:in-hosts", "-out", certificate, "-keyout", key)
    write(root / "etc/resolv.conf", b"nameserver 127.0.0.53\nsearch other.test services.test\n")
    write(root / "etc/hosts", b"127.0.0.1 in-hosts\n")
    write(root / "etc/nsswitch.conf", b"hosts: hesiod resolve [!UNAVAIL=return] myhostname\n")
    write(root / "usr/lib/ssl/openssl.cnf",
          b"openssl_conf = init\n[init]\nproviders = all\n[all]\nfips = fips\n[fips]\nactivate = 1\n")
    write(root / "perdure.toml", "shards = 1\npartitions = 1\n".encode("utf-16"))
    deployment = http.server.HTTPServer(("127.0.0.1", 9443), Deployment)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    deployment.socket = context.wrap_socket(deployment.socket, server_side=True)

    def register(host):
        return post("http://127.0.0.1:9070/deployments", {"uri": f"https://{host}:9443", "use_http_11": True})

    server = ("env", "-i", run("which", "chroot").strip(), root, "/usr/local/bin/perdure", "serve", "--log-level=error",
              "--config=/perdure.toml", "--discovery-timeout=5s")
    with in_background(socketserver.UDPServer(("127.0.0.53", 53), NameServer)), in_background(deployment):
        with serving(*server):
            assert "certificate" in register("greeter")[1]["message"]
            assert "unknown" in register("unknown")[1]["message"]
        for bundle in CA_BUNDLES:
            write(root / bundle, certificate.read_bytes())
            with serving(*server, f"--data-dir=/data/{bundle}"):
                for host in ("greeter", "in-hosts"):
                    status, body = register(host)
                    assert status == 201, (bundle, host, body)
            (root / bundle).unlink()


def man_pages_and_completions(place):
    share = unpack(place.scratch) / "share"
    for page in (share / "man/man1").iterdir():
        assert run("mandoc", "-Tlint", "-Wwarning", input=gzip.decompress(page.read_bytes()).decode()) == "", page
    for line, expected in (("perdure clu", "cluster"), ("perdure cluster metadata g", "get"),
                           ("perdure serve --log-format j", "json"), ("perdure-sim run --seed-r", "--seed-range")):
        fish = f"source {share}/fish/vendor_completions.d/{line.split()[0]}.fish; complete -C '{line}'"
        assert run("fish", "--no-config", "-c", fish).split()[0] == expected, line
        # zsh completes only on a terminal. The shell in it types the line and a tab, and prints the result.
        zsh = f"""zmodload zsh/zpty; zpty shell zsh -fi
                  zpty -w shell 'fpath=({share}/zsh/site-functions $fpath); autoload compinit; compinit -uD'
                  zpty -w shell '{line.split()[0]}() {{ print "got $@[-1]" end }}'
                  zpty -w shell $'{line}\\t'; zpty -r shell output '*got [a-z-]* end*'; print -r -- $output"""
        assert f"got {expected}" in run("zsh", "-fc", zsh, timeout=60), line


CHECKS = [checksums_and_licences, bills_of_materials, tarball_in_an_empty_root, tarball_on_debian_11, released_data,
          same_digests, names_and_certificates, man_pages_and_completions]
