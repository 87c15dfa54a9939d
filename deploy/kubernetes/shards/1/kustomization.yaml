apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../processes
nameSuffix: -s1
labels:
  - pairs: {globalstate/shard: "1"}
    includeSelectors: true
configMapGenerator:
  - name: globalstate
    behavior: merge
    literals:
      - GS_SHARD=1/3
      # The external addresses of this shard's gossip Services in every other region.
      - GS_SEEDS=
# Each shard has its own key, trust file and database.
patches:
  - target: {kind: StatefulSet|Deployment}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/env/0/valueFrom/secretKeyRef/name
        value: globalstate-s1
      - op: replace
        path: /spec/template/spec/volumes/0/secret/secretName
        value: globalstate-s1
  - target: {kind: CronJob}
    patch: |
      - op: replace
        path: /spec/jobTemplate/spec/template/spec/containers/0/env/0/valueFrom/secretKeyRef/name
        value: globalstate-s1
      - op: replace
        path: /spec/jobTemplate/spec/template/spec/volumes/0/secret/secretName
        value: globalstate-s1
