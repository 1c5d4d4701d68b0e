# shellcheck shell=bash
# Removes the nodes from the cluster whose pods the StatefulSet is about to delete: those from ordinal REPLICAS on.
# It runs before every upgrade, and learns from the cluster whether there are any. If it fails, the upgrade does not start.
# It then holds back a rolling update while a node is missing: Kubernetes stops the last pod whatever the state of the others.
#
# Environment: STATEFULSET, REPLICAS, ADMIN_PORT, TIMEOUT_SECONDS, TOKEN_FILE (optional), ternctl's TLS variables,
# and for a rolling update UPDATED_PODS (a DNS name with an address for each ready pod of the new revision).
set -euo pipefail

headless=$STATEFULSET-headless
endpoint=
problem=
has_begun=
# Less than Helm's default timeout, so that Helm shows the advice.
patience=$((TIMEOUT_SECONDS < 180 ? TIMEOUT_SECONDS : 180))

fail() {
  echo "cannot scale $STATEFULSET to replicaCount $REPLICAS: $*" >&2
  exit 1
}

run_ternctl() {
  ternctl --endpoint "$endpoint" --token-file <(print_write_token) "$@" 2>&1
}

# Sets `members` to JSON from one of the remaining nodes. It must be ready, or its view could be outdated.
fetch_members() {
  local i
  if [[ ! $(print_write_token) ]]; then
    problem="scaling down uses the admin API, which requires a write token in admin.tokenSecret"
    return 1
  fi
  for ((i = 0; i < REPLICAS; i++)); do
    endpoint=$STATEFULSET-$i.$headless:$ADMIN_PORT
    if members=$(run_ternctl health) && members=$(run_ternctl --output json cluster members); then return; fi
  done
  problem="no remaining node is ready and answers (scale down separately from changes to admin or networkPolicy): $members"
  return 1
}

