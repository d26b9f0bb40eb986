# Three nodes, which clients in the same namespace reach at holdfast:6379. See docs/install.md.
#
#   kubectl create secret generic holdfast --from-literal=password=…
#   kubectl apply -f kubernetes.yaml

# For clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
spec:
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: redis, port: 6379}
---
# Gives each pod its host name. No node is ready before the nodes have found each other, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 8379}
---
# A node is ready only when it has applied its log. So neither an eviction nor an update takes a
# second node before the first one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
spec:
  serviceName: holdfast-nodes
  replicas: 3  # must match --cluster below
  podManagementPolicy: Parallel  # a new cluster begins only when all of its nodes run
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  template:
    metadata:
      labels: {app.kubernetes.io/name: holdfast}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8379"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # With fewer than three machines, pods share one, and its loss may be that of the majority.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: holdfast}
      containers:
        - name: holdfast
          image: holdfast:0.4.0  # build it from the Dockerfile, and name your registry here
          # The pod holdfast-0 is node 1.
          command:
            - /bin/sh
            - -ec
            - |
              domain=holdfast-nodes.$POD_NAMESPACE.svc
              exec holdfast server --id $((${POD_NAME##*-} + 1)) --data /var/lib/holdfast/data \
                --listen 0.0.0.0:6379 --advertise "$POD_NAME.$domain:6379" \
                --peer-listen 0.0.0.0:16379 --http-listen 0.0.0.0:8379 \
                --cluster "1=holdfast-0.$domain:16379,2=holdfast-1.$domain:16379,3=holdfast-2.$domain:16379"
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HOLDFAST_PASSWORD
              valueFrom: {secretKeyRef: {name: holdfast, key: password}}
            - {name: HOLDFAST_MAXMEMORY, value: 1300mb}  # two thirds of the limit below
            - {name: HOLDFAST_LOG_FORMAT, value: json}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peers, containerPort: 16379}
            - {name: http, containerPort: 8379}
          # /livez also succeeds while the node reads its data, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
