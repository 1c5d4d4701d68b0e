# Three nodes that are one broker, HAProxy in front of them, PostgreSQL, Prometheus and Grafana, all on this machine:
#
#   deploy/compose/prepare alice             makes secrets/, asks for alice's password
#   docker compose -f deploy/compose/compose.yaml up --build --detach
#
#   mqtt://localhost:1883    Prometheus: http://localhost:9090    Grafana: http://localhost:3000 (admin, secrets/grafana)
#
# Three volumes on one machine show how it works, and bear the loss of a process or a container; they do not bear that of
# the machine. `docker compose stop tern-1` and look.
name: ternmq

x-node: &node
  image: ternmq
  build: {context: ../.., dockerfile: deploy/container/Dockerfile}
  restart: on-failure
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: {nofile: 1048576}
  # SIGTERM lets the clients go and hands over to another node.
  stop_grace_period: 60s
  secrets: [admin-token, passwd, postgres-writer]

services:
  tern-0:
    <<: *node
    environment: {TERNMQ_NODE__NAME: tern-0, TERNMQ_CLUSTER__ADVERTISE: "tern-0:7883"}
    volumes: ["tern-0:/var/lib/ternmq", "./ternmq.yaml:/etc/ternmq/ternmq.yaml:ro"]
  tern-1:
    <<: *node
    environment: {TERNMQ_NODE__NAME: tern-1, TERNMQ_CLUSTER__ADVERTISE: "tern-1:7883"}
    volumes: ["tern-1:/var/lib/ternmq", "./ternmq.yaml:/etc/ternmq/ternmq.yaml:ro"]
  tern-2:
    <<: *node
    environment: {TERNMQ_NODE__NAME: tern-2, TERNMQ_CLUSTER__ADVERTISE: "tern-2:7883"}
    volumes: ["tern-2:/var/lib/ternmq", "./ternmq.yaml:/etc/ternmq/ternmq.yaml:ro"]

  # Clients come here; it asks each node's /readyz.
  haproxy:
    image: haproxy:2.8
    restart: on-failure
    ports: ["127.0.0.1:1883:1883"]
    ulimits: {nofile: 1048576}
    volumes:
      - ../proxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro

  # The sink in ternmq.yaml writes here. The nodes need not wait for it.
  postgres:
    image: postgres:15
    restart: on-failure
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/postgres-admin}
    secrets: [postgres-admin, postgres-writer, postgres-reader]
    volumes:
      - ./readings/schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
      - postgres:/var/lib/postgresql/data

  prometheus:
    image: prom/prometheus:v2.53.2
    restart: on-failure
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/recording.rules.yml:/etc/prometheus/recording.rules.yml:ro
      - ../prometheus/alerts.rules.yml:/etc/prometheus/alerts.rules.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:11.1.4
    restart: on-failure
    ports: ["127.0.0.1:3000:3000"]
    environment: {GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana}
    secrets: [grafana, postgres-reader]
    volumes:
      - ../grafana/provisioning/prometheus.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro
      - ../grafana/provisioning/ternmq.yaml:/etc/grafana/provisioning/dashboards/ternmq.yaml:ro
      - ../grafana/dashboards:/var/lib/grafana/dashboards/ternmq:ro
      - ./readings/datasource.yaml:/etc/grafana/provisioning/datasources/readings.yaml:ro
      - ./readings/provider.yaml:/etc/grafana/provisioning/dashboards/readings.yaml:ro
      - ./readings/dashboard.json:/etc/grafana/readings/dashboard.json:ro
      - grafana:/var/lib/grafana

# Made by `prepare`; without them nothing starts. There is no secret that everybody knows.
secrets:
  admin-token: {file: secrets/admin-token}
  passwd: {file: secrets/passwd}
  grafana: {file: secrets/grafana}
  postgres-admin: {file: secrets/postgres-admin}
  postgres-writer: {file: secrets/postgres-writer}
  postgres-reader: {file: secrets/postgres-reader}

volumes: {tern-0: {}, tern-1: {}, tern-2: {}, postgres: {}, prometheus: {}, grafana: {}}

# ternmq.yaml lets this network, where HAProxy is, say whom a connection comes from.
networks:
  default: {ipam: {config: [{subnet: 172.30.83.0/24}]}}
