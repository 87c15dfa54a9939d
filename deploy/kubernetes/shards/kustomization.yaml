# One region with three shards. Each shard has two processes, and the proxy becomes the router.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - "0"
  - "1"
  - "2"
  - ../proxy
patches:
  - path: router.yaml
images:
  - name: globalstate
    newName: registry.example.com/globalstate
    # Use a new tag for each build. With `latest`, any restart of a pod could upgrade the region.
    newTag: VERSION
