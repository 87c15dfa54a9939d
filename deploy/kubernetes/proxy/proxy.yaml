# HAProxy with deploy/haproxy.cfg. The node's image contains both.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: globalstate-proxy
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: globalstate-proxy}
  template:
    metadata:
      labels: {app.kubernetes.io/name: globalstate-proxy}
    spec:
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: globalstate-proxy}
      containers:
        - name: proxy
          image: globalstate
          # SIGTERM would abort requests, so a shell sends SIGUSR1 instead. The signal interrupts the first `wait`.
          command: [sh, -c, 'trap ''kill -USR1 $!'' TERM; "$@" & wait $! || wait $!', proxy]
          # Without -n, HAProxy sizes its tables by the open-file limit, which can be a billion in a container.
          args: [haproxy, -db, -n, "8000", -f, /usr/lib/globalstate/haproxy.cfg]
          env:
            - {name: GS_PROXY_PLAIN, value: ":8087"}
            - {name: GS_PROXY_NODE, value: "globalstate-a:8087"}
            - {name: GS_PROXY_NODE_B, value: "globalstate-b:8087"}
          ports:
            - {name: http, containerPort: 8087}
          # The proxy stays ready while both processes are down, so that clients get its 503 responses.
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 2
          livenessProbe:
            tcpSocket: {port: http}
            periodSeconds: 10
          # The proxy accepts connections until the Service has dropped this pod.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
---
# Game servers connect to port 8087 of this Service.
apiVersion: v1
kind: Service
metadata:
  name: globalstate
spec:
  selector: {app.kubernetes.io/name: globalstate-proxy}
  ports:
    - {name: http, port: 8087, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: globalstate-proxy
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: globalstate-proxy}
