"""The contract of an object store, a restore and an export, against the emulators of Google's and Azure's storage.

    clouds.py SERVER HANDLERS CLOUD_CONTRACT FAKE_GCS_SERVER NODE AZURITE_BLOB
"""

import pathlib
import subprocess
import sys

from bank import Bank, Site, run
from disaster import lose_every_disk
from emulators import azurite, fake_gcs_server

CONTRACT, FAKE_GCS_SERVER, NODE, AZURITE = sys.argv[3:]


def contract(emulator):
    for name, environment in emulator.identities.items():
        # A SAS token is valid for one container only, so it cannot find out that another is missing.
        left_out = ["--gtest_filter=-*AMissingBucket*"] if "AZURE_STORAGE_SAS_TOKEN" in environment else []
        done = subprocess.run([CONTRACT, "--gtest_brief", *left_out], check=False,
                              env=environment | {"TEST_SCHEME": emulator.scheme, "TEST_ENDPOINT": emulator.endpoint})
        yield f"the contract holds with {name}", done.returncode == 0


def backups(emulator, binary, folder):
    first, *_, last = emulator.identities.values()
    url, export, bank = emulator.url("perdure/orders"), emulator.url("perdure/export"), Bank()
    with Site(binary, folder, first) as site:
        covered, _ = lose_every_disk(site, url, bank)
        site.environment = last
        code, out, _ = site.perdure("backup", "list", url)
        yield "the bucket alone lists the points", code == 0 and "manual" in out and "continuous" in out
        code, out, _ = site.perdure("backup", "verify", url)
        yield "the backup verifies", code == 0 and "problems: 0" in out
        yield "it is exported", site.perdure("export", "--from", url, "--to", export)[0] == 0
        for flag, source in (("--restore-from", url), ("--import-from", export)):
            [node] = site.cluster(1, flag, source, "--replication", "1")
            yield from bank.audit(node, covered, flag)
            node.kill()

        code, log, _ = site.refusal("--restore-from", emulator.url("absent/orders"))
        yield "a missing bucket is named", code == 65 and "absent" in log and "does not exist" in log
        for advice, environment in emulator.refused.items():
            site.environment = environment
            code, log, _ = site.refusal("--restore-from", url)
            yield f"wrong credentials get '{advice}', in: {log}", code == 65 and advice in log
        logs = "".join(pathlib.Path(node.log_path).read_text() for node in site.nodes)
        yield "no log has a secret", not any(secret in logs for secret in emulator.secrets)


def claims(binary, folder):
    folders = [pathlib.Path(folder, name) for name in ("google", "azure")]
    for own, start in zip(folders, (fake_gcs_server(FAKE_GCS_SERVER, folders[0]), azurite(NODE, AZURITE, folders[1])),
                          strict=True):
        own.mkdir()
        with start as emulator:
            for script in (contract(emulator), backups(emulator, binary, own)):
                yield from ((f"{own.name}: {sentence}", holds) for sentence, holds in script)


if __name__ == "__main__":
    sys.exit(run(claims))
