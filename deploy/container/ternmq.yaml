# The image's default configuration. There are no default credentials, so add a user to the running broker:
#   docker exec -it CONTAINER ternctl user add alice
# Replace this file, or override keys with environment variables:
#   TERNMQ_AUTH__PASSWORD_FILE=/etc/ternmq/passwd       password file, created with ternctl passwd
#   TERNMQ_AUTH__ALLOW_ANONYMOUS=true                   anonymous access
node:
  data_dir: /var/lib/ternmq
listeners:
  - {type: mqtt, bind: "0.0.0.0:1883"}
auth:
  allow_anonymous: false
admin:
  # Reachable only inside the container. To scrape from outside, use "0.0.0.0:8080" and set admin.token_file.
  http: "127.0.0.1:8080"
log:
  format: json