# Sets `surplus` (nodes that must go), `unasked` (those that are not leaving yet), `down` (those of the latter that are down),
# `healthy` (the number of remaining nodes that serve), and `states` (by ordinal).
classify_members() {
  local entries entry ordinal known=0
  surplus=() unasked=() down='' healthy=0 states=()
  IFS='{' read -r -a entries <<<"${members//[[:space:]]/}"
  for entry in "${entries[@]}"; do
    [[ $entry =~ \"name\":\"$STATEFULSET-([0-9]+)\" ]] || continue
    ordinal=${BASH_REMATCH[1]}
    known=$((known + 1))
    [[ ! $entry =~ \"state\":\"(left|replaced)\" ]] || continue
    if [[ $entry =~ \"state\":\"([a-z]+)\" ]]; then states[ordinal]=${BASH_REMATCH[1]}; fi
    if ((ordinal >= REPLICAS)); then
      surplus+=("$STATEFULSET-$ordinal")
      [[ $entry != *'"duty":"leaving"'* ]] || continue
      unasked=("$STATEFULSET-$ordinal" "${unasked[@]}")
      [[ $entry != *'"state":"down"'* ]] || down+=" $STATEFULSET-$ordinal "
    elif [[ $entry == *'"state":"up"'* && $entry == *'"duty":"full"'* ]]; then
      healthy=$((healthy + 1))
    fi
  done
  ((known > 0)) || fail "$endpoint lists no node of this StatefulSet: $members"
}

# Asks DNS, for when the cluster cannot be asked: before the first installation, or during an outage that the upgrade may end.
may_have_surplus_pods() {
  local i pods
  if ! getent hosts kubernetes.default.svc >/dev/null; then
    problem="DNS does not answer, so the number of pods is unknown; allow this pod to use DNS, or set scaleDown.enabled: false"
    return 0
  fi
  mapfile -t pods < <(getent hosts "$headless")
  local count=${#pods[@]}
  for ((i = 0; i < REPLICAS && count > 0; i++)); do
    if getent hosts "$STATEFULSET-$i.$headless" >/dev/null; then count=$((count - 1)); fi
  done
  ((count > 0))
}

# All at once, so that no replica or client moves to a node that goes next. The operator has chosen the smaller size, even if it
# tolerates fewer failures; but while a remaining node is not serving, ternctl's safety check applies.
request_leaves() {
  local node output force=()
  ((${#unasked[@]} == ${#surplus[@]})) || has_begun=yes
  if ((healthy == REPLICAS)) && [[ $(ternctl cluster leave --help) == *--force* ]]; then force=(--force); fi
  for node in "${unasked[@]}"; do
    if ! output=$(run_ternctl cluster leave "$node" "${force[@]}"); then
      problem="$node cannot leave: $output"
      return
    fi
    has_begun=yes
    echo "$node is leaving"
    [[ $down != *" $node "* ]] || echo "$node was down: delete the claim data-$node before you scale up again"
  done
}

# Asks `endpoint` without a token, also over plain HTTP, because the upgrade may be the one that turns TLS on.
check_health() {
  ternctl --endpoint "$endpoint" health 2>&1 ||
    env -u TERNCTL_CA_FILE -u TERNCTL_TLS_SERVER_NAME ternctl --endpoint "$endpoint" health 2>&1
}

# Sets `states` from the pods' readiness, for when they refuse the credentials of the new revision. Fails if none is ready.
probe_pods() {
  local i
  states=()
  for ((i = REPLICAS - 1; i >= 0; i--)); do
    endpoint=$STATEFULSET-$i.$headless:$ADMIN_PORT
    if check_health >/dev/null; then
      states[i]=up
    elif ((${#states[@]} > 0)) || getent hosts "${endpoint%:*}" >/dev/null; then
      states[i]="not ready"
    fi
  done
  [[ " ${states[*]} " == *" up "* ]]
}

fetch_states() {
  if fetch_members; then classify_members; else probe_pods; fi
}

# Sets `problem` if a node is down or catching up, unless the upgrade restarts no ready pod.
find_missing_node() {
  local node health updated ready=0
  problem=
  for node in "${!states[@]}"; do
    endpoint=$STATEFULSET-$node.$headless:$ADMIN_PORT
    if [[ ${states[node]} == up ]] && health=$(check_health); then
      ready=$((ready + 1))
    elif ((node == REPLICAS - 1)); then
      continue # Its pod is replaced first.
    elif [[ ${states[node]} != up ]]; then
      problem="$STATEFULSET-$node is ${states[node]}"
    elif [[ $health == *"is not ready: catching up"* ]]; then
      problem="$STATEFULSET-$node is catching up"
    fi
  done
  mapfile -t updated < <(getent hosts "$UPDATED_PODS")
  ((${#updated[@]} < ready)) || problem=
}

# A cluster in which no node is ready has nothing to lose, and the upgrade may be its repair.
await_all_nodes() {
  local end=$((SECONDS + patience))
  while fetch_states && find_missing_node && [[ $problem ]]; do
    if ((SECONDS >= end)); then
      echo "cannot start a rolling update: $problem, so stopping another pod could stop the cluster. Upgrade again when it is ready." \
        "If this upgrade is its repair, upgrade with updateStrategy.type=OnDelete, and delete that pod first" >&2
      exit 1
    fi
    [[ $problem == "$reported" ]] || echo "waiting: $problem"
    reported=$problem
    sleep 2
  done
}

last_answer=
reported=
while true; do
  if fetch_members; then
    last_answer=$SECONDS
    classify_members
    if ((${#surplus[@]} == 0)); then
      echo "the cluster has no nodes beyond the first $REPLICAS"
      [[ ! ${UPDATED_PODS-} ]] || await_all_nodes
      exit 0
    fi
    ((REPLICAS > 1)) || fail "a cluster cannot become a standalone node; keep at least 2, or migrate to a new release"
    problem="still members: ${surplus[*]}"
    request_leaves
    # Helm does not end the Job when it times out. A scale-down that has not begun by then must not begin later.
    if ((SECONDS >= patience)) && [[ ! $has_begun ]]; then fail "$problem"; fi
  elif [[ ! $last_answer ]] && ! may_have_surplus_pods; then
    echo "there are no pods beyond the first $REPLICAS"
    [[ ! ${UPDATED_PODS-} || ! ${TOKEN_FILE-} ]] || await_all_nodes
    exit 0
  fi
  [[ $problem == "$reported" ]] || echo "waiting: $problem"
  reported=$problem
  if ((SECONDS >= TIMEOUT_SECONDS || SECONDS >= ${last_answer:-0} + 90)); then fail "$problem"; fi
  sleep 1
done
