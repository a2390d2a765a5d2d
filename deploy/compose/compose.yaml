# A three-node cluster with TLS and one volume per node. Requires only Docker:
#
#   docker build -t runnel .
#   docker-compose -f deploy/compose/compose.yaml --profile watch up -d  # the profile adds Prometheus and Grafana
#   RUNNEL_TRINO=http://trino:8080 docker-compose -f deploy/compose/compose.yaml --profile trino up -d  # see docs/services/query/trino.md
#   STORE_SECRET=... docker-compose -f deploy/compose/compose.yaml --env-file deploy/compose/seaweedfs.env --profile seaweedfs up -d
#
# All nodes share one machine. In production, use three machines: see docs/operations/deploy.md.
version: "3.9"

x-node: &node
  image: ${RUNNEL_IMAGE:-runnel}
  restart: unless-stopped
  stop_grace_period: 60s # time to transfer leadership
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-store-key: &store-key
  AWS_ACCESS_KEY_ID: ${STORE_KEY:-}
  AWS_SECRET_ACCESS_KEY: ${STORE_SECRET:-}

x-settings: &settings
  <<: *store-key
  RUNNEL_JOIN: one:7072,two:7072,three:7072
  RUNNEL_BOOTSTRAP_EXPECT: 3
  RUNNEL_PEER: 0.0.0.0:7072
  RUNNEL_GRPC: 0.0.0.0:7070
  RUNNEL_HTTP: 0.0.0.0:4567
  RUNNEL_ADMIN: 0.0.0.0:7071
  RUNNEL_PEER_CA: /etc/runnel/certs/node-ca.crt
  RUNNEL_GRPC_TLS_CLIENT_CA: /etc/runnel/certs/ca.crt
  RUNNEL_TLS_CA: /etc/runnel/certs/ca.crt # for commands run inside the container
  RUNNEL_DELIVERY_TO: ${STORE_URL:-/var/lib/delivery} # the buckets; shared, because any node may deliver
  RUNNEL_SERVE_BUCKETS: ${SERVE_BUCKETS:-}
  RUNNEL_TRINO: ${RUNNEL_TRINO:-}
  # RUNNEL_TIER_TO: s3://BUCKET/PREFIX?region=NAME # moves older records there; see docs/operations/tiering.md

