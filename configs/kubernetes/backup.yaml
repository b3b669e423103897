# The nightly backup, to the volume of backup-volume.yaml: docs/operate/containers.md.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: areg-backup
spec:
  schedule: "30 1 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A run that hangs must not keep the next night's from starting.
      activeDeadlineSeconds: 82800
      backoffLimit: 7
      # Wrong settings and a refused export need the admin.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {operator: In, values: [2, 9]}}
      template:
        metadata:
          labels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: backup}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7600
            runAsGroup: 7600
            fsGroup: 7600
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          restartPolicy: Never
          containers:
            - name: backup
              image: localhost/areg
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
                readOnlyRootFilesystem: true
              args: [areg, backup, /backups, --consistent]
              env:
                - {name: AREG_SEEDS, value: /etc/areg/client.conf}
              volumeMounts:
                - {name: settings, mountPath: /etc/areg, readOnly: true}
                - {name: home, mountPath: /var/lib/areg}
                - {name: backups, mountPath: /backups}
          volumes:
            - {name: settings, secret: {secretName: admin, defaultMode: 0440}}
            - {name: home, emptyDir: {}}
            - {name: backups, persistentVolumeClaim: {claimName: areg-backups}}
---
# A pod with the backups, to restore or copy them. While it runs, it may keep the volume from the nightly job.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: areg-restore
spec:
  replicas: 0
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: restore}
  template:
    metadata:
      labels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: restore}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7600
        runAsGroup: 7600
        fsGroup: 7600
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 1
      containers:
        - name: restore
          image: localhost/areg
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          args: [sleep, infinity]
          env:
            - {name: AREG_SEEDS, value: /etc/areg/client.conf}
          volumeMounts:
            - {name: settings, mountPath: /etc/areg, readOnly: true}
            - {name: home, mountPath: /var/lib/areg}
            - {name: backups, mountPath: /backups}
      volumes:
        - {name: settings, secret: {secretName: admin, defaultMode: 0440}}
        - {name: home, emptyDir: {}}
        - {name: backups, persistentVolumeClaim: {claimName: areg-backups}}
