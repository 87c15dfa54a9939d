# One region: an active process and a standby behind the proxy; see docs/operations/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - processes
  - proxy
images:
  - name: globalstate
    newName: registry.example.com/globalstate
    # Use a new tag for each build. With `latest`, any restart of a pod could upgrade the region.
    newTag: VERSION
