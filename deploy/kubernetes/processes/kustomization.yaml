apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
  - services.yaml
  - policies.yaml
  - backups.yaml
# The generated name contains a hash, so a changed setting makes the pods outdated.
configMapGenerator:
  - name: globalstate
    envs: [settings.env]
