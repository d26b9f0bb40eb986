{{- $leaving := list }}
{{- range $number := untilStep 32 (int .Values.shards) -1 }}
{{- if lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-s%d" (include "holdfast.name" $) $number) }}
{{- $leaving = append $leaving $number }}
{{- end }}
{{- end }}
{{- if $leaving -}}
# Empties the shards above the value `shards`. The hooks below run only after this has succeeded.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-shrink
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    {{- $script := printf `for shard in %s; do holdfast shard remove "$shard"; done` (join " " $leaving) }}
    {{- /* Use the default service account if ours does not exist yet: hooks run before the upgrade creates it. */}}
    {{- $root := dict "Values" (deepCopy .Values) "Release" .Release "Chart" .Chart }}
    {{- if and (.Values.serviceAccount).create (not (lookup "v1" "ServiceAccount" .Release.Namespace (include "holdfast.serviceAccount" .))) }}
    {{- $_ := unset $root.Values "serviceAccount" }}
    {{- end }}
    {{- include "holdfast.tool" (dict "root" $root "name" "shrink" "script" $script) | nindent 4 }}
{{- /*
An upgrade does not delete the objects of a removed shard; see holdfast.forEachShard. So each object gets a hook of the
same name, without pods. Helm deletes the existing object before it creates the hook, and then deletes the hook.
*/}}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-weight" "1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
{{- range $leaving }}
{{- $context := dict "name" (printf "%s-s%d" (include "holdfast.name" $) .) "shard" . "Values" $.Values "Release" $.Release "Chart" $.Chart }}
{{- range list "holdfast.nodes" "holdfast.names" "holdfast.budget" }}
{{- $object := include . $context | fromYaml }}
{{- $_ := set $object.metadata "annotations" $hook }}
{{- if eq $object.kind "StatefulSet" }}
{{- /* Use another selector. Selectors are immutable, so `kubectl apply` can't overwrite the running shard. */}}
{{- $labels := dict "holdfast/removed" $context.name }}
{{- $_ := set $object.spec "replicas" 0 }}
{{- $_ := set $object.spec.selector "matchLabels" $labels }}
{{- $_ := set $object.spec.template.metadata "labels" $labels }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- end }}
