# Two S3 gateways, at http://areg-s3.areg.svc:7680. They wait in a loop of restarts until the pool s3 exists.
apiVersion: v1
kind: Service
metadata:
  name: areg-s3
spec:
  selector: {app.kubernetes.io/name: areg, app.kubernetes.io/component: gateway}
  ports:
    - {name: s3, port: 7680}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: areg-s3
spec:
  maxUnavailable: 1
  # Gateways are not ready without their pool, which must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: areg-s3
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: gateway}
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
      containers:
        - name: areg-s3
          image: localhost/areg
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          args: [areg-s3, serve]
          env:
            - {name: AREG_SEEDS, value: /etc/areg/s3-client.conf}
            # For HTTPS, put a certificate into the secret, and set AREG_S3_TLS_CERT and AREG_S3_TLS_KEY instead.
            - {name: AREG_S3_PLAIN_HTTP, value: "true"}
          ports:
            - {name: s3, containerPort: 7680}
            - {name: metrics, containerPort: 9600}
          # Nodes route new connections to a stopping pod for a few seconds.
          lifecycle:
            preStop: {exec: {command: [sleep, "5"]}}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          volumeMounts:
            - {name: settings, mountPath: /etc/areg, readOnly: true}
            - {name: spools, mountPath: /var/tmp}
      volumes:
        - {name: settings, secret: {secretName: gateway, defaultMode: 0440}}
        - {name: spools, emptyDir: {}}
