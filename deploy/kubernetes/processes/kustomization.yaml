apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
  - services.yaml
  - policies.yaml
# The generated name contains a hash, so a changed setting starts a rolling update.
configMapGenerator:
  - name: globalstate
    envs: [settings.env]
