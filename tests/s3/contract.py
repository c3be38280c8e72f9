"""Runs the GoogleTest program built from contract.cpp against a radosgw of its own.

    contract.py PROGRAM [ARGS]
"""
import json
import subprocess
import sys

from radosgw import User, radosgw

with radosgw() as s3:
    other = User("other", "secret-of-the-other-user")
    s3.add_user(other)
    s3.admin("quota", "set", "--uid", other.key_id, "--quota-scope", "bucket", "--max-size", "65536")
    s3.admin("quota", "enable", "--uid", other.key_id, "--quota-scope", "bucket")
    s3.create_bucket("small", other)
    s3.create_bucket("encrypted")
    policy = {"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::encrypted/*",
        "Condition": condition} for condition in ({"Null": {"s3:x-amz-server-side-encryption": "true"}},
                                                  {"StringNotEquals": {"s3:x-amz-server-side-encryption": "aws:kms"}})]}
    status, reply = s3.request("PUT", "/encrypted?policy=", json.dumps(policy).encode())
    if status // 100 != 2:
        sys.exit(f"cannot set the bucket's policy: HTTP {status} {reply!r}")
    failed = subprocess.call(sys.argv[1:], env=s3.environment | {
        "TEST_TLS_ENDPOINT": s3.tls_endpoint,
        "TEST_CERTIFICATE": str(s3.certificate),
        "TEST_OTHER_KEY_ID": other.key_id,
        "TEST_OTHER_SECRET": other.secret,
    })
    status, uploads = s3.request("GET", "/perdure?uploads=")
    if status != 200 or b"<Upload>" in uploads:
        sys.exit(f"a multipart upload was neither completed nor aborted: HTTP {status} {uploads!r}")
    sys.exit(failed)
