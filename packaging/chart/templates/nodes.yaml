{{- $name := include "holdfast.name" . }}
{{- if or (gt (len $name) 36) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) }}
{{- fail (print "the name " $name " must begin with a letter, and have at most 36 letters, digits and dashes: set fullnameOverride") }}
{{- end }}
{{- range $key := concat (keys (.Values.commonLabels | default dict)) (keys (.Values.podLabels | default dict)) }}
{{- if has $key (list "app.kubernetes.io/name" "holdfast/store") }}
{{- fail (print "the label " $key " selects the nodes, so commonLabels and podLabels can't have it") }}
{{- end }}
{{- end }}
{{- with .Values.serviceAccount }}{{ if .create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "holdfast.serviceAccount" $ }}
  {{- include "holdfast.labels" (list $) | indent 2 | trimAll " " }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}{{ end }}
{{- include "holdfast.forEachShard" (list . "holdfast.budget") }}
---
# The number of nodes is not part of the pods' template, so that a change restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-size
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
data:
  replicas: "{{ .Values.replicas | default 3 }}"
{{- include "holdfast.forEachShard" (list . "holdfast.nodes") }}

{{- define "holdfast.anyHost" -}}
{{ if .Values.ipv6 }}[::]{{ else }}0.0.0.0{{ end }}
{{- end }}

{{/* A listen address, for use in a shell command. Arguments: (list CONTEXT SETTING_NAME PORT). */}}
{{- define "holdfast.address" -}}
{{- $port := print ":" (last .) }}
{{- $address := get (first .).Values.settings (index . 1) | default (print (include "holdfast.anyHost" (first .)) $port) | toString }}
{{- if not (regexMatch (print `^[][\w.:]+` $port "$") $address) }}
{{- fail (print "settings." (index . 1) " must be an address that ends with " $port ", which the services and probes use") }}
{{- end }}
{{- if contains "[" $address }}{{ squote $address }}{{ else }}{{ $address }}{{ end }}
{{- end }}

{{- define "holdfast.budget" -}}
# A node is ready only when it has applied its log. So no eviction takes a second node before the
# first one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .name }}}
{{- end }}

{{- define "holdfast.nodes" -}}
{{- $name := .name }}
{{- $tls := include "holdfast.tlsSecret" . }}
{{- $generation := include "holdfast.generation" . | int -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "holdfast.labels" (list . (ternary (dict "holdfast/generation" $generation) dict (gt $generation 0))) | indent 2 | trimAll " " }}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ if include "holdfast.isBeingRestored" . }}0{{ else }}{{ .Values.replicas }}{{ end }}  # change it through the chart, which also removes members
  podManagementPolicy: Parallel  # a new cluster begins only when all of its nodes run
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      {{- include "holdfast.labels" (list . .Values.podLabels (dict "app.kubernetes.io/name" $name "holdfast/store" (include "holdfast.name" .))) | indent 6 | trimAll " " }}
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
              exec holdfast server --id $id --data {{ include "holdfast.folder" . }} \
                --listen {{ include "holdfast.address" (list . "listen" 6379) }} --advertise "$POD_NAME.$domain:6379" \
                --peer-listen {{ include "holdfast.address" (list . "peer-listen" 16379) }} --http-listen {{ include "holdfast.address" (list . "http-listen" 8379) }} \
                --cluster "${nodes#,}" --auto-join --stop-keeps-quorum
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "holdfast.login" . | nindent 12 }}
            - name: HOLDFAST_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default (include "holdfast.name" .) }}, key: cluster-secret}}
            - name: HOLDFAST_OTHER_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default (include "holdfast.name" .) }}, key: other-cluster-secret, optional: true}}
            - name: REPLICAS
              valueFrom: {configMapKeyRef: {name: {{ include "holdfast.name" . }}-size, key: replicas}}
            {{- if $tls }}
            - name: HOLDFAST_ENDPOINTS  # for `kubectl exec`, because the certificate has no IP address
              value: $(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc:6379
            {{- end }}
            {{- $defaults := dict "log-format" "json" }}
            {{- /*
            If shard-listen is set in advance, adding a second shard restarts no node, so the nodes keep their record of
            cross-slot requests.
            */}}
            {{- if or (gt (int .Values.shards) 1) (hasKey .Values.settings "shard-listen") }}
            - {name: HOLDFAST_SHARD, value: "{{ .shard }}"}
            {{- $_ := set $defaults "shard-listen" (print (include "holdfast.anyHost" .) ":7379") }}
            {{- end }}
            - {name: HOLDFAST_MEMORY_LIMIT, value: auto}
            {{- with include "holdfast.maxmemory" . }}
            - {name: HOLDFAST_MAXMEMORY, value: {{ . }}}
            {{- end }}
            {{- if .Values.dataTiering }}
            - {name: HOLDFAST_DATA_TIERING, value: "yes"}
            {{- end }}
            {{- range $key, $value := merge (omit .Values.settings "listen" "peer-listen" "http-listen") $defaults }}
            {{- if regexMatch "^(maxmemory|memory-limit|data-tiering|shard|password|.*cluster-secret|tls-.*-file)$" $key }}
            {{- fail (print "settings." $key " is set by the values memory, dataTiering, shards, secretName or tls") }}
            {{- else if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}
            {{- else if kindIs "float64" $value }}{{ $value = int64 $value }}
            {{- end }}
            - {name: HOLDFAST_{{ $key | upper | replace "-" "_" }}, value: {{ quote $value }}}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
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
          # It also succeeds while all pods rebuild their search indexes.
          readinessProbe:
            httpGet: {path: /servez, port: http{{ if $tls }}, scheme: HTTPS{{ end }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            {{- include "holdfast.resources" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            {{- include "holdfast.mounts" . | nindent 12 }}
      volumes:
        {{- include "holdfast.volumes" (list . dict) | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "holdfast.claim" .Values.storage | nindent 8 }}
{{- end }}
