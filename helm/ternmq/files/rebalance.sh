# shellcheck shell=bash
# Waits for the end of the rollout, which Helm does only with --wait, and then spreads the clients evenly.
#
# Environment: UPDATED_PODS (a DNS name with an address for each ready pod of this revision), REPLICAS, ADMIN_PORT, RATE,
# DELAY_SECONDS, RECONNECT_TIMEOUT_SECONDS, TIMEOUT_SECONDS, TOKEN_FILE, and ternctl's TLS variables.
set -euo pipefail

# If a pod has the new revision already, the upgrade restarts none, so it must not fail for one that is down.
restarts=yes
[[ ! $(getent hosts "$UPDATED_PODS") ]] || restarts=no
reported=
while mapfile -t pods < <(getent hosts "$UPDATED_PODS") && ((${#pods[@]} < REPLICAS)); do
  progress="${#pods[@]} of $REPLICAS pods are updated and ready"
  [[ $progress == "$reported" ]] || changed=$SECONDS
  if [[ $restarts == no ]] && ((SECONDS >= changed + 120 || SECONDS >= TIMEOUT_SECONDS)); then
    echo "not rebalancing: $progress; run ternctl cluster rebalance when all are" >&2
    exit 0
  elif ((SECONDS >= TIMEOUT_SECONDS)); then
    echo "cannot rebalance: $progress after $TIMEOUT_SECONDS s; check the pods, or raise rebalance.timeoutSeconds" >&2
    exit 1
  fi
  [[ $progress == "$reported" ]] || echo "waiting: $progress"
  reported=$progress
  sleep 2
done
sleep "$DELAY_SECONDS"

# Uneven clients are no reason to fail the release, which could roll it back.
timeout $((TIMEOUT_SECONDS > SECONDS + 30 ? TIMEOUT_SECONDS - SECONDS : 30)) \
  ternctl --endpoint "$UPDATED_PODS:$ADMIN_PORT" --token-file <(print_write_token) \
  cluster rebalance --wait --rate "$RATE" --reconnect-timeout "${RECONNECT_TIMEOUT_SECONDS}s" ||
  echo "the rollout is complete, but the rebalance is not; see ternctl cluster rebalance --status" >&2
