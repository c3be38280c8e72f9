"""Secrets, keys and settings as editors and shells save them: saved_files.py BINARY [EARLIER_RELEASE]"""
import os
import pathlib
import subprocess
import sys

from claims import run
from processes import Node, start_all
from tls import Authority

SECRET = "0123456789abcdef-secret"
ENCODINGS = {"plain": "utf-8", "bom": "utf-8-sig", "powershell": "utf-16"}


def saved(folder, name, text, encoding="utf-8"):
    path = pathlib.Path(folder, name)
    path.write_bytes(text.replace("\n", {"utf-8": "\n", "mac-roman": "\r"}.get(encoding, "\r\n")).encode(encoding))
    path.chmod(0o600)
    return str(path)


def perdure(binary, *words, **variables):
    done = subprocess.run([binary, *words], capture_output=True, text=True, env=os.environ | variables, check=False)
    return done.returncode, done.stdout + done.stderr


def secrets(binary, folder):
    """With an earlier release, the first node is of that, and shares the second one's file."""
    files = [saved(folder, name, SECRET + "\n", encoding) for name, encoding in ENCODINGS.items()]
    nodes = [Node(binary, folder, number, ["--secret-file", file]) for number, file in enumerate(files)]
    if len(sys.argv) > 2:
        nodes[0].binary, nodes[0].arguments[1] = sys.argv[2], files[1]
        nodes[2].arguments[1] = files[1]
    for node in nodes:
        node.arguments += ["--join", ",".join(f"127.0.0.1:{each.ports['node']}" for each in nodes)]
    try:
        start_all(nodes)
        for node in nodes:
            address = ("--node", f"127.0.0.1:{node.ports['node']}")
            for file in files if node.binary == binary else files[1:2]:
                code, text = perdure(binary, "cluster", "resume", *address, PERDURE_SECRET_FILE=f'"{file}"\r')
                yield f"{node.arguments[1]} accepts the secret of {file}: {text}", code == 0
            other = saved(folder, "other", SECRET + "!", "utf-8-sig")
            yield "and no other", perdure(binary, "cluster", "resume", *address, "--secret-file", other)[0] != 0
    finally:
        for node in nodes:
            node.kill()


def keys(binary, folder):
    authority = Authority(folder, "ca")
    authority.issue("n")
    authority.openssl("genpkey", "-algorithm", "ed25519", "-out", "signing.key")
    authority.openssl("pkey", "-in", "n.key", "-aes256", "-passout", "pass:word", "-out", "locked.key")
    authority.openssl("ec", "-in", "n.key", "-aes256", "-passout", "pass:word", "-out", "old.key")

    def check(encoding, **replaced):
        names = {"tls-cert": "n.pem", "tls-key": "n.key", "tls-ca": "ca.pem", "admin-tls-cert": "n.pem",
                 "admin-tls-key": "n.key", "admin-tls-client-ca": "ca.pem",
                 "request-identity-private-key-pem-file": "signing.key"} | replaced
        return perdure(binary, "config", "check", *(
            f"--{flag}={saved(folder, name, pathlib.Path(authority.folder, name).read_text(), encoding)}"
            for flag, name in names.items()))

    for encoding in (*ENCODINGS.values(), "mac-roman"):
        code, text = check(encoding)
        yield f"PEM files in {encoding} load: {text}", code == 0
    for flag in ("tls-key", "admin-tls-key", "request-identity-private-key-pem-file"):
        for key in ("locked.key", "old.key"):
            text = check("utf-8", **{flag: key})[1]
            yield f"--{flag} says that {key} is encrypted: {text}", "is encrypted" in text


def env_files(binary, folder):
    text = '# settings\nexport PERDURE_CLUSTER_NAME="orders" # ours\n\nPERDURE_DRAIN = 7s\n'
    for encoding in (*ENCODINGS.values(), "mac-roman"):
        shown = perdure(binary, "config", "show", "--config", saved(folder, "a.env", text, encoding))[1].split()
        yield f"a .env file in {encoding} is read", "orders" in shown and "7s" in shown
    for line, words in (("PERDURE_DRAIN=soon", "PERDURE_DRAIN"), ("PERDURE_DRAINS=1s", "closest match"),
                        ('PERDURE_DRAIN="1s', "closing quote"), ("drain", "NAME=VALUE"), ("AWS_REGION=x", "no effect")):
        code, said = perdure(binary, "config", "check", "--config", saved(folder, "b.env", text + line, "utf-16"))
        yield f"{line} is refused with its line: {said}", code == 64 and "line 5" in said and words in said
    passed_on = {"\ufeffPERDURE_CLUSTER_NAME": "orders\r", "PERDURE_DATA_DIR": f"'{folder}/data'\r"}
    shown = perdure(binary, "config", "show", "--json", **passed_on)[1]
    yield f"variables keep nothing of their file: {shown}", '"orders"' in shown and f'"{folder}/data"' in shown
    pathlib.Path(folder, "used\r", "tables").mkdir(parents=True)
    shown = perdure(binary, "config", "show", "--json", PERDURE_DATA_DIR=f"{folder}/used\r")[1]
    yield f"a directory that an earlier release has named literally stays in use: {shown}", "used\\r" in shown
    restate = "RESTATE_BASE_DIR=/var/restate/\nRESTATE_ADMIN__DEPLOYMENT_ROUTING_HEADERS=[x-version]\n"
    translated = perdure(binary, "config", "translate", saved(folder, ".env", restate, "utf-8-sig"))[1]
    yield f"Restate's .env file is translated, to another directory: {translated}", \
        'data-dir = "/var/restate-perdure"' in translated and 'deployment-routing-headers = "x-version"' in translated


if __name__ == "__main__":
    sys.exit(run(secrets, keys, env_files))
