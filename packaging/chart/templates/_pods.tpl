{{/* The name of the pods' service account. Empty if they use the default account of the namespace. */}}
{{- define "holdfast.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "holdfast.name" $ }}{{ end }}{{ end }}
{{- end }}

{{/* The fields that the pods of the nodes and of the tools have in common. */}}
{{- define "holdfast.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
# Without this, the program would be process 1, which ignores SIGTERM until it has a handler.
shareProcessNamespace: true
securityContext:
{{- with .Values.podSecurityContext }}
  {{- toYaml . | nindent 2 }}
{{- else }}
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- with include "holdfast.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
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
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
{{- with .Values.securityContext }}
  {{- toYaml . | nindent 2 }}
{{- else }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
{{- end }}

{{/* The variables with which both the server and the tools log in. */}}
{{- define "holdfast.login" -}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: HOLDFAST_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ .Values.secretName | default (include "holdfast.name" .) }}, key: password}}
{{- if include "holdfast.tlsSecret" . }}
- {name: HOLDFAST_TLS_CA_CERT_FILE, value: /run/holdfast-tls/ca.crt}
- {name: HOLDFAST_TLS_CERT_FILE, value: /run/holdfast-tls/tls.crt}
- {name: HOLDFAST_TLS_KEY_FILE, value: /run/holdfast-tls/tls.key}
{{- end }}
{{- end }}

{{/* The mounts and the volumes that all pods have. The tools need a temporary folder, also under `kubectl exec`. */}}
{{- define "holdfast.mounts" -}}
- {name: temporary, mountPath: /var/tmp}
{{- if include "holdfast.tlsSecret" . }}
- {name: tls, mountPath: /run/holdfast-tls, readOnly: true}
{{- end }}
{{- range .Values.extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* Arguments: (list CONTEXT TEMPORARY). The temporary folder gets a volume of its own if TEMPORARY has a size. */}}
{{- define "holdfast.volumes" -}}
{{- if (last .).size -}}
- name: temporary
  ephemeral:
    volumeClaimTemplate:
      spec:
        {{- include "holdfast.claim" (last .) | nindent 8 }}
{{- else -}}
- {name: temporary, emptyDir: {}}
{{- end }}
{{- with include "holdfast.tlsSecret" (first .) }}
- {name: tls, secret: {secretName: {{ . }}, defaultMode: 288}}  # 0440
{{- end }}
{{- range (first .).Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/*
The template of a pod that runs a tool. It takes a map with `root`, `name` and a `script` for the shell, and optionally:

  restartPolicy  by default Never
  endpoints      by default the first pods of shard 1; "none" gives the pod no login
  labels         a map of further labels
  env            a list of further variables
  usesBucket     whether it gets the variables of the bucket
  copiesData     whether its temporary files can be as large as the data
  claims         for each folder, the name of the claim to mount there
  resources      as YAML; by default those of a small tool
*/}}
{{- define "holdfast.tool" -}}
{{- $root := .root }}
{{- $bucket := and .usesBucket $root.Values.bucket | default dict }}
{{- with include "holdfast.labels" (list $root $root.Values.podLabels .labels) -}}
metadata:
  {{- . | indent 2 }}
{{ end -}}
spec:
  {{- include "holdfast.pod" $root | nindent 2 }}
  restartPolicy: {{ .restartPolicy | default "Never" }}
  containers:
    - name: {{ .name }}
      {{- include "holdfast.container" $root | nindent 6 }}
      command:
        - /bin/sh
        - -ec
        - |
          {{- .script | trim | nindent 10 }}
      env:
        {{- if ne (toString .endpoints) "none" }}
        {{- include "holdfast.login" $root | nindent 8 }}
        - name: HOLDFAST_ENDPOINTS
          value: {{ .endpoints | default (include "holdfast.pods" (list (include "holdfast.name" $root) (include "holdfast.fewestPods" $root))) }}
        {{- end }}
        {{- range $key, $value := $bucket.env }}
        - {name: {{ quote $key }}, value: {{ quote $value }}}
        {{- end }}
        {{- range concat (.env | default list) ($root.Values.extraEnv | default list) }}
        - {{ toJson . }}
        {{- end }}
      {{- $sources := $root.Values.extraEnvFrom | default list }}
      {{- with $bucket.secretName }}
      {{- $sources = append $sources (dict "secretRef" (dict "name" .)) }}
      {{- end }}
      {{- with $sources }}
      envFrom: {{ toJson . }}
      {{- end }}
      resources:
        {{- .resources | default "requests: {cpu: 10m, memory: 64Mi}\nlimits: {memory: 256Mi}" | nindent 8 }}
      volumeMounts:
        {{- range $folder, $claim := .claims }}
        - {name: {{ base $folder }}, mountPath: {{ $folder }}}
        {{- end }}
        {{- include "holdfast.mounts" $root | nindent 8 }}
  volumes:
    {{- range $folder, $claim := .claims }}
    - {name: {{ base $folder }}, persistentVolumeClaim: {claimName: {{ $claim }}}}
    {{- end }}
    {{- include "holdfast.volumes" (list $root (and .copiesData $root.Values.temporary | default dict)) | nindent 4 }}
{{- end }}
