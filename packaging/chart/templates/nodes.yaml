{{- $name := .Release.Name }}
{{- if or (gt (len $name) 36) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) }}
{{- fail "the name of the release must begin with a letter, and have at most 36 letters, digits and dashes" }}
{{- end }}
{{- include "holdfast.forEachShard" (list . "holdfast.budget") }}
---
# The number of nodes is not part of the pods' template, so that a change restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-size
data:
  replicas: "{{ max 3 .Values.replicas }}"
{{- include "holdfast.forEachShard" (list . "holdfast.nodes") }}

{{- define "holdfast.budget" -}}
# A node is ready only when it has applied its log. So no eviction takes a second node before the
# first one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .name }}}
{{- end }}

{{- define "holdfast.nodes" -}}
{{- $name := .name }}
{{- $tls := include "holdfast.tlsSecret" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ if .Values.restore.file }}0{{ else }}{{ .Values.replicas }}{{ end }}  # change it through the chart, which also removes members
  podManagementPolicy: Parallel  # a new cluster begins only when all of its nodes run
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}, holdfast/store: {{ .Release.Name }}}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8379"
        {{- if $tls }}
        prometheus.io/scheme: https
        {{- end }}
        {{- range $key, $value := .Values.podAnnotations }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      # An update deletes a pod even if another one is down. The node then goes on voting until the
      # others are a quorum without it (--stop-keeps-quorum), for at most this long.
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.spread.requireZones }}
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}}
      affinity:
        podAntiAffinity:
          {{- if .Values.spread.requireMachines }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: {{ $name }}}
          {{- else }}
          # With too few machines, pods share one, and its loss may be that of the majority.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: {{ $name }}}
          {{- end }}
      containers:
        - name: holdfast
          {{- include "holdfast.container" . | nindent 10 }}
          # The pod {{ $name }}-0 is node 1. --cluster lists all pods, and a cluster begins only if all
          # of them are empty. Otherwise a pod that is no member joins.
          command:
            - /bin/sh
            - -ec
            - |
              id=$((${POD_NAME##*-} + 1)) domain={{ $name }}-nodes.$POD_NAMESPACE.svc nodes=
              for n in $(seq $((id > REPLICAS ? id : REPLICAS))); do
                nodes=$nodes,$n={{ $name }}-$((n - 1)).$domain:16379
              done
              export HOLDFAST_CLUSTER_SECRET="${HOLDFAST_CLUSTER_SECRET:-$HOLDFAST_PASSWORD}"
              exec holdfast server --id $id --data /var/lib/holdfast/data \
                --listen 0.0.0.0:6379 --advertise "$POD_NAME.$domain:6379" \
                --peer-listen 0.0.0.0:16379 --http-listen 0.0.0.0:8379 \
                --cluster "${nodes#,}" --auto-join --stop-keeps-quorum
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "holdfast.login" . | nindent 12 }}
            - name: HOLDFAST_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default .Release.Name }}, key: cluster-secret, optional: true}}
            - name: HOLDFAST_OTHER_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default .Release.Name }}, key: other-cluster-secret, optional: true}}
            - name: REPLICAS
              valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-size, key: replicas}}
            {{- if $tls }}
            - name: HOLDFAST_ENDPOINTS  # for `kubectl exec`, because the certificate has no IP address
              value: $(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc:6379
            {{- end }}
            {{- $defaults := dict "log-format" "json" }}
            {{- /* With that setting, a second shard restarts no node, so they remember requests that span slots. */}}
            {{- if or (gt (int .Values.shards) 1) (hasKey .Values.settings "shard-listen") }}
            - {name: HOLDFAST_SHARD, value: "{{ .shard }}"}
            {{- $_ := set $defaults "shard-listen" "0.0.0.0:7379" }}
            {{- end }}
            - {name: HOLDFAST_MEMORY_LIMIT, value: auto}
            {{- with include "holdfast.maxmemory" . }}
            - {name: HOLDFAST_MAXMEMORY, value: {{ . }}}
            {{- end }}
            {{- range $key, $value := merge (deepCopy .Values.settings) $defaults }}
            {{- if regexMatch "^(maxmemory|memory-limit|shard|password|.*cluster-secret|tls-.*-file)$" $key }}
            {{- fail (print "settings." $key " is set by the values memory, shards, secretName or tls") }}
            {{- else if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}
            {{- else if kindIs "float64" $value }}{{ $value = int64 $value }}
            {{- end }}
            - {name: HOLDFAST_{{ $key | upper | replace "-" "_" }}, value: {{ quote $value }}}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peers, containerPort: 16379}
            - {name: http, containerPort: 8379}
          # /livez also succeeds while the node reads its data, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: http{{ if $tls }}, scheme: HTTPS{{ end }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          # Unlike /readyz, /servez succeeds with a full disk, so that clients can delete keys.
          readinessProbe:
            httpGet: {path: /servez, port: http{{ if $tls }}, scheme: HTTPS{{ end }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            {{- include "holdfast.resources" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
      {{- if $tls }}
            {{- include "holdfast.tlsMount" . | nindent 12 }}
      volumes:
        {{- include "holdfast.tlsVolume" . | nindent 8 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "holdfast.claim" .Values.storage | nindent 8 }}
{{- end }}
