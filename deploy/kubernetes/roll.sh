#!/usr/bin/env bash
# usage: deploy/kubernetes/roll.sh [--timeout SECONDS] [KUBECTL_OPTION...]
# Replaces the outdated pods of the region, or of each shard, after `kubectl apply` or `kubectl rollout restart`.
# It replaces the standby first, and stops the active process only while an updated standby is ready.
# Exits with 0 when all pods are up to date and ready, and with 1 after SECONDS without progress (default: 1000).
# It is safe to interrupt the script, or to run it twice at once. Options such as --namespace are passed to kubectl.
# It needs permission to get and list StatefulSets and pods, to delete pods, and to create pods/eviction and pods/exec.
set -euo pipefail
selector=app.kubernetes.io/name=globalstate
timeout=1000
options=()
reason= # why the last step changed nothing

die() {
    echo "roll.sh: $1" >&2
    exit "${2-1}"
}

kube() {
    kubectl --request-timeout=20s ${options[@]+"${options[@]}"} "$@"
}

# health POD QUERY: asks the process itself, because a pod stays Ready for up to a minute after its machine fails.
health() {
    kube exec "$1" --container node -- curl --silent --fail-with-body --noproxy '*' --max-time 4 \
        "http://localhost:8087/health/ready$2" 2>&1
}

# evict POD_URL UID: unlike a deletion, an eviction honors the disruption budget, also while a machine is being drained.
evict() {
    printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"},
        "deleteOptions": {"preconditions": {"uid": "%s"}}}' "${1##*/}" "$2" | kube create --raw "$1/eviction" -f - 2>&1
}

# remove POD_URL RESOURCE_VERSION: deletes a pod, unless its status has changed since it was read.
remove() {
    printf '{"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"resourceVersion": "%s"}}' "$2" |
        kube delete --raw "$1" -f - 2>&1
}

# Prints a line for each pod of a StatefulSet, except for terminating pods.
list_pods() {
    local fields='{.metadata.ownerReferences[0].name},{.metadata.deletionTimestamp},{.metadata.name},'
    fields+='{.metadata.labels.controller-revision-hash},{.status.conditions[?(@.type=="Ready")].status},'
    fields+='{.status.containerStatuses[?(@.name=="node")].state.running.startedAt},'
    fields+='{.metadata.uid},{.metadata.resourceVersion}'
    kube get pods --selector "$selector" -o "jsonpath={range .items[*]}$fields{'\n'}{end}" | sed -n "s/^$1,,//p"
}

# choose_action POD PODS REVISION: prints `evict` or `remove` if a running pod may be stopped, and otherwise why not.
choose_action() {
    local other revision ready query report action="no other pod is ready"
    local idle='"status":"draining"|"code":"not_joined"|until a peer connects'
    while IFS=, read -r other revision ready _; do
        [[ $other != "$1" ]] || continue
        query=
        [[ $revision != "$3" ]] || query='?standby=true'
        if report=$(health "$other" "$query"); then
            [[ $ready != True ]] || action=evict
        elif [[ $report == *'"role":"active"'* && $report =~ $idle && $report != *'"store_away"'* ]]; then
            # POD is the standby of a region that is drained or waits for a peer. The budget would protect it.
            action=remove
        elif [[ $ready == True && $report != *'"role":"standby"'* ]]; then
            action="the health check of $other fails: ${report%%$'\n'*}"
        fi
    done <<<"$2"
    echo "$action"
}

# step STATEFULSET: replaces at most one pod, and sets `reason` otherwise. Succeeds if the rollout is complete.
step() {
    local state namespace replicas generation observed wanted pods pod revision ready running uid version action
    local finished=0
    local fields='{.metadata.namespace},{.spec.replicas},{.metadata.generation},{.status.observedGeneration}'
    reason="the status of $1 is not available"
    # In this order, no pod can be newer than `wanted`.
    pods=$(list_pods "$1") || return 1
    state=$(kube get statefulset "$1" -o "jsonpath=$fields,{.status.updateRevision}") || return 1
    IFS=, read -r namespace replicas generation observed wanted <<<"$state"
    [[ $generation == "$observed" ]] || return 1
    reason="not all pods of $1 are ready"
    while IFS=, read -r pod revision ready running uid version && [[ -n $pod ]]; do
        if [[ $revision == "$wanted" ]]; then
            [[ $ready != True ]] || finished=$((finished + 1))
            continue
        fi
        action=remove # The budget would protect two crashing pods from their fix.
        [[ -z $running ]] || action=$(choose_action "$pod" "$pods" "$wanted")
        reason="$pod is outdated, but $action"
        case $action in
        evict) reason=$(evict "/api/v1/namespaces/$namespace/pods/$pod" "$uid") || continue ;;
        remove) reason=$(remove "/api/v1/namespaces/$namespace/pods/$pod" "$version") || continue ;;
        *) continue ;;
        esac
        echo "replacing $pod"
        reason=
        return 1
    done <<<"$pods"
    ((finished == replicas))
}

roll() { # STATEFULSET
    local deadline=$((SECONDS + timeout)) shown=
    until step "$1"; do
        if [[ -z $reason ]]; then
            deadline=$((SECONDS + timeout))
        elif ((SECONDS >= deadline)); then
            die "no progress for $timeout s: $reason"
        elif [[ $reason != "$shown" ]]; then
            echo "waiting: $reason"
        fi
        shown=$reason
        sleep 2
    done
    echo "$1 is up to date"
}

while (($# > 0)); do
    case $1 in
    --timeout)
        [[ ${2-} =~ ^[1-9][0-9]{0,8}$ ]] || die "--timeout needs a number of seconds" 2
        timeout=$2
        shift
        ;;
    -h | --help)
        sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
        exit 0
        ;;
    *) options+=("$1") ;;
    esac
    shift
done
names=$(kube get statefulsets --selector "$selector" -o 'jsonpath={.items[*].metadata.name}')
[[ -n $names ]] || die "this namespace has no StatefulSet with the label $selector; apply the manifests first"
for name in $names; do
    roll "$name"
done
