# Three servers in the namespace default.
#
# This Service gives each pod its name. Clients use such a name only when they follow a redirect.
apiVersion: v1
kind: Service
metadata: {name: kv}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the servers must find each other before they are ready
  selector: {app: kv}
  ports: [{name: servers, port: 7001}, {name: clients, port: 6379}]
---
# Clients connect here. It has only the pods that are ready.
apiVersion: v1
kind: Service
metadata: {name: kv-clients}
spec:
  selector: {app: kv}
  ports: [{name: clients, port: 6379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: kv}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: kv}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv}
spec:
  serviceName: kv
  replicas: 3
  # With OrderedReady, change the readiness probe to /live, because no server is healthy until a majority runs.
  # A rolling update then no longer waits for each server to catch up.
  podManagementPolicy: Parallel
  # A rolling update stops the next pod only when DNS caches have dropped the previous one's old address.
  # CoreDNS keeps it for 30 s. Kubernetes before 1.34 ignores this setting with the policy Parallel.
  minReadySeconds: 35
  selector: {matchLabels: {app: kv}}
  template:
    metadata: {labels: {app: kv}}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: kv}}}
      containers:
        - name: kv
          image: pontoon-kv:0.5.0 # built from the Dockerfile beside this file
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          # All keys are in memory, so add their size. A CPU limit can pause a leader and cause an election.
          resources: {requests: {cpu: 100m, memory: 256Mi}}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          args:
            - -data=/data
            - -listen=:7001
            - -clients=:6379
            - -status=:8001
            - -address=$(POD).kv.default.svc:7001,$(POD).kv.default.svc:6379
            - -peers=kv-0.kv.default.svc:7001,kv-1.kv.default.svc:7001,kv-2.kv.default.svc:7001
            - -tls=/secret
            - -password-file=/secret/password
          startupProbe: {httpGet: {path: /live, port: 8001}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /live, port: 8001}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /health, port: 8001}, periodSeconds: 2}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        - {name: secret, secret: {secretName: kv}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
