# For clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  {{- if gt (int .Values.shards) 1 }}
  annotations: {argocd.argoproj.io/sync-wave: "1"}  # the pods get their labels first
  {{- end }}
spec:
  {{- if include "holdfast.servesAllShards" . }}
  selector: {holdfast/store: {{ .Release.Name }}}
  {{- else }}
  selector: {app.kubernetes.io/name: {{ .Release.Name }}}
  {{- end }}
  ports:
    - {name: redis, port: 6379}
{{- include "holdfast.forEachShard" (list . "holdfast.names") }}

{{- define "holdfast.names" -}}
# Gives each pod its host name. No node is ready before the nodes have found each other, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-nodes
  labels: {app.kubernetes.io/name: {{ .Release.Name }}, app.kubernetes.io/component: nodes}
  {{- include "holdfast.shardAnnotations" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ .name }}}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 8379}
{{- end }}
