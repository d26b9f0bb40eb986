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
