{{- if .Values.backup.schedule }}
{{- if not .Values.backup.claimName -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "holdfast.backupClaim" . }}
  annotations:
    {{- include "holdfast.keep" . | nindent 4 }}
    argocd.argoproj.io/sync-wave: "1"  # the service must not wait until this claim is bound
spec:
  {{- include "holdfast.claim" .Values.backup | nindent 2 }}
---
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "holdfast.backupClaim" .) }}
{{- if and (include "holdfast.isRelease" .) (ne (dig "status" "phase" "" $claim) "Bound") }}
# Many storage classes bind a claim only for its first pod. Without this job, Helm's --wait would last
# until the first backup.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-bind-{{ include "holdfast.jobSuffix" . }}
spec:
  template:
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: bind
          {{- include "holdfast.container" . | nindent 10 }}
          command: [/bin/sh, -c, "true"]
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 64Mi}
          volumeMounts:
            - {name: backups, mountPath: /var/lib/holdfast-backups}
      volumes:
        - {name: backups, persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" . }}}}
---
{{- end }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
spec:
  schedule: {{ quote .Values.backup.schedule }}
  suspend: {{ or (not .Values.replicas) (not (empty .Values.restore.file)) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        spec:
          {{- include "holdfast.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "holdfast.container" . | nindent 14 }}
              # Old backups are removed only if the new one is complete.
              command:
                - /bin/sh
                - -ec
                - |
                  cd /var/lib/holdfast-backups
                  holdfast backup "$(date -u +%Y-%m-%dT%H%M%SZ).backup"
                  find . -maxdepth 1 -name '????-??-??T??????Z.backup*' -mtime +{{ int .Values.backup.keepDays }} -delete
                  ls -l
              env:
                {{- include "holdfast.client" . | nindent 16 }}
              resources:
                requests: {cpu: 100m, memory: 256Mi}
                limits: {memory: {{ .Values.memory.limit }}}
              volumeMounts:
                - {name: backups, mountPath: /var/lib/holdfast-backups}
                {{- if include "holdfast.tlsSecret" . }}
                {{- include "holdfast.tlsMount" . | nindent 16 }}
                {{- end }}
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" . }}}}
            {{- if include "holdfast.tlsSecret" . }}
            {{- include "holdfast.tlsVolume" . | nindent 12 }}
            {{- end }}
{{- end }}
