{{- if .Values.restore.file }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 }}
{{- fail "a backup is restored to a new cluster, but this one runs: uninstall it, or choose another name" }}
{{- end }}
{{- range $at, $name := splitList " " (include "holdfast.shards" .) }}{{ with $ }}
{{- range untilStep 1 9 1 }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (print "the claim " $claim " has the data of an earlier cluster: delete it, or choose another name") }}
{{- end }}
{{- end }}
---
# The volume of node 1. The other nodes begin empty, and get the data from this one.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  labels: {app.kubernetes.io/name: {{ $name }}}
  annotations:
    {{- include "holdfast.keep" . | nindent 4 }}
spec:
  {{- include "holdfast.claim" .Values.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore-{{ include "holdfast.jobSuffix" . }}
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "holdfast.container" . | nindent 10 }}
          command:
            - holdfast
            - restore
            - {{ print "/var/lib/holdfast-backups/" .Values.restore.file | quote }}
            - --id=1
            - --shard={{ add1 $at }}
            - --data=/var/lib/holdfast/data
          resources:
            {{- include "holdfast.resources" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: backups, mountPath: /var/lib/holdfast-backups, readOnly: true}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        - {name: backups, persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" . }}}}
{{- end }}
{{- end }}{{ end }}
