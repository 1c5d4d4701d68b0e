# Of each node in compose.yaml, which adds its name. Only HAProxy's port is published; the network of the containers, where
# nodes speak to one another without certificates and Prometheus reaches the admin ports, is theirs alone.
node:
  data_dir: /var/lib/ternmq
listeners:
  - {type: mqtt, bind: "0.0.0.0:1883", proxy_protocol: true, proxy_from: [172.30.83.0/24]}
cluster:
  listen: "0.0.0.0:7883"
  seeds: ["tern-0:7883", "tern-1:7883", "tern-2:7883"]
  expect: 3
auth:
  password_file: /run/secrets/passwd
admin:
  http: "0.0.0.0:8080"
  token_file: /run/secrets/admin-token
sinks:
  - name: readings
    filter: "sensors/+/climate"
    postgresql:
      url: "postgresql://writer@postgres:5432/postgres"
      password_file: /run/secrets/postgres-writer
      table: readings
      columns: {time: "{time}", device: "{2}", celsius: "{payload/temp}"}
log:
  format: json
