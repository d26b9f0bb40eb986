# Three nodes, which clients in the same namespace reach at holdfast:6379. See docs/kubernetes.md.
# scripts/render-manifest makes this file from the Helm chart. Name your registry in each line `image`.
#
#   kubectl create secret generic holdfast --from-literal=password=… --from-literal=cluster-secret=…
#   kubectl apply -f kubernetes.yaml
---
# A node is ready only when it has applied its log. So no eviction takes a second node before the
# first one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
---
# The number of nodes is not part of the pods' template, so that a change restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-size
data:
  replicas: "3"
---
# For clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
spec:
  selector: {holdfast/store: holdfast}
  ports:
    - {name: redis, port: 6379, targetPort: 6379}
---
# Gives each pod its host name. No node is ready before the nodes have found each other, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/component: nodes
    app.kubernetes.io/name: holdfast
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 8379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
spec:
  serviceName: holdfast-nodes
  replicas: 3  # change it through the chart, which also removes members
  podManagementPolicy: Parallel  # a new cluster begins only when all of its nodes run
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
        holdfast/store: holdfast
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8379"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Without this, the program would be process 1, which ignores SIGTERM until it has a handler.
      shareProcessNamespace: true
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      # An update deletes a pod even if another one is down. The node then goes on voting until the
      # others are a quorum without it (--stop-keeps-quorum), for at most this long.
      terminationGracePeriodSeconds: 2592000
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: holdfast}
      affinity:
        podAntiAffinity:
          # With too few machines, pods share one, and its loss may be that of the majority.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: holdfast}
      containers:
        - name: holdfast
          image: holdfast:0.8.0
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          # The pod holdfast-0 is node 1. --cluster lists all pods, and a cluster begins only if all
          # of them are empty. Otherwise a pod that is no member joins.
          command:
            - /bin/sh
            - -ec
            - |
              id=$((${POD_NAME##*-} + 1)) domain=holdfast-nodes.$POD_NAMESPACE.svc nodes=
              for n in $(seq $((id > REPLICAS ? id : REPLICAS))); do
                nodes=$nodes,$n=holdfast-$((n - 1)).$domain:16379
              done
              exec holdfast server --id $id --data /var/lib/holdfast/data \
                --listen 0.0.0.0:6379 --advertise "$POD_NAME.$domain:6379" \
                --peer-listen 0.0.0.0:16379 --http-listen 0.0.0.0:8379 \
                --cluster "${nodes#,}" --auto-join --stop-keeps-quorum
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HOLDFAST_PASSWORD
              valueFrom: {secretKeyRef: {name: holdfast, key: password}}
            - name: HOLDFAST_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: holdfast, key: cluster-secret}}
            - name: HOLDFAST_OTHER_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: holdfast, key: other-cluster-secret, optional: true}}
            - name: REPLICAS
              valueFrom: {configMapKeyRef: {name: holdfast-size, key: replicas}}
            - {name: HOLDFAST_MEMORY_LIMIT, value: auto}
            - {name: HOLDFAST_MAXMEMORY, value: 1300mb}
            - {name: HOLDFAST_LOG_FORMAT, value: "json"}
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
            terminationGracePeriodSeconds: 30
          # Unlike /readyz, /servez succeeds with a full disk, so that clients can delete keys.
          # It also succeeds while all pods rebuild their search indexes.
          readinessProbe:
            httpGet: {path: /servez, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: temporary, mountPath: /var/tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Adds new shards, and removes the members whose pods were scaled away, the highest id first. The
# template of a job can't change, so its name has a hash of the values.
apiVersion: batch/v1
kind: Job
metadata:
  name: holdfast-members-ee55f94b
  annotations: {argocd.argoproj.io/hook: Sync}  # otherwise Argo CD would miss the finished job
spec:
  ttlSecondsAfterFinished: 0  # so that the next `kubectl apply` can make it anew
  backoffLimit: 1000
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Without this, the program would be process 1, which ignores SIGTERM until it has a handler.
      shareProcessNamespace: true
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      restartPolicy: OnFailure
      containers:
        - name: members
          image: holdfast:0.8.0
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          command:
            - /bin/sh
            - -ec
            - |
              members=$(holdfast member list)
              of_pods=$(echo "$members" | sed -n 's/^ *\([0-9][0-9]*\) .* holdfast-[0-9]*\.holdfast-nodes\..*/\1/p')
              for id in $(echo "$of_pods" | sort -rn); do
                if [ "$id" -gt "$REPLICAS" ]; then holdfast member remove "$id"; fi
              done
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HOLDFAST_PASSWORD
              valueFrom: {secretKeyRef: {name: holdfast, key: password}}
            - name: HOLDFAST_ENDPOINTS
              value: holdfast-0.holdfast-nodes.$(POD_NAMESPACE).svc:6379,holdfast-1.holdfast-nodes.$(POD_NAMESPACE).svc:6379,holdfast-2.holdfast-nodes.$(POD_NAMESPACE).svc:6379
            - {"name":"REPLICAS","valueFrom":{"configMapKeyRef":{"key":"replicas","name":"holdfast-size"}}}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: temporary, mountPath: /var/tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
