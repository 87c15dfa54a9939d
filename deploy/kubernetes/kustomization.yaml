# One region: an active process and a standby behind the proxy; see docs/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - processes
  - proxy
images:
  - name: globalstate
    newName: registry.example.com/globalstate
