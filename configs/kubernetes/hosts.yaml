# Three hosts. Each takes its settings and its key from the secret that has the name of its pod.
apiVersion: v1
kind: Service
metadata:
  name: areg
spec:
  clusterIP: None
  # A host must reach the others before it can be ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: areg, app.kubernetes.io/component: host}
  ports:
    - {name: areg, port: 7600}
    - {name: metrics, port: 9600}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: areg
spec:
  # At most as many as the weakest code of your pools tolerates.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: host}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: areg
spec:
  serviceName: areg
  replicas: 3
  # A new cluster serves only when all of its three hosts have started.
  podManagementPolicy: Parallel
  # A rolling update would stop a host while another one is down, or while name servers still give its former address.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: host}
  template:
    metadata:
      labels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: host}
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
      # The loss of a node must cost only one host. For a trial on a single node, delete this.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: areg, app.kubernetes.io/component: host}
      containers:
        - name: aregd
          image: localhost/areg
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          args: [aregd, -c, /etc/areg/$(POD)/aregd.conf]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports:
            - {name: areg, containerPort: 7600}
            - {name: metrics, containerPort: 9600}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          # Name servers may give a pod's former address for 30 s. Until then, a drain must not evict the next host.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            initialDelaySeconds: 40
            periodSeconds: 5
          # A restart does not help a slow disk, so only a stall of two minutes counts.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          # A limit would also count the disk cache, which serves reads. The host limits its own memory.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/areg}
            - {name: areg-0, mountPath: /etc/areg/areg-0, readOnly: true}
            - {name: areg-1, mountPath: /etc/areg/areg-1, readOnly: true}
            - {name: areg-2, mountPath: /etc/areg/areg-2, readOnly: true}
      volumes:
        - {name: areg-0, secret: {secretName: areg-0, defaultMode: 0440, optional: true}}
        - {name: areg-1, secret: {secretName: areg-1, defaultMode: 0440, optional: true}}
        - {name: areg-2, secret: {secretName: areg-2, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
