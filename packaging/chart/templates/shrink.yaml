{{- $leaving := list }}
{{- range $number := untilStep 32 (int .Values.shards) -1 }}
{{- if lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-s%d" $.Release.Name $number) }}
{{- $leaving = append $leaving $number }}
{{- end }}
{{- end }}
{{- if $leaving -}}
# Empties the shards above the value `shards`. Helm deletes their pods only after this has succeeded.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-shrink
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shrink
          {{- include "holdfast.container" . | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - for shard in {{ join " " $leaving }}; do holdfast shard remove "$shard"; done
          env:
            {{- include "holdfast.client" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
      {{- if include "holdfast.tlsSecret" . }}
          volumeMounts:
            {{- include "holdfast.tlsMount" . | nindent 12 }}
      volumes:
        {{- include "holdfast.tlsVolume" . | nindent 8 }}
      {{- end }}
{{- end }}
