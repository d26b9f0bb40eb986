{{- $restore := .Values.restore }}
{{- if and $restore.shard (or (gt (int $restore.shard) (int .Values.shards)) (eq (int .Values.shards) 1)) }}
{{- fail "restore.shard must be one of several shards; leave it out to restore the whole store" }}
{{- end }}
{{- $until := include "holdfast.text" ($restore.until | default "") }}
{{- if and $restore.file (regexMatch "(?i)ago|now" $until) }}
{{- fail "restore.until must be an entry or a fixed time, because each job would take another moment" }}
{{- end }}
{{- if and (.Values.archive).enabled (not $restore.shard) (hasPrefix (print ((.Values.bucket).url | default "" | trimSuffix "/") "/") $restore.file) }}
{{- fail "a restored store needs a new archive: set bucket.url to another path" }}
{{- end }}

{{- range $at, $name := splitList " " (include "holdfast.shards" .) }}
{{- $shard := dict "name" $name "shard" (add1 $at) "Values" $.Values "Release" $.Release "Chart" $.Chart }}
{{- include "holdfast.checkFolder" $shard }}
{{- if include "holdfast.isBeingRestored" $shard }}
{{- $claim := printf "data-%s-0" $name }}
{{- if not (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
---
# The volume of node 1. The other nodes begin empty, and get the data from this one.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  {{- include "holdfast.labels" (list $ (dict "app.kubernetes.io/name" $name)) | indent 2 | trimAll " " }}
  annotations:
    {{- include "holdfast.keep" $ | nindent 4 }}
spec:
  {{- include "holdfast.claim" $.Values.storage | nindent 2 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore-{{ include "holdfast.jobSuffix" $ }}
  {{- include "holdfast.labels" (list $ (dict "holdfast/restores" $name)) | indent 2 | trimAll " " }}
spec:
  backoffLimit: 0
  template:
    {{- $tool := include "holdfast.file" (list $ $restore.file) | fromYaml }}
    {{- $script := printf `exec holdfast restore "$FILE" --id=1 --shard=%d --data=%s` $shard.shard (include "holdfast.folder" $shard) }}
    {{- if $until }}
    {{- $script = print $script ` --until="$UNTIL"` }}
    {{- $_ := set $tool "env" (append $tool.env (dict "name" "UNTIL" "value" $until)) }}
    {{- end }}
    {{- include "holdfast.tool" (merge $tool (dict "root" $ "name" "restore" "script" $script "endpoints" "none" "copiesData" true
        "claims" (dict "/var/lib/holdfast" $claim) "resources" (include "holdfast.resources" $))) | nindent 4 }}
{{- end }}
{{- end }}

{{/* The following templates take the context of a shard. */}}
{{- define "holdfast.isBeingRestored" -}}
{{ if and .Values.restore.file (has (int .Values.restore.shard) (list 0 (int .shard))) }}yes{{ end }}
{{- end }}

{{/* Raising storage.generation or the shard's storage.shardGenerations gives the shard a new data directory. */}}
{{- define "holdfast.generation" -}}
{{ add (int .Values.storage.generation) (get (.Values.storage.shardGenerations | default dict) (toString .shard) | int) }}
{{- end }}

{{- define "holdfast.folder" -}}
/var/lib/holdfast/data{{ with include "holdfast.generation" . | int }}-{{ . }}{{ end }}
{{- end }}

{{/*
Rejects an upgrade that would start a shard on an unintended data directory. The check needs `lookup`, so it does not
work under `helm template`.
*/}}
{{- define "holdfast.checkFolder" -}}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace .name }}
{{- $runs := dig "spec" "replicas" 0 $nodes }}
{{- $before := dig "metadata" "labels" "holdfast/generation" "0" $nodes | int }}
{{- $wanted := include "holdfast.generation" . | int }}
{{- $raise := .Values.restore.shard | empty | ternary "storage.generation" (print "storage.shardGenerations." .shard) }}
{{- if include "holdfast.isBeingRestored" . }}
  {{- if and $runs (le $wanted $before) }}
  {{- fail (print "a backup is restored to a new cluster, but this one runs: raise " $raise ", which keeps its data") }}
  {{- end }}
  {{- range untilStep 1 9 1 }}
  {{- $claim := printf "data-%s-%d" $.name . }}
  {{- if and (le $wanted $before) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
  {{- fail (print "the claim " $claim " has the data of an earlier cluster: raise " $raise ", which keeps that data") }}
  {{- end }}
  {{- end }}
{{- else if and $nodes (or (gt $wanted $before) (and $runs (lt $wanted $before))) }}
  {{- fail (printf "%s has generation %d, but the values give it %d. Raise it only with restore.file, and lower it only while the nodes are stopped" .name $before $wanted) }}
{{- else if and $nodes (not $runs) (eq $wanted $before) }}
  {{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
  {{- if and (eq (dig "metadata" "labels" "holdfast/restores" "" .) $.name) (not (dig "status" "succeeded" 0 .)) }}
  {{- fail (print "the job " .metadata.name " has not succeeded, so " $.name " would start empty. Read its log") }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
