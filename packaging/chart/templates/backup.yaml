{{- $name := include "holdfast.name" . }}
{{- $url := (.Values.bucket).url | default "" | trimSuffix "/" }}
{{- $rescue := (.Values.rescue).file | default "" }}
{{- $folder := "/var/lib/holdfast-backups" }}
{{- $claim := include "holdfast.backupClaim" . }}
{{- $isStopped := or (not .Values.replicas) (not (empty .Values.restore.file)) }}
{{- $resources := print "requests: {cpu: 100m, memory: 256Mi}\nlimits: {memory: " .Values.memory.limit "}" }}
{{- if lt (include "holdfast.quantity" .Values.memory.limit | int64) 268435456 }}
{{- $resources = include "holdfast.resources" . }}
{{- end }}
{{- $usesClaim := or (and .Values.backup.schedule (not $url)) (and $rescue (not (hasPrefix "s3://" $rescue))) }}
{{- if and $usesClaim (not .Values.backup.claimName) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
  annotations:
    {{- include "holdfast.keep" . | nindent 4 }}
spec:
  {{- include "holdfast.claim" .Values.backup | nindent 2 }}
{{- $phase := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim | dig "status" "phase" "" }}
{{- if and (include "holdfast.isRelease" .) (ne $phase "Bound") }}
---
# Many storage classes bind a claim only for its first pod. Without this job, Helm's --wait would last
# until the first backup.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bind-{{ include "holdfast.jobSuffix" . }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
spec:
  template:
    {{- include "holdfast.tool" (dict "root" . "name" "bind" "script" "true" "claims" (dict $folder $claim)) | nindent 4 }}
{{- end }}
{{- end }}

{{- if .Values.backup.schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  suspend: {{ $isStopped }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        {{- $tool := dict "root" . "name" "backup" "copiesData" true "resources" $resources }}
        {{- if $url }}
        {{- $tool = merge $tool (dict "usesBucket" true "env" (list (dict "name" "BUCKET" "value" $url))
            "script" `exec holdfast backup "$BUCKET/backups/$(date -u +%Y-%m-%dT%H%M%SZ).backup"`) }}
        {{- else }}
        {{- $tool = merge $tool (dict "claims" (dict $folder $claim) "script" (include "holdfast.backupScript" .)) }}
        {{- end }}
        {{- include "holdfast.tool" $tool | nindent 8 }}
{{- end }}

{{- if (.Values.archive).enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-archive
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
spec:
  replicas: {{ if or (not .Values.replicas) (and .Values.restore.file (not .Values.restore.shard)) }}0{{ else }}1{{ end }}
  strategy: {type: Recreate}  # an archive has only one writer
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}-archive}
  template:
    {{- /* Give the archiver the endpoints of two shards, so that it can start while one shard is down. */}}
    {{- $endpoints := list }}
    {{- range $at, $shard := splitList " " (include "holdfast.shards" .) }}
    {{- if lt $at 2 }}{{ $endpoints = append $endpoints (include "holdfast.pods" (list $shard (include "holdfast.fewestPods" $))) }}{{ end }}
    {{- end }}
    {{- $env := list (dict "name" "BUCKET" "value" (required "archive.enabled needs bucket.url" $url))
        (dict "name" "KEEP" "value" (.Values.archive.keep | default "7d"))
        (dict "name" "SYNC_INTERVAL" "value" (.Values.archive.syncInterval | default ""))
        (dict "name" "MAX_SIZE" "value" (include "holdfast.size" (list "archive.maxSize" (.Values.archive.maxSize | default 0)))) }}
    {{- include "holdfast.tool" (dict "root" . "name" "archive" "restartPolicy" "Always" "usesBucket" true "env" $env
        "labels" (dict "app.kubernetes.io/name" (print $name "-archive")) "endpoints" (join "," $endpoints) "resources" $resources
        "script" `exec holdfast backup --follow "$BUCKET/archive" --keep "$KEEP" --max-size "$MAX_SIZE" ${SYNC_INTERVAL:+--sync-interval "$SYNC_INTERVAL"}`) | nindent 4 }}
{{- end }}

{{- if and $rescue (not $isStopped) }}
---
# Saves the pods that are left of a shard without a quorum, and the other shards as usual.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-rescue-{{ include "holdfast.jobSuffix" . }}
  {{- include "holdfast.labels" (list . (dict "holdfast/rescues" $name)) | indent 2 | trimAll " " }}
spec:
  backoffLimit: 0
  template:
    {{- $endpoints := list }}
    {{- range splitList " " (include "holdfast.shards" .) }}
    {{- $endpoints = append $endpoints (include "holdfast.pods" (list . $.Values.replicas)) }}
    {{- end }}
    {{- $tool := dict "root" . "name" "rescue" "endpoints" (join "," $endpoints) "resources" (include "holdfast.resources" .)
        "copiesData" true "script" `exec holdfast backup "$FILE" --without-quorum --partial` }}
    {{- include "holdfast.tool" (merge $tool (include "holdfast.file" (list . $rescue) | fromYaml)) | nindent 4 }}
{{- end }}

{{- define "holdfast.backupScript" -}}
cd /var/lib/holdfast-backups
holdfast backup "$(date -u +%Y-%m-%dT%H%M%SZ).backup"
# Old backups are removed only if the new one is complete.
find . -maxdepth 1 -name '????-??-??T??????Z.backup*' -mtime +{{ int .Values.backup.keepDays }} -delete
ls -l
{{- end }}

{{/* The arguments for holdfast.tool that make a file available as $FILE. Takes (list CONTEXT FILE_NAME). */}}
{{- define "holdfast.file" -}}
{{- if hasPrefix "s3://" (last .) }}
usesBucket: true
env: [{name: FILE, value: {{ last . | quote }}}]
{{- else }}
claims: {/var/lib/holdfast-backups: {{ include "holdfast.backupClaim" (first .) | quote }}}
env: [{name: FILE, value: {{ print "/var/lib/holdfast-backups/" (last .) | quote }}}]
{{- end }}
{{- end }}
