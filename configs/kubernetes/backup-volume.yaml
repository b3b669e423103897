# The volume of the backups. It is not in kustomization.yaml, so that "kubectl delete -k" spares it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: areg-backups
  namespace: areg
spec:
  # Name a storageClassName that does not share the hosts' disks.
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 150Gi}
