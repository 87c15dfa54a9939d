apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../processes
nameSuffix: -s0
labels:
  - pairs: {globalstate/shard: "0"}
    includeSelectors: true
configMapGenerator:
  - name: globalstate
    behavior: merge
    literals:
      - GS_SHARD=0/3
      # The external addresses of this shard's gossip Services in every other region.
      - GS_SEEDS=
# Each shard has its own key, trust file and database.
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: globalstate
      spec:
        template:
          spec:
            containers:
              - name: node
                env:
                  - name: DATABASE_URL
                    valueFrom:
                      secretKeyRef: {name: globalstate-s0}
            volumes:
              - name: secrets
                secret: {secretName: globalstate-s0}
