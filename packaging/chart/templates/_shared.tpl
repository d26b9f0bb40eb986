{{/* The name of the Secret with the certificate. Empty without TLS. */}}
{{- define "holdfast.tlsSecret" -}}
{{- if .Values.tls.secretName }}{{ .Values.tls.secretName }}
{{- else if .Values.tls.issuerRef }}{{ .Release.Name }}-tls
{{- end }}
{{- end }}

{{/* The names of the shards' stateful sets, with blanks between them. */}}
{{- define "holdfast.shards" -}}
{{ .Release.Name }}{{ range untilStep 2 (int (add1 .Values.shards)) 1 }} {{ $.Release.Name }}-s{{ . }}{{ end }}
{{- end }}

{{- define "holdfast.backupClaim" -}}
{{ .Values.backup.claimName | default (print .Release.Name "-backups") }}
{{- end }}

{{/* Gives each revision jobs of its own, because a job runs only once and its template can't change. */}}
{{- define "holdfast.jobSuffix" -}}
{{ list .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* Empty if the chart is only rendered, as by `helm template`. Otherwise even a list without items has fields. */}}
{{- define "holdfast.isRelease" -}}
{{ if lookup "batch/v1" "Job" .Release.Namespace "" }}yes{{ end }}
{{- end }}

{{/* These annotations keep an object that a later revision lacks from being deleted by Helm, Argo CD or Flux. */}}
{{- define "holdfast.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{/*
Renders an object of each shard, from a list of the root context and the name of a template. That template finds the
shard in .name and .shard.

A further shard may have slots, so only shrink.yaml and `helm uninstall` delete it. Upgrades and rollbacks look for
"keep" in the live object, but `helm uninstall` only at the top of each document. So a release has the object in a List.
*/}}
{{- define "holdfast.forEachShard" -}}
{{- $root := first . }}
{{- $isRelease := include "holdfast.isRelease" $root }}
{{- range $at, $name := splitList " " (include "holdfast.shards" $root) }}
{{- $context := dict "name" $name "shard" (add1 $at) "Values" $root.Values "Release" $root.Release "Chart" $root.Chart }}
---
{{- if and $at $isRelease }}
apiVersion: v1
kind: List
items:
  -{{ include (last $) $context | nindent 4 }}
{{- else }}
{{ include (last $) $context }}
{{- end }}
{{- end }}
{{- end }}

{{- define "holdfast.shardAnnotations" -}}
{{- if gt .shard 1 }}
  annotations:
    {{- include "holdfast.keep" . | nindent 4 }}
{{- end }}
{{- end }}

{{/*
Not empty if the clients' service selects the pods of all shards. The pods of chart 0.4.0 lack the label for that, so a
release keeps the old selector until those of shard 1 are replaced. A rendered chart can't look, and needs a value.
*/}}
{{- define "holdfast.servesAllShards" -}}
{{- if .Values.serviceOfFirstShard }}
{{- else if include "holdfast.isRelease" . }}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $selector := lookup "v1" "Service" .Release.Namespace .Release.Name | dig "spec" "selector" dict }}
{{- $isLabelled := dig "spec" "template" "metadata" "labels" "holdfast/store" "" $nodes }}
{{- $isRolledOut := eq (dig "status" "currentRevision" "" $nodes) (dig "status" "updateRevision" "" $nodes) }}
{{- if or (not $nodes) (hasKey $selector "holdfast/store") (and $isLabelled $isRolledOut) }}yes{{ end }}
{{- else if gt (int .Values.shards) 1 }}yes
{{- end }}
{{- end }}

{{/* Converts a quantity of Kubernetes (2Gi, 500M) or a size of Holdfast (1300mb) to MiB. Other forms give 0. */}}
{{- define "holdfast.mib" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "kb" 1024 "mb" 1048576 "gb" 1073741824 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- divf (mulf (trimSuffix $unit (toString .)) (get $units $unit | default 0)) 1048576 | int }}
{{- end }}

{{/* Kubernetes refuses a request above the limit. */}}
{{- define "holdfast.resources" -}}
{{- $memory := .Values.memory }}
{{- $fits := le (include "holdfast.mib" $memory.request | int) (include "holdfast.mib" $memory.limit | int) -}}
requests: {cpu: {{ .Values.cpu }}, memory: {{ ternary $memory.request $memory.limit $fits }}}
limits: {memory: {{ $memory.limit }}}
{{- end }}

{{/*
The default yields to a limit that is too low for it, and the node then derives maxmemory itself. Another value is
refused if the node would refuse it with any buffers; see src/config/memory_limit.cpp.
*/}}
{{- define "holdfast.maxmemory" -}}
{{- with .Values.memory }}
{{- $limit := include "holdfast.mib" .limit | int }}
{{- if eq (toString .maxmemory) "1300mb" }}
{{- if ge $limit 2750 }}{{ .maxmemory }}{{ end }}
{{- else if and $limit (gt (mulf (include "holdfast.mib" .maxmemory) 1.4) (subf (mulf $limit 0.8125) 64)) }}
{{- fail (print "memory.maxmemory " .maxmemory " does not fit into memory.limit " .limit ": it can be a little less than half") }}
{{- else }}{{ .maxmemory | default "" }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that the pods of the nodes and of the jobs have in common. */}}
{{- define "holdfast.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
# Without this, the program would be process 1, which ignores SIGTERM until it has a handler.
shareProcessNamespace: true
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "holdfast.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The variables with which both the server and the tools log in. */}}
{{- define "holdfast.login" -}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: HOLDFAST_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default .Release.Name }}, key: password}}
{{- if include "holdfast.tlsSecret" . }}
- {name: HOLDFAST_TLS_CA_CERT_FILE, value: /run/holdfast-tls/ca.crt}
- {name: HOLDFAST_TLS_CERT_FILE, value: /run/holdfast-tls/tls.crt}
- {name: HOLDFAST_TLS_KEY_FILE, value: /run/holdfast-tls/tls.key}
{{- end }}
{{- end }}

{{/* The variables with which a job reaches the cluster. */}}
{{- define "holdfast.client" -}}
{{ include "holdfast.login" . }}
- name: HOLDFAST_ENDPOINTS
  value: "{{ range until 3 }}{{ if . }},{{ end }}\
    {{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}-nodes.$(POD_NAMESPACE).svc:6379{{ end }}"
{{- end }}

{{- define "holdfast.tlsMount" -}}
- {name: tls, mountPath: /run/holdfast-tls, readOnly: true}
{{- end }}

{{- define "holdfast.tlsVolume" -}}
- {name: tls, secret: {secretName: {{ include "holdfast.tlsSecret" . }}, defaultMode: 288}}  # 0440
{{- end }}

{{/* The spec of a claim, from the values size and className. */}}
{{- define "holdfast.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .size }}}
{{- end }}
