# /etc/ternmq/ternmq.yaml. ternmq --help-config lists all keys.
node:
  # name: tern-0
  data_dir: /var/lib/ternmq
listeners:
  - {type: mqtt, bind: "0.0.0.0:1883"}
  # With certificates in /etc/ternmq, readable for the group ternmq:
  # - {type: mqtts, bind: "0.0.0.0:8883", tls: {cert: tls.crt, key: tls.key}}
auth:
  # To add a user, on all nodes at once: ternctl user add alice
  # Or in this node's password file: ternctl passwd /etc/ternmq/passwd alice
  password_file: passwd
mqtt:
  # Overlapping subscriptions get a copy each if they have identifiers. Node-RED loses messages otherwise.
  copy_per_subscription_id: true
  # A tab or line feed in a topic would disconnect every subscriber that is built on libmosquitto.
  reject_control_characters: true
# For a three-node cluster (install.md in the manual); identical on all nodes except for advertise and node.name:
# cluster:
#   listen: "0.0.0.0:7883"
#   advertise: "tern-0.example.org:7883"
#   seeds: ["tern-0.example.org:7883", "tern-1.example.org:7883", "tern-2.example.org:7883"]
#   expect: 3
#   tls: {cert: node.crt, key: node.key, ca: nodes-ca.crt}
admin:
  http: "127.0.0.1:8080"
log:
  level: info
