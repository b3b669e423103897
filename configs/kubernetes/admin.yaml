# A place for the admin's commands, since the names of the hosts resolve only inside Kubernetes:
#   kubectl -n areg exec deploy/areg-admin -- areg-reconfig status
apiVersion: apps/v1
kind: Deployment
metadata:
  name: areg-admin
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: admin}
  template:
    metadata:
      labels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: admin}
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
      # As the first process, sleep ignores SIGTERM.
      terminationGracePeriodSeconds: 1
      containers:
        - name: admin
          image: localhost/areg
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          args: [sleep, infinity]
          env:
            - {name: AREG_SEEDS, value: /etc/areg/client.conf}
            # For the temporary file of a consistent export.
            - {name: TMPDIR, value: /var/lib/areg}
          volumeMounts:
            - {name: settings, mountPath: /etc/areg, readOnly: true}
            - {name: home, mountPath: /var/lib/areg}
      volumes:
        - {name: settings, secret: {secretName: admin, defaultMode: 0440}}
        - {name: home, emptyDir: {}}
