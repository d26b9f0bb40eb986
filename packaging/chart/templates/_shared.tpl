{{/*
`helm upgrade --reuse-values` takes the defaults from the earlier chart, and passes them on from upgrade to upgrade. So the
templates must not rely on the defaults of values that chart 0.5.0 lacks.
*/}}

{{/* The base name of all objects. */}}
{{- define "holdfast.name" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains (.Values.nameOverride | default "") .Release.Name }}{{ .Release.Name }}
{{- else }}{{ .Release.Name }}-{{ .Values.nameOverride }}
{{- end }}
{{- end }}

{{/* The labels of an object. Arguments: (list CONTEXT LABEL_MAP…). Later maps override earlier ones. */}}
{{- define "holdfast.labels" -}}
{{- $labels := dict }}
{{- range prepend (rest .) (first .).Values.commonLabels }}
{{- range $key, $value := . }}{{ $_ := set $labels $key (toString $value) }}{{ end }}
{{- end }}
{{- with $labels }}
labels:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The name of the Secret with the certificate. Empty without TLS. */}}
{{- define "holdfast.tlsSecret" -}}
{{- if .Values.tls.secretName }}{{ .Values.tls.secretName }}
{{- else if .Values.tls.issuerRef }}{{ include "holdfast.name" . }}-tls
{{- end }}
{{- end }}

{{/* The names of the shards' stateful sets, with blanks between them. */}}
{{- define "holdfast.shards" -}}
{{ include "holdfast.name" . }}{{ range untilStep 2 (int (add1 .Values.shards)) 1 }} {{ include "holdfast.name" $ }}-s{{ . }}{{ end }}
{{- end }}

{{- define "holdfast.backupClaim" -}}
{{ .Values.backup.claimName | default (print (include "holdfast.name" .) "-backups") }}
{{- end }}

{{/* A job name suffix that differs per revision, because a job runs only once and its template can't change. */}}
{{- define "holdfast.jobSuffix" -}}
{{ list .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/*
Not empty if Helm is connected to a cluster, where `lookup` returns a list object even if there are no jobs. Empty under
`helm template`.
*/}}
{{- define "holdfast.isRelease" -}}
{{ if lookup "batch/v1" "Job" .Release.Namespace "" }}yes{{ end }}
{{- end }}

{{/* These annotations keep Helm, Argo CD and Flux from deleting an object when a later revision omits it. */}}
{{- define "holdfast.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{/*
Renders a template once per shard. Arguments: (list ROOT_CONTEXT TEMPLATE_NAME). The template gets the shard's name and
number in .name and .shard.

A shard after the first may own slots, so only shrink.yaml and `helm uninstall` may delete it. Under Helm, its objects
are therefore wrapped in a List: upgrades and rollbacks see the "keep" annotation on the live object, while `helm
uninstall` looks for it only at the top level of each document.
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

{{/* The comma-separated addresses of a stateful set's first COUNT pods. Arguments: (list NAME COUNT). */}}
{{- define "holdfast.pods" -}}
{{- range $at := until (int (last .)) }}{{ if $at }},{{ end }}{{ first $ }}-{{ $at }}.{{ first $ }}-nodes.$(POD_NAMESPACE).svc:6379{{ end }}
{{- end }}

{{/* The minimum number of pods in a running shard. */}}
{{- define "holdfast.fewestPods" -}}
{{ eq (int .Values.replicas) 1 | ternary 1 3 }}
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
