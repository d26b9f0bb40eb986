# For clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: {app.kubernetes.io/name: {{ .Release.Name }}}
  ports:
    - {name: redis, port: 6379}
{{- range $name := splitList " " (include "holdfast.shards" .) }}
---
# Gives each pod its host name. No node is ready before the nodes have found each other, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {app.kubernetes.io/name: {{ $.Release.Name }}, app.kubernetes.io/component: nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 8379}
{{- end }}
