"""The nightly part that tests backups against the emulators of Google's and Azure's storage."""
import sys

from run import ROOT, Run

AZURITE_VERSION = "3.38.0"
FAKE_GCS_SERVER_VERSION = "v1.56.1"
HUNG_SECONDS = 1200


def clouds(run: Run) -> str:
    """Test the object store's contract, a restore and an export against fake-gcs-server and Azurite, once."""
    google = run.directory / f"fake-gcs-server-{FAKE_GCS_SERVER_VERSION}/fake-gcs-server"
    if not google.exists():
        run.require("go-install", "env", "GOTOOLCHAIN=auto", f"GOBIN={google.parent}", "go", "install",
                    f"github.com/fsouza/fake-gcs-server@{FAKE_GCS_SERVER_VERSION}", cwd=run.directory)
    run.require("npm", "npm", "install", "--no-save", "--ignore-scripts", "--prefix", run.directory,
                f"azurite@{AZURITE_VERSION}")
    output = run.require("clouds", sys.executable, ROOT / "tests/backup/clouds.py", run.build / "perdure",
                         run.build / "tests/backup_bank", run.build / "tests/cloud_contract", google,
                         "node", run.directory / "node_modules/.bin/azurite-blob", limit=HUNG_SECONDS)
    return f"fake-gcs-server {FAKE_GCS_SERVER_VERSION} and Azurite {AZURITE_VERSION}: {output.splitlines()[-1]}"
