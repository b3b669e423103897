# An areg cluster in Kubernetes: docs/operate/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: areg
resources: [hosts.yaml, gateway.yaml, admin.yaml, backup.yaml]
images:
  # Name the registry to which you have pushed the image.
  - {name: localhost/areg, newName: registry.example/areg, newTag: 0.4.0}
