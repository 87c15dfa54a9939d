apiVersion: apps/v1
kind: Deployment
metadata:
  name: globalstate-proxy
spec:
  template:
    spec:
      containers:
        - name: proxy
          args:
            - sh
            - -ec
            - |
              echo "$SHARDS" | /usr/lib/globalstate/router.sh >/tmp/haproxy.cfg
              exec haproxy -db -n 8000 -f /tmp/haproxy.cfg
          env:
            - name: SHARDS
              value: |
                0 globalstate-a-s0:8087 standby globalstate-b-s0:8087
                1 globalstate-a-s1:8087 standby globalstate-b-s1:8087
                2 globalstate-a-s2:8087 standby globalstate-b-s2:8087
            - {name: GS_PROXY_NODE, $patch: delete}
            - {name: GS_PROXY_NODE_B, $patch: delete}
