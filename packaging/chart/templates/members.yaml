{{- if and .Values.replicas (not .Values.restore.file) -}}
# Adds new shards, and removes the members whose pods were scaled away, the highest id first. The
# template of a job can't change, so its name has a hash of the values.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-members-{{ include "holdfast.jobSuffix" . }}
  {{- include "holdfast.labels" (list .) | indent 2 | trimAll " " }}
  {{- if not (include "holdfast.isRelease" .) }}
  annotations: {argocd.argoproj.io/hook: Sync}  # otherwise Argo CD would miss the finished job
  {{- end }}
spec:
  {{- /* Under Helm the job has no TTL, because --wait needs it to exist. The next revision deletes the job. */}}
  {{- if not (include "holdfast.isRelease" .) }}
  {{- /*
  Argo CD 2 waits forever for a hook that is deleted immediately, so it gets a TTL of 600 s. Argo CD is detected by the
  resource kinds in APIVersions, which `helm template` does not list.
  */}}
  ttlSecondsAfterFinished: {{ .Capabilities.APIVersions.Has "batch/v1/Job" | ternary 600 0 }}  # so that the next `kubectl apply` can make it anew
  {{- end }}
  backoffLimit: 1000
  template:
    {{- /* Each attempt reads the replica count from the ConfigMap, so a late retry can't undo a newer change. */}}
    {{- $size := dict "configMapKeyRef" (dict "name" (print (include "holdfast.name" .) "-size") "key" "replicas") }}
    {{- include "holdfast.tool" (dict "root" . "name" "members" "script" (include "holdfast.membersScript" .)
        "restartPolicy" "OnFailure" "env" (list (dict "name" "REPLICAS" "valueFrom" $size))) | nindent 4 }}
{{- end }}

{{- define "holdfast.membersScript" -}}
{{- $names := splitList " " (include "holdfast.shards" .) }}
{{- if rest $names }}
pods_of() { seq -s, -f "$1-%g.$1-nodes.$POD_NAMESPACE.svc:6379" 0 {{ sub (include "holdfast.fewestPods" .) 1 }}; }
slots_of_last() { holdfast shard status | sed -n 's/^{{ len $names }}  *\([0-9]*\) .*/\1/p'; }
{{- with .Values.restore.shard }}
holdfast shard replace "$(pods_of {{ index $names (sub . 1) }})" --endpoints "$(pods_of {{ eq (int .) 1 | ternary 1 0 | index $names }})"
{{- end }}
holdfast member list >/dev/null  # fails until the store answers
before=$(slots_of_last)
{{- range $name := rest $names }}
until holdfast shard add --no-rebalance "$(pods_of {{ $name }})"; do
  # The next attempt of the job would not know that the last shard is new.
  [ -z "$before" ] && [ -n "$(slots_of_last)" ] || exit 1
  sleep 2
done
{{- end }}
# Slots move only if the store has just grown.
until after=$(slots_of_last) && [ -n "$after" ]; do sleep 2; done
if [ -z "$before" ] && [ "$after" = 0 ]; then
  # After `holdfast shard cancel`, the shard has some slots, and the job ends.
  until holdfast shard rebalance; do
    [ $? = 4 ] || [ "$(slots_of_last)" = 0 ] || break
    sleep 10
  done
fi
{{- end }}
{{- range $at, $name := $names }}
{{- if $at }}
export HOLDFAST_ENDPOINTS="$(pods_of {{ $name }})"
{{- end }}
members=$(holdfast member list)
of_pods=$(echo "$members" | sed -n 's/^ *\([0-9][0-9]*\) .* {{ $name }}-[0-9]*\.{{ $name }}-nodes\..*/\1/p')
for id in $(echo "$of_pods" | sort -rn); do
  if [ "$id" -gt "$REPLICAS" ]; then holdfast member remove "$id"; fi
done
{{- end }}
{{- end }}
