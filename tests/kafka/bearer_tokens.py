"""Subscriptions with SASL/OAUTHBEARER to Apache Kafka. The issuer is a mock, and the broker verifies its tokens."""
import base64
import json
import os
import time
from pathlib import Path

from broker import ISSUER, MSK_REGION, MSK_SECRET, PASSWORD, USER
from client import Producer
from harness import Sequences, add_cluster, eventually, request, status, subscribe
from issuer import issuer, jwt

TOKEN_SECONDS = 20  # With less, librdkafka may log in again before it has renewed its token.


def isolate_aws_identity():
    """Give the servers that this process starts a made-up identity, and no way to a real one."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_ACCESS_KEY_ID="KEY", AWS_SECRET_ACCESS_KEY=MSK_SECRET, AWS_SESSION_TOKEN="a/session+token=",
                      AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull,
                      AWS_SHARED_CREDENTIALS_FILE=os.devnull)


def claims(node, broker):
    issued = []

    def answer(target, headers, _body):
        if headers["authorization"] != "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode():
            return 401, {"error": "invalid_client"}
        now = int(time.time())
        claims = {"iss": ISSUER, "sub": USER, "aud": target[1:], "iat": now, "exp": now + TOKEN_SECONDS}
        issued.append(jwt(claims, broker.sign))
        return 200, {"access_token": issued[-1]}

    with issuer(answer) as mock, Producer(broker.address) as producer:
        sasl = {"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "debug": "security,conf",
                "ssl.ca.location": str(broker.certificate)}
        oidc = sasl | {"bootstrap.servers": broker.oauth_address, "sasl.oauthbearer.method": "oidc",
                       "sasl.oauthbearer.token.endpoint.url": f"{mock}/kafka", "sasl.oauthbearer.client.id": USER,
                       "sasl.oauthbearer.client.secret": PASSWORD, "sasl.oauthbearer.extensions": "logicalCluster=a"}
        msk = sasl | {"bootstrap.servers": broker.msk_address,
                      "sasl.oauthbearer.config": f"provider=msk-iam,region={MSK_REGION}"}
        for name, properties in {"msk-iam": msk, "oidc": oidc}.items():
            sequences = Sequences(producer, name, keys=4)
            sequences.write(10)
            add_cluster(node, name, properties)
            subscription = subscribe(node, name, name)
            yield f"records arrive with {name}", sequences.arrive(node)
        # Each of a consumer's two clients has a token, so these are two renewals of both.
        goal = len(issued) + 4
        yield "tokens are renewed", eventually(lambda: len(issued) >= goal)
        yield "records arrive after the first tokens have expired", sequences.arrive(node)
        request(node, "admin", "DELETE", f"/subscriptions/{subscription}")

        refused = {"secret": (oidc | {"sasl.oauthbearer.client.secret": f"not-{PASSWORD}"}, "invalid_client"),
                   "audience": (oidc | {"sasl.oauthbearer.token.endpoint.url": f"{mock}/other"}, "invalid_token"),
                   "region": (msk | {"sasl.oauthbearer.config": "provider=msk-iam"}, "access_denied")}
        for name, (properties, cause) in refused.items():
            add_cluster(node, name, properties)
            subscription = subscribe(node, name, "oidc")
            yield (f"with the wrong {name}, the status says '{cause}'",
                   eventually(lambda s=subscription, cause=cause: cause in json.dumps(status(node, s))))
            request(node, "admin", "DELETE", f"/subscriptions/{subscription}")

    shown = Path(node.log_path).read_text() + json.dumps(request(node, "admin", "GET", "/kafka-clusters"))
    signed_url = base64.b64encode(b"https://kafka.e").decode()
    yield "neither the log nor the API has a token or a secret", not any(
        secret in shown for secret in (*issued, signed_url, MSK_SECRET, PASSWORD))
