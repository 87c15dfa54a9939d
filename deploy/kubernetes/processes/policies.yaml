apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: globalstate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: globalstate}
---
# The node trusts X-Forwarded-For from the pod network, so only the proxy and Prometheus may reach its HTTP port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: globalstate
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: globalstate}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: gossip}]
    - ports: [{port: http}]
      from:
        # Kustomize would add a shard's label to matchLabels, but all shards share the proxy.
        - podSelector:
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [globalstate-proxy]}]
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