services:
  # Each of these jobs creates one node's missing certificates in that node's volume. Only these jobs can read the
  # CA keys.
  certificates-one: &certificates
    <<: *node
    restart: "no"
    command: [cert, cluster, one, --cert-dir, /etc/runnel/authorities, --out, /etc/runnel/certs]
    healthcheck: {disable: true}
    volumes: [authorities:/etc/runnel/authorities, certificates-one:/etc/runnel/certs]
  certificates-two:
    <<: *certificates
    depends_on: &authorities # the first job creates the CAs
      certificates-one: {condition: service_completed_successfully}
    command: [cert, cluster, two, --cert-dir, /etc/runnel/authorities, --out, /etc/runnel/certs]
    volumes: [authorities:/etc/runnel/authorities, certificates-two:/etc/runnel/certs]
  certificates-three:
    <<: *certificates
    depends_on: *authorities
    command: [cert, cluster, three, --cert-dir, /etc/runnel/authorities, --out, /etc/runnel/certs]
    volumes: [authorities:/etc/runnel/authorities, certificates-three:/etc/runnel/certs]

  one:
    <<: *node
    depends_on:
      certificates-one: {condition: service_completed_successfully}
    ports: ["127.0.0.1:4567:4567", "127.0.0.1:7070:7070", "127.0.0.1:7071:7071"]
    volumes: [one:/var/lib/runnel, delivery:/var/lib/delivery, "certificates-one:/etc/runnel/certs:ro"]
    environment:
      <<: *settings
      RUNNEL_ADVERTISE_PEER: one:7072
      RUNNEL_ADVERTISE_GRPC: one:7070
      RUNNEL_ADVERTISE_HTTP: one:4567
      RUNNEL_ADVERTISE_ADMIN: one:7071
      RUNNEL_PEER_CERT: /etc/runnel/certs/node-one.crt
      RUNNEL_PEER_KEY: /etc/runnel/certs/node-one.key
      RUNNEL_GRPC_TLS_CERT: /etc/runnel/certs/server-one.crt
      RUNNEL_GRPC_TLS_KEY: /etc/runnel/certs/server-one.key
      RUNNEL_HTTP_TLS_CERT: /etc/runnel/certs/server-one.crt
      RUNNEL_HTTP_TLS_KEY: /etc/runnel/certs/server-one.key

  two:
    <<: *node
    depends_on:
      certificates-two: {condition: service_completed_successfully}
    ports: ["127.0.0.1:4568:4567", "127.0.0.1:7080:7070", "127.0.0.1:7081:7071"]
    volumes: [two:/var/lib/runnel, delivery:/var/lib/delivery, "certificates-two:/etc/runnel/certs:ro"]
    environment:
      <<: *settings
      RUNNEL_ADVERTISE_PEER: two:7072
      RUNNEL_ADVERTISE_GRPC: two:7070
      RUNNEL_ADVERTISE_HTTP: two:4567
      RUNNEL_ADVERTISE_ADMIN: two:7071
      RUNNEL_PEER_CERT: /etc/runnel/certs/node-two.crt
      RUNNEL_PEER_KEY: /etc/runnel/certs/node-two.key
      RUNNEL_GRPC_TLS_CERT: /etc/runnel/certs/server-two.crt
      RUNNEL_GRPC_TLS_KEY: /etc/runnel/certs/server-two.key
      RUNNEL_HTTP_TLS_CERT: /etc/runnel/certs/server-two.crt
      RUNNEL_HTTP_TLS_KEY: /etc/runnel/certs/server-two.key

  three:
    <<: *node
    depends_on:
      certificates-three: {condition: service_completed_successfully}
    ports: ["127.0.0.1:4569:4567", "127.0.0.1:7090:7070", "127.0.0.1:7091:7071"]
    volumes: [three:/var/lib/runnel, delivery:/var/lib/delivery, "certificates-three:/etc/runnel/certs:ro"]
    environment:
      <<: *settings
      RUNNEL_ADVERTISE_PEER: three:7072
      RUNNEL_ADVERTISE_GRPC: three:7070
      RUNNEL_ADVERTISE_HTTP: three:4567
      RUNNEL_ADVERTISE_ADMIN: three:7071
      RUNNEL_PEER_CERT: /etc/runnel/certs/node-three.crt
      RUNNEL_PEER_KEY: /etc/runnel/certs/node-three.key
      RUNNEL_GRPC_TLS_CERT: /etc/runnel/certs/server-three.crt
      RUNNEL_GRPC_TLS_KEY: /etc/runnel/certs/server-three.key
      RUNNEL_HTTP_TLS_CERT: /etc/runnel/certs/server-three.crt
      RUNNEL_HTTP_TLS_KEY: /etc/runnel/certs/server-three.key

  # One server, because all containers share a disk. For three machines, see docs/operations/seaweedfs.md.
  seaweedfs:
    profiles: [seaweedfs]
    image: chrislusf/seaweedfs:4.53
    restart: unless-stopped
    stop_grace_period: 30s
    security_opt: ["no-new-privileges:true"]
    entrypoint: [sh, /seaweedfs.sh]
    command: [/data]
    environment: *store-key
    volumes: ["./seaweedfs.sh:/seaweedfs.sh:ro", seaweedfs:/data]

  # Trino reads tables through the nodes, so Java must trust their CA. The store holds no secret.
  certificates-trino:
    profiles: [trino]
    image: &trino trinodb/trino:476
    depends_on: *authorities
    user: root # owns the new volume
    network_mode: none
    healthcheck: {disable: true}
    entrypoint: [sh, -c]
    command: ["rm -f /trust/ca.p12 && keytool -importcert -noprompt -file /authorities/ca.crt -keystore /trust/ca.p12 -storepass public"]
    volumes: ["authorities:/authorities:ro", certificates-trino:/trust]

  # It has no authentication, so publish no port: its catalogs have the rights of running queries.
  trino:
    profiles: [trino]
    image: *trino
    restart: unless-stopped
    mem_limit: 4g
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on:
      certificates-trino: {condition: service_completed_successfully}
    environment:
      JAVA_TOOL_OPTIONS: -Djavax.net.ssl.trustStore=/trust/ca.p12 -Djavax.net.ssl.trustStorePassword=public
    volumes: ["certificates-trino:/trust:ro", "../trino/config.properties:/etc/trino/config.properties:ro"]

  prometheus:
    profiles: [watch]
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ../prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    profiles: [watch]
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    ports: ["127.0.0.1:3000:3000"]
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer}
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana:/dashboards:ro
      - grafana:/var/lib/grafana

volumes:
  {authorities: {}, certificates-one: {}, certificates-two: {}, certificates-three: {}, certificates-trino: {}, delivery: {}, seaweedfs: {}, one: {}, two: {}, three: {}, prometheus: {}, grafana: {}}
