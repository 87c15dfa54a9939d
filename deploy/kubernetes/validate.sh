#!/usr/bin/env bash
# usage: deploy/kubernetes/validate.sh [KUSTOMIZATION...]
# Validates the manifests (default: the region and the shards) against a temporary API server on 127.0.0.1, in a
# namespace that enforces the `restricted` Pod Security Standard. It runs no pod and contacts no cluster.
# Needs kube-apiserver, kubectl, etcd, openssl, and Python with PyYAML.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
work=$(mktemp -d)
pids=()

die() {
    echo "validate.sh: $1" >&2
    exit 1
}

clean_up() {
    { kill -KILL "${pids[@]}" && wait; } 2>/dev/null || true
    rm -rf "$work"
}

kube() {
    kubectl --kubeconfig /dev/null --cache-dir "$work/cache" --server "https://127.0.0.1:$api_port" --token "$token" \
        --certificate-authority "$work/apiserver.crt" --namespace restricted "$@"
}

start_servers() {
    local etcd_port peer_port
    read -r api_port etcd_port peer_port < <(python3 -c 'import socket
print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]))')
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >"$work/tokens"
    openssl genrsa -out "$work/accounts.key" 2048 2>/dev/null
    etcd --data-dir "$work/etcd" --listen-peer-urls "http://127.0.0.1:$peer_port" \
        --listen-client-urls "http://127.0.0.1:$etcd_port" --advertise-client-urls "http://127.0.0.1:$etcd_port" \
        >"$work/etcd.log" 2>&1 &
    pids+=($!)
    kube-apiserver --etcd-servers "http://127.0.0.1:$etcd_port" --bind-address 127.0.0.1 --secure-port "$api_port" \
        --advertise-address 127.0.0.1 --endpoint-reconciler-type none --cert-dir "$work" --allow-privileged \
        --token-auth-file "$work/tokens" --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \
        --service-account-issuer validate --service-account-key-file "$work/accounts.key" \
        --service-account-signing-key-file "$work/accounts.key" >"$work/apiserver.log" 2>&1 &
    pids+=($!)
    for _ in {1..120}; do
        if kube get --raw /readyz >/dev/null 2>&1; then return; fi
        sleep 1
    done
    die "the API server did not start: $(tail -n 3 "$work/apiserver.log")"
}

# pods [privileged]: prints a Pod for each pod template in the input. The API server enforces the standard only on Pods.
pods() {
    python3 -c 'import sys, yaml
for workload in yaml.safe_load_all(sys.stdin):
    spec = workload.get("spec", {}).get("jobTemplate", workload).get("spec", {}).get("template", {}).get("spec")
    if spec:
        if sys.argv[1:]:
            spec["containers"][0]["securityContext"] = {"privileged": True}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": workload["metadata"]["name"]}, "spec": spec}
        print("---\n" + yaml.dump(pod))' "$@"
}

validate() { # KUSTOMIZATION
    local apply=(kube apply --dry-run=server --validate=strict --warnings-as-errors -f -) control
    kubectl kustomize "$1" >"$work/manifests.yaml"
    "${apply[@]}" <"$work/manifests.yaml"
    pods <"$work/manifests.yaml" | "${apply[@]}"
    if control=$(pods privileged <"$work/manifests.yaml" | "${apply[@]}" 2>&1) ||
        [[ $control != *'is forbidden: violates PodSecurity "restricted'* ]]; then
        die "the API server did not reject a privileged pod: $control"
    fi
    echo "$1 is valid, and privileged copies of its pods were rejected"
}

trap clean_up EXIT
if [[ ${1-} == -h || ${1-} == --help ]]; then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
    exit 0
fi
for tool in kube-apiserver kubectl etcd openssl python3; do
    command -v "$tool" >/dev/null || die "$tool is not in PATH"
done
(($# > 0)) || set -- "$here" "$here/shards"
start_servers
kube create namespace restricted
kube label namespace restricted pod-security.kubernetes.io/{enforce,warn}=restricted
kube create serviceaccount default
for kustomization in "$@"; do
    validate "$kustomization"
done
