# Three Perdure nodes on one machine, with backups to an S3 server. See docs/user/install.md.
#
# This file is for trying a cluster. Its S3 keys are public, and the nodes use no TLS and no tokens,
# so it publishes ports on the loopback interface only.
name: perdure

x-s3-keys: &s3-keys
  AWS_ACCESS_KEY_ID: perdure
  AWS_SECRET_ACCESS_KEY: not-a-secret

x-settings: &settings
  <<: *s3-keys
  PERDURE_NODE: ":5122"
  PERDURE_JOIN: n1:5122,n2:5122,n3:5122
  PERDURE_REPLICATION: "2"
  PERDURE_SNAPSHOT_DESTINATION: s3://perdure/backups?endpoint=http://s3:8333

x-node: &node
  image: perdure:0.4.0
  pull_policy: never  # The image comes from `docker load` or `docker build`.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 90s
  extra_hosts: ["host.docker.internal:host-gateway"]  # for services that run on the host
  depends_on: [s3]

services:
  n1:
    <<: *node
    environment:
      <<: *settings
      PERDURE_NODE_NAME: n1
      PERDURE_ADVERTISED_NODE: n1:5122
      PERDURE_ADVERTISED_INGRESS: localhost:8080
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:9070:9070"]
    volumes: ["n1:/var/lib/perdure"]
  n2:
    <<: *node
    environment:
      <<: *settings
      PERDURE_NODE_NAME: n2
      PERDURE_ADVERTISED_NODE: n2:5122
      PERDURE_ADVERTISED_INGRESS: localhost:8081
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:9071:9070"]
    volumes: ["n2:/var/lib/perdure"]
  n3:
    <<: *node
    environment:
      <<: *settings
      PERDURE_NODE_NAME: n3
      PERDURE_ADVERTISED_NODE: n3:5122
      PERDURE_ADVERTISED_INGRESS: localhost:8082
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:9072:9070"]
    volumes: ["n3:/var/lib/perdure"]
  s3:
    image: chrislusf/seaweedfs:4.18
    # The loop creates the bucket once the server is up. Until then the nodes retry their uploads.
    entrypoint:
      - sh
      - -c
      - |
        until echo s3.bucket.list | weed shell -master=s3:9333 | grep -q 'perdure.*size'; do
          echo s3.bucket.create -name perdure | weed shell -master=s3:9333
          sleep 1
        done &
        exec weed server -s3 -ip=s3 -dir=/data -master.volumeSizeLimitMB=128 -volume.max=0
    environment: *s3-keys
    restart: unless-stopped
    volumes: ["s3:/data"]

volumes:
  n1:
  n2:
  n3:
  s3:
