# The StatefulSet requires this Service. Prometheus can use it to find both processes.
apiVersion: v1
kind: Service
metadata:
  name: globalstate-pods
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: globalstate}
  ports:
    - {name: http, port: 8087, targetPort: http}
---
# Each process has a Service whose address stays the same when the pod moves, so the proxy resolves it only once and
# no DNS cache delays a hand-over. The proxy checks health itself, and must also reach a pod that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: globalstate-a
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: globalstate, apps.kubernetes.io/pod-index: "0"}
  ports:
    - {name: http, port: 8087, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: globalstate-b
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: globalstate, apps.kubernetes.io/pod-index: "1"}
  ports:
    - {name: http, port: 8087, targetPort: http}
---
# Other regions dial both processes, and only the active one accepts. A region may need its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: globalstate-gossip-a
spec:
  type: LoadBalancer
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: globalstate, apps.kubernetes.io/pod-index: "0"}
  ports:
    - {name: gossip, port: 8089, targetPort: gossip}
---
apiVersion: v1
kind: Service
metadata:
  name: globalstate-gossip-b
spec:
  type: LoadBalancer
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: globalstate, apps.kubernetes.io/pod-index: "1"}
  ports:
    - {name: gossip, port: 8089, targetPort: gossip}
