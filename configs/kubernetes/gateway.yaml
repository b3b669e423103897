# Two gateways, with S3 at http://areg-s3.areg.svc:7680, and the HTTP API at http://areg-api.areg.svc:7690. They wait in
# a loop of restarts until the pools s3 and users exist.
apiVersion: v1
kind: Service
metadata:
  name: areg-api
spec:
  selector: {app.kubernetes.io/name: areg, app.kubernetes.io/component: gateway}
  ports:
    - {name: api, port: 7690}
---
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
  # Gateways are not ready without their pools, which must not block a drain.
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
          args: [areg-gateway, serve, --pool, s3]
          env:
            - {name: AREG_SEEDS, value: /etc/areg/gateway.conf}
            - {name: AREG_GATEWAY_S3, value: "0.0.0.0:7680"}
            - {name: AREG_GATEWAY_USERS_KEY, value: /etc/areg/users.secret}
            - {name: AREG_GATEWAY_USERS, value: /etc/areg/s3-users.conf}
            # For HTTPS, put a certificate into the secret, and set AREG_GATEWAY_TLS_CERT and _TLS_KEY instead.
            - {name: AREG_GATEWAY_PLAIN_HTTP, value: "true"}
          ports:
            - {name: s3, containerPort: 7680}
            - {name: api, containerPort: 7690}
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
